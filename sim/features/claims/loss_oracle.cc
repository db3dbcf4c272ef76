// The promise that a transaction outlives its node. Each exception here is one of the manual's.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string_view>

#include "sim/features/claims/round.h"

namespace lockstep::sim::claims {
namespace {

// A response that was sent before a kill arrives within this time.
constexpr Duration kResponseInFlight = milliseconds(2);
// A client needs this long from the end of its pause until a node has listed its claim.
constexpr Duration kClaimInFlight = milliseconds(20);
// The leader waits for a silent follower for 750 ms, whose last report may be 200 ms old.
constexpr Duration kFollowerAwaited = milliseconds(550);

bool has_paused_too_long(const Transaction& transaction, const Round& round) {
  const Round::Kill& kill = *round.kill;
  const TimePoint deadline =
      std::min(kill.restart, kill.term ? round.election : kill.time + kFollowerAwaited);
  return std::ranges::any_of(transaction.pauses, [&](const Transaction::Pause& pause) {
    return pause.from <= kill.time + kResponseInFlight && pause.to + kClaimInFlight >= deadline;
  });
}

// A commit was under way when the transaction took the writer, and did not outlast its leader.
bool has_seen_lost_commit(const Transaction& transaction, const Round& round, const Ledger& ledger,
                          const Commits& commits) {
  const Round::Kill& kill = *round.kill;
  if (!kill.term || transaction.locked > kill.time + milliseconds(10)) return false;
  return std::ranges::any_of(
      ledger | std::views::drop(round.first_transaction), [&](const Transaction& other) {
        const auto commit = commits.find(other.number);
        return other.commit_called.time < std::min(transaction.locked, kill.time) &&
               other.ended.time > kill.time && !other.only_polls() &&
               (commit == commits.end() || commit->second.term != *kill.term);
      });
}

// A repeat has the same results unless they show a time or a random value, or another transaction
// has inserted a row meanwhile.
bool may_differ_in_repeat(const Transaction& transaction, const Round& round,
                          const Ledger& ledger) {
  const auto shows = [](const Operation& each) { return each.adds_row() && each.shows; };
  const auto inserts_meanwhile = [&](const Transaction& other) {
    return &other != &transaction && other.commit_called.time < transaction.ended.time &&
           other.ended.time > transaction.began.time &&
           std::ranges::count(other.operations, Operation::Kind::insert, &Operation::kind) > 0;
  };
  if (std::ranges::all_of(transaction.operations, &Operation::is_blind)) return false;
  return std::ranges::any_of(transaction.operations, shows) ||
         std::ranges::any_of(ledger | std::views::drop(round.first_transaction), inserts_meanwhile);
}

bool has_seen_future_time(const Transaction& transaction, const Round& round) {
  return std::ranges::any_of(transaction.operations, [&](const Operation& each) {
    return each.seen.time > round.next_clock_ms;
  });
}

// Returns what is wrong with the end of a transaction that no client or node can repeat, or "".
std::string_view objection_to_unrepeatable(const Transaction& transaction, const Round& round) {
  const bool is_large = transaction.size == Transaction::Size::beyond_limit;
  if (!is_large && transaction.form != Transaction::Form::exclusive) return "";
  const bool has_outlived_leader =
      round.kill && round.kill->term && round.kill->time < transaction.commit_called.time;
  if (transaction.end == Transaction::End::committed &&
      (transaction.has_outlived_node || (is_large && has_outlived_leader)))
    return "has committed, although it cannot be repeated";
  if (is_large && transaction.has_outlived_node && !transaction.error.contains("1 MiB"))
    return "has failed with an error that does not name the limit";
  return "";
}

std::optional<Sign> exception_for(const Transaction& transaction, const Round& round,
                                  const Ledger& ledger, const Commits& commits) {
  if (transaction.end == Transaction::End::unknown) return std::nullopt;
  const bool has_lost_node = round.kill && round.kill->node == transaction.node;
  const bool has_lost_stream = has_lost_node || transaction.has_lost_response;
  const bool has_lost_witness = has_lost_node || (round.kill && round.kill->term);
  if (has_lost_stream && transaction.form == Transaction::Form::exclusive)
    return Sign::lost_unrepeatable;
  if ((has_lost_stream || has_lost_witness) && transaction.size == Transaction::Size::beyond_limit)
    return Sign::lost_unrepeatable;
  if (!may_differ_in_repeat(transaction, round, ledger)) return std::nullopt;
  if (round.kill && has_seen_lost_commit(transaction, round, ledger, commits))
    return Sign::lost_with_commit;
  if (has_lost_node && has_paused_too_long(transaction, round)) return Sign::lost_after_pause;
  if (has_lost_node && has_seen_future_time(transaction, round)) return Sign::lost_to_clock;
  // Its COMMIT has released the writer, and only the dead node knew that.
  const TimePoint called = transaction.commit_called.time;
  if (transaction.only_polls() && has_lost_witness && called <= round.kill->time)
    return Sign::lost_empty_commit;
  // The node rolls a transaction back when a baton comes twice, even if its COMMIT is under way.
  if ((transaction.has_lost_response && called == kNever) || transaction.has_reused_baton)
    return Sign::lost_with_response;
  return std::nullopt;
}

// A transaction that has read without the writer can conflict at its first write, with no fault.
bool is_under_promise(const Transaction& transaction) {
  using enum Transaction::Form;
  if (transaction.form == single_write) return false;
  const bool reads_first = (transaction.form == deferred || transaction.form == savepoint) &&
                           transaction.operations.front().kind == Operation::Kind::poll;
  return !reads_first || transaction.locked != kNever;
}

}  // namespace

void judge_losses(World& world, const Round& round, const Ledger& ledger) {
  const Commits commits = commits_in_log(world);
  for (const Transaction& each : ledger | std::views::drop(round.first_transaction)) {
    if (!is_under_promise(each)) continue;
    constexpr Rule kRepeatRule{"transaction wrongly repeated or given up"};
    world.violations().judged(kRepeatRule);
    if (const std::string_view wrong = objection_to_unrepeatable(each, round); !wrong.empty())
      world.violations().report(
          each.ended.time, kRepeatRule,
          fmt::format("after {}, transaction {} {}: {}\nIts statements: {}", round.scene.name,
                      each.number, wrong, each.error, each.text()));
    world.violations().judged("transaction lost needlessly");
    if (each.end == Transaction::End::committed) continue;
    if (const std::optional<Sign> exception = exception_for(each, round, ledger, commits)) {
      world.trace().count(*exception);
      continue;
    }
    world.violations().report(
        each.ended.time, "transaction lost needlessly",
        fmt::format("after {} at {} s, transaction {} on {} has failed with {}\nIts statements: {}",
                    round.scene.name, seconds_text(round.kill ? round.kill->time : round.cue),
                    each.number, world.machine(each.node).name(), each.error, each.text()));
  }
}

}  // namespace lockstep::sim::claims
