#include "sim/apptest/app/clients/commit_history.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "wire/command.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kHistoryBytesMax = 64U << 20U;
constexpr std::size_t kComparedReadsMax = 4'000;

// The cells of all of a request's queries. Empty if they are not known.
using ReadCells = std::optional<std::vector<sql::Cell>>;

std::size_t kept_bytes(const raft::Entry& entry) {
  return sizeof entry + entry.payload.view().size();
}

// Every run of a statement gets its request's time and the same random numbers.
sql::StatementResult run_again(PlainSqlite& database, const RequestStatement& each) {
  database.set_stamp(each.request->wall_time, {});
  sql::StatementResult result = database.read(each.statement);
  database.set_stamp({}, {});
  return result;
}

ReadCells run_queries(PlainSqlite& database, const RequestRecord& read) {
  const std::vector<RequestStatement> queries = statements_of(std::array{&read});
  if (queries.empty()) return std::nullopt;
  std::vector<sql::Cell> cells;
  for (const RequestStatement& query : queries) {
    const sql::StatementResult result = run_again(database, query);
    const auto* const rows = std::get_if<sql::Rows>(&result.outcome);
    if (rows == nullptr) return std::nullopt;
    cells.insert(cells.end(), rows->cells.begin(), rows->cells.end());
  }
  return cells;
}

}  // namespace

std::vector<RequestStatement> statements_of(std::span<const RequestRecord* const> requests) {
  std::vector<RequestStatement> all;
  for (const RequestRecord* const request : requests) {
    for (const std::string& bytes : request->queries) {
      auto command = wire::decode_command(bytes);
      if (!command) continue;
      for (wire::Statement& statement : command->statements) {
        // Hrana allows a name with its prefix, which PlainSqlite would not bind.
        for (wire::Parameter& parameter : statement.parameters)
          if (parameter.name.find_first_of(":@$?") == 0) parameter.name.remove_prefix(1);
        all.push_back({request, std::move(statement)});
      }
    }
  }
  return all;
}

class CommitHistory::Replay {
 public:
  explicit Replay(const CommitHistory& history) : history_(&history) {}

  std::vector<RowsChanged> operator()(std::span<const RequestRecord* const> reads,
                                      std::uint64_t index) {
    std::vector<RowsChanged> answers(reads.size(), RowsChanged::unknown);
    compared_ += reads.size();
    if (compared_ > kComparedReadsMax || !stop_before(index)) return answers;
    const std::vector<ReadCells> before = results(reads);
    copy_->apply(history_->entries_[next_++]);
    const std::vector<ReadCells> after = results(reads);
    for (std::size_t i = 0; i < reads.size(); ++i)
      if (before[i] && after[i])
        answers[i] = before[i] == after[i] ? RowsChanged::no : RowsChanged::yes;
    return answers;
  }

  std::optional<RequestStatement> first_change(const RequestRecord& read,
                                               std::span<const RequestStatement> writes,
                                               std::uint64_t index) {
    std::optional<RequestStatement> found;
    if (!stop_before(index)) return found;
    const auto search = [&](PlainSqlite& database) {
      const ReadCells before = run_queries(database, read);
      for (const RequestStatement& write :
           writes.first(std::min(writes.size(), kComparedReadsMax))) {
        if (!before || found) break;
        run_again(database, write);
        if (run_queries(database, read) != before) found = write;
      }
    };
    copy_->try_out(search);
    if (found) return found;
    // The journal does not say whether the writer had foreign keys, whose actions change rows too.
    copy_->try_out([&search](PlainSqlite& database) {
      wire::Statement enable{};
      enable.sql = "PRAGMA foreign_keys = ON";
      database.read(enable);
      search(database);
    });
    return found;
  }

 private:
  // Returns whether the next entry has that index.
  bool stop_before(std::uint64_t index) {
    if (!copy_)
      copy_ = history_->merged_ ? *history_->merged_ : DatabaseCopy(history_->first_file_());
    const std::deque<raft::Entry>& entries = history_->entries_;
    while (next_ < entries.size() && entries[next_].index.value < index)
      copy_->apply(entries[next_++]);
    return next_ < entries.size() && entries[next_].index.value == index;
  }

  std::vector<ReadCells> results(std::span<const RequestRecord* const> reads) {
    std::vector<ReadCells> all;
    copy_->read([&](PlainSqlite& database) {
      for (const RequestRecord* read : reads) all.push_back(run_queries(database, *read));
    });
    return all;
  }

  const CommitHistory* history_;
  std::optional<DatabaseCopy> copy_;
  std::size_t next_ = 0;  // The first entry that `copy_` lacks.
  std::size_t compared_ = 0;
};

void CommitHistory::add(const raft::Entry& entry) {
  bytes_ += kept_bytes(entries_.emplace_back(entry));
  for (; bytes_ > kHistoryBytesMax; entries_.pop_front()) {
    if (!merged_) merged_.emplace(first_file_());
    merged_->apply(entries_.front());
    bytes_ -= kept_bytes(entries_.front());
  }
}

RowComparison CommitHistory::comparison() const {
  return Replay(*this);
}

std::optional<RequestStatement> CommitHistory::first_change(
    const RequestRecord& read, std::span<const RequestStatement> writes,
    std::uint64_t index) const {
  return Replay(*this).first_change(read, writes, index);
}

}  // namespace lockstep::sim
