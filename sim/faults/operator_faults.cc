// The actions of an operator.
#include <optional>
#include "sim/faults/nemesis.h"
#include "sim/faults/table.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {

namespace {

void inject_snapshot(const Injection& in) {
  in.machine().as_step([&trace = in.world.trace()](node::Node& node) {
    node.snapshot(0, [&trace](const Result<bool>& made) {
      if (made && *made) trace.count(Sign::snapshot);
    });
  });
}

void inject_transfer(const Injection& in) {
  const auto leader = in.world.leader();
  if (!leader) return;
  std::optional<NodeId> successor;
  if (const auto named = in.step.node(Param::to))
    successor = NodeId{in.world.machine(*named).name()};
  in.world.machine(*leader).as_step([&trace = in.world.trace(), successor](node::Node& node) {
    trace.causes().note(CauseKind::leadership_transfer);
    node.transfer_leadership(successor, [&trace](const Status& status) {
      if (status) trace.count(Sign::handed_over);
    });
  });
}

void inject_removal(const Injection& in) {
  if (in.step.get(Param::force) == 0)
    return in.world.remove_member(in.node(), in.step.node(Param::via));
  in.world.change_member(in.node(), Membership::none, in.step.node(Param::via));
}

void inject_forced_recovery(const Injection& in) {
  std::vector<Duration> restarts(in.world.size());
  for (const NodeDelay& each : in.step.delays) restarts[each.node] = each.delay;
  in.world.recover_all(restarts);
}

}  // namespace

FaultTable operator_faults() {
  FaultTable table;
  table.steps = {
      {Verb::snapshot, {"snapshot", Targets::one, {}}, inject_snapshot},
      {Verb::transfer_leadership,
       {"transfer_leadership", Targets::none, {Param::to}},
       inject_transfer},
      {Verb::remove_member,
       {"remove_member", Targets::one, {Param::force, Param::via}},
       inject_removal},
      {Verb::demote,
       {"demote", Targets::one, {}},
       [](const Injection& in) { in.world.change_member(in.node(), Membership::learner); }},
      {Verb::restore_member,
       {"restore_member", Targets::one, {}},
       [](const Injection& in) {
         in.world.change_member(in.node(), in.world.usual_membership(in.node()));
       }},
      {Verb::forced_recovery,
       {"forced_recovery", Targets::none, {}, "restarts"},
       inject_forced_recovery},
      {Verb::swap_binary,
       {"swap_binary", Targets::none, {}},
       [](const Injection& in) { in.world.upgrades().swap_binary(); }},
      {Verb::raise_version,
       {"raise_version", Targets::none, {Param::length}},
       [](const Injection& in) {
         in.world.upgrades().attempt_raise(in.world.now() + in.length());
       }},
      {Verb::cancel_write,
       {"cancel_write", Targets::none, {Param::seed}},
       [](const Injection& in) {
         cancel_a_write(in.world, static_cast<std::uint64_t>(in.step.get(Param::seed)));
       }},
  };
  table.draws = {
      {Fault::snapshot, "snapshot", 4, Sign::snapshot,
       [](Nemesis& n) { n.inject(step_on(Verb::snapshot, n.draw_machine())); }},
      {Fault::hand_over, "transfer_leadership", 3, Sign::handed_over,
       [](Nemesis& n) { n.hand_over(); }},
      {Fault::change_member, "remove_member/demote", 5, Sign::member_changed,
       [](Nemesis& n) { n.change_member(n.draw_machine()); }},
      {Fault::recover, "forced_recovery", 1, Sign::recovered, [](Nemesis& n) { n.recover(); }},
      {Fault::replace_binary, "swap_binary", 6, Sign::downgraded,
       [](Nemesis& n) { n.inject({.verb = Verb::swap_binary}); }},
      {Fault::raise_version, "raise_version", 15, Sign::version_raised,
       [](Nemesis& n) {
         n.inject(
             PlanStep{.verb = Verb::raise_version}.set(Param::length, n.until() - n.world().now()));
       }},
      {Fault::snapshot_in_fetch, "snapshot_in_transfer", 1, Sign::snapshot},
  };
  return table;
}

}  // namespace lockstep::sim
