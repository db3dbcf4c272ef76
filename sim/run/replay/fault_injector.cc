#include "sim/run/replay/fault_injector.h"

#include <algorithm>
#include <array>

#include "base/check.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

// Whether the step follows the moment just before its node opens the disk.
bool precedes_opening(const PlanStep& step, const Cause& cause) {
  return (cause.trigger == Trigger::reopen || cause.trigger == Trigger::start) &&
         step.node() == cause.node;
}

}  // namespace

Rng corruption_rng(std::uint64_t seed, std::uint64_t skip) {
  Rng rng = Rng(seed).derive("nemesis");
  for (; skip > 0; --skip) rng.next();
  return rng;
}

void FaultInjector::inject(const PlanStep& step, const Cause& cause) {
  CHECK(is_fault(step.verb));
  if (recorder_ != nullptr) recorder_->add(step, cause);
  if (step.verb < Verb::partition) return inject_in_process(step, cause);
  if (is_message_fault(step.verb)) return messages_.inject(step);
  if (step.verb < Verb::slow_disk) return inject_in_network(step);
  if (step.verb < Verb::clock_jump) return inject_in_disk(step);
  if (step.verb < Verb::snapshot) return inject_in_clock(step);
  operate(step);
}

void FaultInjector::end(const PlanStep& step) {
  if (recorder_ != nullptr) recorder_->add(step);
  const auto group = static_cast<FaultGroup>(step.choice(Param::what));
  if (group == FaultGroup::messages) return messages_.end_all();
  if (group == FaultGroup::partitions) return world_.network().heal(false);
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if (group == FaultGroup::crashes)
      world_.start_machine(i);
    else
      world_.machine(i).resume();
  }
}

std::size_t FaultInjector::damageable(std::size_t machine) {
  if (machine >= world_.swarm().nodes) return machine;  // A learner is part of no quorum.
  if (std::ranges::find(damaged_, machine) != damaged_.end()) return machine;
  const bool one_more = damaged_.size() < world_.swarm().damaged_max;
  if (!one_more && excluded("corruption of a majority")) return damaged_[machine % damaged_.size()];
  damaged_.push_back(machine);
  return machine;
}

std::optional<std::string> FaultInjector::obstacle(const PlanStep& step, const Cause& cause) const {
  if (step.verb == Verb::transfer_leadership && !world_.leader()) return "there was no leader";
  const bool in_io = step.verb == Verb::crash_in_io && !precedes_opening(step, cause);
  if (!in_io && step.verb != Verb::pause && step.verb != Verb::snapshot) return std::nullopt;
  const Machine& machine = world_.machine(step.node());
  if (step.verb == Verb::pause && machine.paused()) return machine.name() + " was already paused";
  if (machine.running() || (in_io && machine.repairing())) return std::nullopt;
  return machine.name() + " was not running";
}

void FaultInjector::inject_in_process(const PlanStep& step, const Cause& cause) {
  const std::size_t machine = step.node();
  const Duration restart = step.duration(Param::restart);
  const Duration length = step.duration(Param::length);
  Crash crash{.power = step.verb == Verb::power_loss || step.get(Param::power) != 0,
              .loss = static_cast<Loss>(step.choice(Param::loses))};
  switch (step.verb) {
    case Verb::crash_in_io: {
      const auto operations = static_cast<std::uint64_t>(step.get(Param::operations));
      if (!precedes_opening(step, cause))
        return world_.crash_in_job(machine, operations, crash, restart);
      // The process that is to crash has not started yet.
      crash.power = crash.power && !world_.swarm().steady_power;
      return world_.machine(machine).crash_in_job(operations, crash);
    }
    case Verb::pause:
      return world_.pause(machine, length);
    case Verb::stop:
      return world_.stop(machine, step.get(Param::leave) != 0, restart);
    case Verb::stall:
      return world_.machine(machine).stall(static_cast<env::LaneKind>(step.choice(Param::worker)),
                                           length);
    case Verb::slow_start:
      world_.open_slowly(machine, length);
      [[fallthrough]];
    default:
      return world_.crash(machine, crash, restart);
  }
}

// Only the end of the newest cut restores the links, and it restores all of them.
void FaultInjector::heal_links_after(Duration span) {
  world_.queue().after(span, [this, cut = ++cuts_] {
    if (cut == cuts_) world_.network().heal(false);
  });
}

