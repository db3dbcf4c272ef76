#include "sim/faults/fault_injector.h"

#include <algorithm>
#include <array>

#include "base/check.h"
#include "sim/faults/table.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {

bool precedes_opening(const PlanStep& step, const Cause& cause) {
  return (cause.trigger == Trigger::reopen || cause.trigger == Trigger::start) &&
         step.node() == cause.node;
}

Rng corruption_rng(std::uint64_t seed, std::uint64_t skip) {
  Rng rng = Rng(seed).derive("nemesis");
  for (; skip > 0; --skip) rng.next();
  return rng;
}

void FaultInjector::inject(const PlanStep& step, const Cause& cause) {
  CHECK(is_fault(step.verb));
  if (recorder_ != nullptr) recorder_->add(step, cause);
  fault_step(step.verb).inject({world_, *this, step, cause});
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
  // A repair needs an intact quorum, so at most one voter of three, or two of five, is damaged.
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

// Only the end of the newest cut restores the links, and it restores all of them.
void FaultInjector::heal_links_after(Duration span) {
  world_.queue().after(span, [this, cut = ++cuts_] {
    if (cut == cuts_) world_.network().heal(false);
  });
}

}  // namespace lockstep::sim
