#include "sim/apptest/app/clients/commit_history.h"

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

ReadCells run_queries(PlainSqlite& database, const RequestRecord& read) {
  if (read.queries.empty()) return std::nullopt;
  std::vector<sql::Cell> cells;
  for (const std::string& bytes : read.queries) {
    auto command = wire::decode_command(bytes);
    if (!command) return std::nullopt;
    for (wire::Statement& statement : command->statements) {
      // Hrana allows a name with its prefix, which PlainSqlite would not bind.
      for (wire::Parameter& parameter : statement.parameters)
        if (parameter.name.find_first_of(":@$?") == 0) parameter.name.remove_prefix(1);
      // Both runs get the read's time and the same random numbers.
      database.set_stamp(read.wall_time, {});
      const sql::StatementResult result = database.read(statement);
      database.set_stamp({}, {});
      const auto* const rows = std::get_if<sql::Rows>(&result.outcome);
      if (rows == nullptr) return std::nullopt;
      cells.insert(cells.end(), rows->cells.begin(), rows->cells.end());
    }
  }
  return cells;
}

}  // namespace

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

}  // namespace lockstep::sim