void FaultInjector::inject_in_network(const PlanStep& step) {
  const Duration length = step.duration(Param::length);
  switch (step.verb) {
    case Verb::partition:
      world_.network().split(step.nodes);
      return heal_links_after(length);
    case Verb::clog:
      return world_.network().clog(step.node(), *step.node(Param::to), world_.now() + length);
    case Verb::foreign_messages:
      return world_.let_strangers_talk(world_.now() + length);
    case Verb::change_address:
      return world_.move_machine(step.node(), step.duration(Param::restart));
    case Verb::swap_address:
      return world_.trade_address(step.node(), step.duration(Param::restart));
    default:
      break;
  }
  const std::size_t machine = step.node();
  const bool inbound = step.verb == Verb::block_inbound;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != machine)
      world_.network().set_cut(inbound ? i : machine, inbound ? machine : i, true,
                               verb_info(step.verb).name);
  heal_links_after(length);
}

void FaultInjector::inject_in_disk(const PlanStep& step) {
  const std::size_t machine = step.node();
  const Duration length = step.duration(Param::length);
  const auto count = static_cast<unsigned>(std::max<std::int64_t>(step.get(Param::count), 1));
  switch (step.verb) {
    case Verb::slow_disk:
      world_.machine(machine).set_disk_speed({.sync_min = milliseconds(1),
                                              .sync_max = milliseconds(100),
                                              .operation_max = microseconds(100)});
      world_.queue().after(length, [&world = world_, machine] {
        world.machine(machine).set_disk_speed(world.swarm().disk_speed);
      });
      return;
    case Verb::hang_disk:
      return world_.hang_disk(machine, length);
    case Verb::disk_full:
      world_.set_full(machine, true);
      world_.queue().after(length, [&world = world_, machine] { world.set_full(machine, false); });
      return;
    case Verb::fail_syncs:
      return world_.fail_syncs(machine, count);
    case Verb::fail_writes:
      return world_.fail_writes(machine, count);
    case Verb::fail_directory: {
      constexpr std::array kCalls = {Refusal::rename, Refusal::sync_dir, Refusal::list};
      return world_.fail_folder(machine, kCalls.at(step.choice(Param::call)));
    }
    case Verb::corrupt: {
      Rng rng = corruption_rng(static_cast<std::uint64_t>(step.get(Param::seed)),
                               static_cast<std::uint64_t>(step.get(Param::skip)));
      world_.rot(machine, rng);
      return;
    }
    case Verb::lose_disk:
      return world_.lose_disk(machine, step.duration(Param::restart), true);
    case Verb::save_disk:
      return world_.keep_disk(machine);
    default:
      return world_.roll_back_disk(machine, step.duration(Param::restart));
  }
}

void FaultInjector::inject_in_clock(const PlanStep& step) {
  Machine& machine = world_.machine(step.node());
  if (step.verb == Verb::clock_jump) return machine.jump_clock(step.duration(Param::by));
  if (step.verb == Verb::wall_clock_jump)
    return machine.jump_wall(step.duration(Param::by) / milliseconds(1));
  machine.set_drift(step.get(Param::ppm));
  if (step.get(Param::length) > 0)
    world_.queue().after(step.duration(Param::length), [&machine] { machine.set_drift(0); });
}

// The actions of an operator.
void FaultInjector::operate(const PlanStep& step) {
  Trace& trace = world_.trace();
  switch (step.verb) {
    case Verb::snapshot:
      return world_.machine(step.node()).as_step([&trace](node::Node& node) {
        node.snapshot(0, [&trace](const Result<bool>& made) {
          if (made && *made) trace.count(Sign::snapshot);
        });
      });
    case Verb::transfer_leadership: {
      const auto leader = world_.leader();
      if (!leader) return;
      std::optional<NodeId> successor;
      if (const auto named = step.node(Param::to))
        successor = NodeId{world_.machine(*named).name()};
      return world_.machine(*leader).as_step([&trace, successor](node::Node& node) {
        node.transfer_leadership(successor, [&trace](const Status& status) {
          if (status) trace.count(Sign::handed_over);
        });
      });
    }
    case Verb::remove_member:
      if (step.get(Param::force) == 0)
        return world_.remove_member(step.node(), step.node(Param::via));
      return world_.change_member(step.node(), Membership::none, step.node(Param::via));
    case Verb::demote:
      return world_.change_member(step.node(), Membership::learner);
    case Verb::restore_member:
      return world_.change_member(step.node(), world_.usual_membership(step.node()));
    case Verb::forced_recovery: {
      std::vector<Duration> restarts(world_.size());
      for (const NodeDelay& each : step.delays) restarts[each.node] = each.delay;
      return world_.recover_all(restarts);
    }
    case Verb::swap_binary:
      return world_.upgrades().swap_binary();
    case Verb::raise_version:
      return world_.upgrades().attempt_raise(world_.now() + step.duration(Param::length));
    default:
      return cancel_a_write(world_, static_cast<std::uint64_t>(step.get(Param::seed)));
  }
}

}  // namespace lockstep::sim
