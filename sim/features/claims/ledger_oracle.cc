#include "sim/features/claims/ledger_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim::claims {
namespace {

constexpr Rule kLedgerOutcomeRule{"transaction outcome contradicts response"};
constexpr Rule kStoredRule{"stored value differs from the result"};
constexpr char kLedgerQueries[] =
    R"(["SELECT txn, part, id, at, token FROM cl_rows UNION ALL )"
    R"(SELECT txn, part, NULL, at, token FROM cl_notes", "SELECT cell, value FROM cl_cells"])";

// What the commits up to an index have left.
struct LedgerState {
  LogIndex index = {};
  std::array<std::int64_t, 2> polled = {};
  std::map<std::int64_t, std::int64_t> cells = {{0, 0}, {1, 0}, {2, 0}};
};

struct StoredTime {
  std::int64_t time = 0;
  Term term = {};  // Of its commit.
};

bool has_polled(const Transaction& transaction, const LedgerState& state) {
  return std::ranges::all_of(transaction.operations, [&](const Operation& each) {
    return each.kind != Operation::Kind::poll || each.polled == state.polled;
  });
}

LedgerState state_after(LedgerState state, const Transaction& transaction) {
  for (const Operation& each : transaction.operations) {
    if (each.kind == Operation::Kind::set)
      state.cells[static_cast<std::int64_t>(transaction.cell)] = each.value;
    if (each.kind != Operation::Kind::insert) continue;
    ++state.polled[0];
    state.polled[1] += static_cast<std::int64_t>(transaction.number);
  }
  return state;
}

class LedgerOracle {
 public:
  LedgerOracle(World& world, const Ledger& ledger, std::int64_t skew_ms)
      : world_(world), ledger_(ledger), skew_ms_(skew_ms) {}

  void judge() {
    if (!read_tables()) return;
    const Commits commits = commits_in_log(world_);
    std::vector<std::pair<LogIndex, std::size_t>> order;
    for (const auto& [number, position] : commits) order.emplace_back(position.index, number);
    // Single writes can share an entry. They neither poll nor set, so their order does not matter.
    std::ranges::sort(order);
    for (const Transaction& each : ledger_)
      expect("commit not applied exactly once", each, commits.count(each.number) <= 1,
             "several committed entries hold it");
    for (const auto& [index, number] : order) judge_commit(ledger_.at(number), index);
    for (const Transaction& each : ledger_)
      if (each.end == Transaction::End::committed && !commits.contains(each.number))
        judge_without_entry(each);
    world_.violations().judged("table differs from the log");
    if (!stored_.empty() || cells_ != states_.back().cells)
      world_.violations().report(world_.now(), "table differs from the log",
                                 "the ledger has a row or a cell that no commit explains");
  }

 private:
  void expect(PlacedRule rule, const Transaction& transaction, bool holds,
              std::string_view otherwise) {
    world_.violations().judged(rule);
    if (holds) return;
    world_.violations().report(
        std::min(transaction.ended.time, world_.now()), rule,
        fmt::format("transaction {} of the claim drill, begun at {} s: {}\nIts statements: {}",
                    transaction.number, seconds_text(transaction.began.time), otherwise,
                    transaction.text()));
  }

  bool read_tables() {
    const auto response =
        world_.ask(world_.leader().value(),
                   http_request("POST", "/db/query?level=linearizable", kLedgerQueries));
    const Answer answer = read_answer(response ? Exchange{Fate::answered, *response} : Exchange{});
    if (answer.results.size() != 2) {
      world_.violations().report(world_.now(), "healthy request failed",
                                 "the ledger cannot be read: " + answer.error);
      return false;
    }
    for (const auto& row : answer.results[0].rows)
      stored_.emplace(std::pair(to_integer(row[0]).value(), to_integer(row[1]).value()),
                      Generated{to_integer(row[2]), to_integer(row[3]), to_integer(row[4])});
    for (const auto& row : answer.results[1].rows)
      cells_.emplace(to_integer(row[0]).value(), to_integer(row[1]).value());
    return true;
  }

  void judge_commit(const Transaction& transaction, LogIndex index) {
    if (index != states_.back().index) {
      before_entry_ = latest_;
      own_before_entry_ = latest_own_;
    }
    expect(kLedgerOutcomeRule, transaction, transaction.end != Transaction::End::no_effect,
           fmt::format("entry {} holds it, but its client was told: {}", index.value,
                       transaction.error));
    const bool is_in_time =
        index > transaction.commit_called.committed &&
        (transaction.end == Transaction::End::unknown || index <= transaction.ended.committed);
    expect(kLedgerOutcomeRule, transaction, is_in_time,
           fmt::format("entry {} holds it, but its client saw it commit after {} and by {}",
                       index.value, transaction.commit_called.committed.value,
                       transaction.ended.committed.value));
    expect("transaction differs from plain SQLite", transaction,
           has_polled(transaction, states_.back()),
           fmt::format("it has counted other rows than those before its entry {}", index.value));
    for (std::size_t part = 0; part < transaction.operations.size(); ++part)
      if (transaction.operations[part].adds_row()) judge_row(transaction, part, term_at(index));
    states_.push_back(state_after(states_.back(), transaction));
    states_.back().index = index;
  }

