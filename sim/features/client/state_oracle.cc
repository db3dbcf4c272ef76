#include "sim/features/client/state_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim::real_client {
namespace {

// These are positions in client::kCounterNames.
constexpr std::size_t kRowidCounter = 0;
constexpr std::size_t kChangesCounter = 1;
constexpr std::size_t kTotalCounter = 2;

}  // namespace

StateOracle::StateOracle(World& world, const CallWatch& watch)
    : world_(world), watch_(watch), opened_(world.now()), objects_seen_(opened_) {
  counters_seen_.fill(opened_);
}

void StateOracle::judge_success(std::span<const client::Statement> statements,
                                const hrana::Outcome& last, const client::Counters& counters) {
  const TimePoint began = watch_.call_began();
  const std::string& sql = statements.back().sql;
  if (statements.back().kind == client::Statement::Kind::describe) return;
  const bool has_changed_rows = last.affected != "0";
  if (has_changed_rows || sql.starts_with("SELECT")) objects_seen_ = began;
  if (has_changed_rows || sql.contains(" changes()")) counters_seen_[kChangesCounter] = began;
  if (sql.starts_with("SELECT last_insert_rowid()") ||
      (has_changed_rows && sql.starts_with("INSERT INTO gen_values(")))
    counters_seen_[kRowidCounter] = began;
  if (!sql.starts_with("SELECT") || !sql.ends_with("total_changes()")) return;
  counters_seen_[kTotalCounter] = began;
  constexpr Rule kRule{"transaction differs from plain SQLite"};
  const std::int64_t total = std::stoll(last.rows.at(0).back());
  world_.violations().judged(kRule);
  if (!total_offset_) total_offset_ = counters.total_changes - total;
  if (total != counters.total_changes - *total_offset_)
    world_.violations().report(
        world_.now(), kRule,
        fmt::format("total_changes() gave the real client {}; expected {}, or an error", total,
                    counters.total_changes - *total_offset_));
}

void StateOracle::judge_loss(const client::Outcome& outcome) {
  TimePoint seen = outcome.has_lost_objects ? objects_seen_ : opened_;
  for (std::size_t i = 0; i < counters_seen_.size(); ++i) {
    if (!outcome.message.contains(fmt::format("the value of {}()", client::kCounterNames.at(i))))
      continue;
    seen = counters_seen_.at(i);
    // It is refused only once for each loss. A refusal sends no request, so the stream may have
    // been lost again at any time since its last success.
    if (i != kTotalCounter) continue;
    total_offset_.reset();
    counters_seen_[kTotalCounter] = std::max(seen, watch_.earlier_success());
  }
  constexpr Rule kRule{"transaction error without a cause"};
  world_.violations().judged(kRule);
  if (watch_.explains_lost_state(outcome.message, seen) && excluded("state lost after a fault"))
    return;
  world_.violations().report(
      world_.now(), kRule,
      fmt::format("nothing since {} s explains that the real client reported: {}",
                  seconds_text(seen), outcome.message));
}

}  // namespace lockstep::sim::real_client
