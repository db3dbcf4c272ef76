#include "sim/features/transactions/cluster_watch.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "node/common/settings.h"
#include "node/stream/streams.h"
#include "sim/features/causes/error_table.h"
#include "sim/features/causes/setting_causes.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"

namespace lockstep::sim::hrana {

ClusterWatch::ClusterWatch(World& world, Duration idle_limit)
    : world_(world),
      idle_limit_(idle_limit),
      idle_since_(world.size()),
      followed_(world.size()),
      leaders_(world.size()) {
  if (const auto expiry = varied_value(world.swarm(), "stream_owner_expiry"))
    counts_.owner_expiry = Duration(*expiry);
  world.on_step.listen([this](const Machine& machine) { after_step(machine); });
}

void ClusterWatch::after_step(const Machine& machine) {
  std::optional<TimePoint>& idle_since = idle_since_[machine.number()];
  const TimePoint time = machine.clock().now();
  if (idle_since && time - *idle_since >= idle_limit_) ++counts_.idle_timeouts;
  idle_since.reset();
  if (!machine.running()) return;
  const raft::Core& core = machine.node().core();
  counts_.newest_term = std::max(counts_.newest_term, core.term());
  std::optional<Term>& followed = followed_[machine.number()];
  const auto follows = core.leader() ? std::optional(core.term()) : std::nullopt;
  if (followed && followed != follows) ++counts_.lost_leaders;
  followed = follows;
  // A node cannot reach the owner of a stream that it does not know as a member.
  if (core.membership().members.size() != world_.size()) ++counts_.node_changes;
  if (core.role() == raft::Role::leader) after_leader_step(machine);
}

void ClusterWatch::after_leader_step(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Leader& leader = leaders_[machine.number()];
  if (std::exchange(leader.last_index, core.last_index()) != core.last_index()) ++counts_.appends;
  const auto settings = node::settings_of(core.membership());
  const bool is_concurrent = settings && settings->concurrent_transactions;
  ++(is_concurrent ? counts_.concurrent_steps : counts_.locking_steps);
  // Only the leader's own list says whether a transaction was suspended, and how long the writer's
  // holder was idle.
  static_assert(excluded("the leader's list of transactions"));
  // Node::streams() is not const, but status() changes nothing.
  const node::StreamsStatus status = const_cast<node::Node&>(machine.node()).streams().status();
  if (status.suspended > 0) ++counts_.suspended_steps;
  if (status.writer) idle_since_[machine.number()] = machine.clock().now() - status.writer->idle;
  // A concurrent transaction keeps its keys after the mode is turned off, until it ends.
  const bool has_transactions = status.writer || status.suspended + status.waiting_for_writer > 0;
  leader.may_reserve_keys = is_concurrent || (leader.may_reserve_keys && has_transactions);
  if (leader.may_reserve_keys) ++counts_.reserving_steps;
}

Moment ClusterWatch::now() const {
  const auto& committed = world_.raft_oracle().committed();
  Moment moment = counts_;
  moment.time = world_.now();
  for (const CauseLedger::Entry& entry : world_.trace().causes().entries()) {
    const std::optional until(std::min(entry.until, moment.time));
    if (entry.cause == CauseKind::memory_pressure)
      moment.memory_pressure = std::max(moment.memory_pressure, until);
    if (kOutages.has(entry.cause)) moment.outage = std::max(moment.outage, until);
  }
  moment.committed = moment.position = LogIndex{committed.size()};
  moment.proposals = world_.write_oracle().stream_proposals().size();
  if (!committed.empty()) moment.oldest_term = committed.back().term;
  moment.newest_term = std::max(moment.newest_term, moment.oldest_term);
  // Each start counts twice, because a running process takes one off.
  moment.node_changes += 2 * world_.starts() + world_.reopenings() + world_.repairs();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    moment.clocks.push_back(machine.clock().now());
    if (!machine.running()) continue;
    --moment.node_changes;
    if (machine.node().cluster_version() == wire::kFirstVersion) moment.is_version_2 = false;
    if (machine.node().core().role() == raft::Role::leader)
      moment.oldest_term = std::min(moment.oldest_term, machine.node().core().term());
  }
  return moment;
}

}  // namespace lockstep::sim::hrana