  [[nodiscard]] Term term_at(LogIndex index) const {
    return world_.raft_oracle().committed().at(index.value - 1).term;
  }

  // A node that has missed a whole term hands its transaction to the next leader with the old
  // times. The manual lets the time go back at a change of leader, but not in a claim.
  [[nodiscard]] bool has_missed_term(const Transaction& transaction, Term term) const {
    return !transaction.is_claimed && term_at(transaction.began.committed) < before_entry_.term &&
           before_entry_.term < term && excluded("old times of a node that has missed a term");
  }

  // A node hands its transaction to the next leader with the times of the old one's clock. A claim
  // gets no time that is ahead of the new leader's.
  [[nodiscard]] static bool has_leaders_time(const Transaction& transaction, Term term) {
    return transaction.is_one_step || transaction.first_term == term ||
           (transaction.is_promised && transaction.has_outlived_node);
  }

  void judge_row(const Transaction& transaction, std::size_t part, Term term) {
    const auto found = stored_.find(
        {static_cast<std::int64_t>(transaction.number), static_cast<std::int64_t>(part)});
    expect(kStoredRule, transaction, found != stored_.end(), "one of its rows is missing");
    if (found == stored_.end()) return;
    const Generated row = stored_.extract(found).mapped();
    const Generated& seen = transaction.operations[part].seen;
    for (const auto member : {&Generated::key, &Generated::time, &Generated::token})
      if (seen.*member)
        expect(kStoredRule, transaction, seen.*member == row.*member,
               fmt::format("its row {} has {}, but its client saw {}", part,
                           (row.*member).value_or(0), *(seen.*member)));
    expect("random seed reused", transaction, tokens_.insert(row.token.value()).second,
           "another row has the same random value");
    const std::int64_t time = row.time.value();
    expect("time contradicts commit order", transaction,
           time + skew_ms_ >= before_entry_.time || has_missed_term(transaction, term),
           fmt::format("its row {} has a time {} ms before that of an earlier commit", part,
                       before_entry_.time - time));
    if (own_before_entry_.term == term)
      expect("time contradicts commit order", transaction, time >= own_before_entry_.time,
             fmt::format("its row {} has a time {} ms before one that the same leader gave earlier",
                         part, own_before_entry_.time - time));
    if (time > latest_.time) latest_ = {time, term};
    if (has_leaders_time(transaction, term) &&
        (term != latest_own_.term || time > latest_own_.time))
      latest_own_ = {time, term};
    const bool has_ended = transaction.end != Transaction::End::unknown;
    world_.write_oracle().judge_time(transaction.text(), WallTime{time}, transaction.began.time,
                                     has_ended ? transaction.ended.time : world_.now());
  }

  void judge_without_entry(const Transaction& transaction) {
    world_.trace().count(Sign::empty_commit);
    expect(kLedgerOutcomeRule, transaction, !transaction.adds_rows(),
           "it was acknowledged, but no committed entry holds it");
    const auto after = [this](const Instant& instant) {
      return std::ranges::upper_bound(states_, instant.committed, {}, &LedgerState::index);
    };
    const auto fits = [&](const LedgerState& state) {
      return has_polled(transaction, state) && state_after(state, transaction).cells == state.cells;
    };
    expect(
        "empty commit not linearizable", transaction,
        std::any_of(after(transaction.commit_called) - 1, after(transaction.ended), fits),
        fmt::format("it has no entry, and matches no state from commit {} to {}",
                    transaction.commit_called.committed.value, transaction.ended.committed.value));
  }

  World& world_;
  const Ledger& ledger_;
  const std::int64_t skew_ms_;
  // The rows that no commit has explained yet, by transaction and part.
  std::multimap<std::pair<std::int64_t, std::int64_t>, Generated> stored_;
  std::map<std::int64_t, std::int64_t> cells_;
  std::vector<LedgerState> states_ = {LedgerState{}};
  std::set<std::int64_t> tokens_;
  StoredTime latest_;
  StoredTime before_entry_;  // The latest one before the entry that is being judged.
  // These two count only the times of the last term that has_leaders_time().
  StoredTime latest_own_;
  StoredTime own_before_entry_;
};

}  // namespace

void judge_ledger(World& world, const Ledger& ledger, std::int64_t skew_ms) {
  LedgerOracle(world, ledger, skew_ms).judge();
}

}  // namespace lockstep::sim::claims
