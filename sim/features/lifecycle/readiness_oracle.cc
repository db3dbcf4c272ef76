#include "sim/features/lifecycle/readiness_oracle.h"

#include <fmt/format.h>

namespace lockstep::sim {
namespace {

constexpr Rule kReadinessWrong{"node readiness is wrong"};
// This is a limit of "Readiness" in docs/operations/monitoring.md.
constexpr Duration kUnreadyNoticedWithin = seconds(2);
// It covers the interval between two looks, the delay of a message and the drift of a clock.
constexpr Duration kReadinessSlack = seconds(1);

}  // namespace

void ReadinessOracle::follow(Seen& seen, const Machine& machine, const Machine* leader) {
  const node::Node& node = machine.node();
  if (seen.start != machine.starts()) seen = {.start = machine.starts()};
  if (seen.applied != node.applied()) seen.behind_any = seen.behind_present = std::nullopt;
  seen.applied = node.applied();
  const bool is_behind = leader != nullptr && leader->node().applied() > seen.applied;
  if (!is_behind || seen.term != leader->node().core().term()) seen.behind_present.reset();
  if (!is_behind) return;
  seen.term = leader->node().core().term();
  if (!seen.behind_any) seen.behind_any = machine.clock().now();
  if (!seen.behind_present) seen.behind_present = machine.clock().now();
}

void ReadinessOracle::look(TimePoint now, const Machine& machine, const Machine* leader) {
  Seen& seen = seen_[machine.number()];
  follow(seen, machine, leader);
  const bool is_ready = machine.node().is_ready();
  seen.was_ready = seen.was_ready || is_ready;
  if (!seen.was_ready) return;
  violations_.judged(kReadinessWrong);
  const TimePoint own = machine.clock().now();
  const Duration stalled = own - seen.behind_present.value_or(own);
  if (is_ready && stalled > kUnreadyAfter() + kUnreadyNoticedWithin + kReadinessSlack)
    return violations_.report(
        now, kReadinessWrong,
        fmt::format("{} is ready, although it has stayed at index {} for {} ms while the leader "
                    "has applied more",
                    machine.name(), seen.applied.value, stalled / milliseconds(1)));

  const raft::Core& core = machine.node().core();
  const bool leads = &machine == leader;
  const Duration behind = own - seen.behind_any.value_or(own);
  // A node is also unready without a leader, and while it cannot write its log.
  const bool has_cause = leader == nullptr || core.leader() != NodeId{leader->name()} ||
                         core.durable_index() < core.last_index() ||
                         (!leads && behind >= kUnreadyAfter());
  if (is_ready || has_cause) return seen.unexplained.reset();
  if (!seen.unexplained) seen.unexplained = own;
  if (own - *seen.unexplained <= kReadinessSlack) return;
  violations_.report(
      now, kReadinessWrong,
      leads ? fmt::format("{} leads, but is not ready", machine.name())
            : fmt::format("{} is not ready, although it has been at index {} behind a leader's "
                          "applied index for only {} ms",
                          machine.name(), seen.applied.value, behind / milliseconds(1)));
}

}  // namespace lockstep::sim
