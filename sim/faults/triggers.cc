#include "sim/faults/triggers.h"

#include <algorithm>
#include <utility>

namespace lockstep::sim {
namespace {

// These faults only set a switch, so they can begin in the middle of a node's step.
bool acts_within_event(Verb verb) {
  return verb == Verb::pause || verb == Verb::stall || verb == Verb::slow_disk ||
         verb == Verb::crash_in_io || verb == Verb::disk_full || verb == Verb::fail_syncs ||
         verb == Verb::fail_writes || verb == Verb::clog || is_message_fault(verb);
}

// Whether the step crashes a node at the node's own write or sync, as a crash point does.
bool crashes_at_point(const PlanStep& step, const Cause& cause) {
  const bool is_of_disk = cause.trigger == Trigger::log_write ||
                          cause.trigger == Trigger::log_sync || cause.trigger == Trigger::vote_sync;
  return is_of_disk && (step.verb == Verb::kill || step.verb == Verb::power_loss) &&
         step.node() == cause.node && step.get(Param::after) == 0;
}

}  // namespace

bool strikes_within_event(const PlanStep& step) {
  return step.get(Param::after) == 0 && acts_within_event(step.verb);
}

Triggers::Triggers(World& world, NodeNames& names, MessageFaults& messages, Inject inject,
                   Occurred occurred)
    : world_(world),
      names_(names),
      messages_(messages),
      inject_(std::move(inject)),
      occurred_(std::move(occurred)),
      moments_(world, [this](Trigger trigger, std::size_t node, std::optional<std::size_t>) {
        on_event(trigger, node);
      }) {
  const auto hook = [this](Trigger trigger) {
    return [this, trigger](std::size_t machine) { on_event(trigger, machine); };
  };
  world_.on_new_leader.listen(hook(Trigger::elected));
  world_.on_admitted.listen(hook(Trigger::admitted));
  world_.on_log_write.listen(hook(Trigger::log_write));
  world_.on_wal_write.listen(hook(Trigger::wal_write));
  world_.on_reopen.listen(hook(Trigger::reopen));
  world_.on_promise.listen(
      [this](std::size_t machine, Promise promise) { on_event(trigger_of(promise), machine); });
  world_.on_sync.listen([this](std::size_t machine, std::string_view file) {
    on_event(file.starts_with("log-") ? Trigger::log_sync : trigger_of_sync(file), machine);
  });
}

void Triggers::arm(PlanStep step) {
  if (step.trigger() == Trigger::message)
    messages_.watch([this](std::size_t sender, std::size_t, std::string_view type) {
      on_event(Trigger::message, sender, type);
    });
  armed_.push_back({std::move(step), world_.now()});
}

bool Triggers::holds_up_plan() const {
  return std::ranges::any_of(armed_, [](const Armed& each) { return each.step.awaits_event(); });
}

void Triggers::cancel_all() {
  disarm();
  ++cancellations_;
}

void Triggers::on_event(Trigger trigger, std::size_t machine, std::string_view message) {
  for (auto armed = armed_.begin(); armed != armed_.end();) {
    if (armed->step.trigger() != trigger || armed->step.message_type() != message ||
        !is_awaited(*armed, machine)) {
      ++armed;
      continue;
    }
    const Cause cause{.trigger = trigger,
                      .node = machine,
                      .time = world_.now(),
                      .since = armed->since,
                      .nth = armed->seen,
                      .leader = trigger == Trigger::elected ? machine : working_leader(world_)};
    const PlanStep step = names_.on_nodes(std::move(armed->step));
    armed = armed_.erase(armed);
    if (is_fault(step.verb)) fire(step, cause);
  }
}

// Counts an event of the step's kind. If it is the awaited one, the node names follow its leader.
bool Triggers::is_awaited(Armed& armed, std::size_t machine) {
  const bool is_election = armed.step.trigger() == Trigger::elected;
  NodeNames names = names_;
  names.follow(armed.step.leader, is_election ? machine : working_leader(world_));
  const PlanStep step = names.on_nodes(armed.step);
  const auto of = step.node(Param::of);
  if (!is_election && (of ? *of : step.node()) != machine) return false;
  if (++armed.seen < step.get(Param::nth)) return false;
  names_ = std::move(names);
  return true;
}

void Triggers::fire(const PlanStep& step, const Cause& cause) {
  occurred_(step);
  const Duration after = step.duration(Param::after);
  if (strikes_within_event(step)) return inject_(step, cause);
  // The crash must wait for the end of the node's job, which must not reach the disk again.
  if (crashes_at_point(step, cause))
    world_.machine(cause.node)
        .crash_in_job(0, {.power = step.verb == Verb::power_loss && !world_.swarm().steady_power,
                          .loss = static_cast<Loss>(step.choice(Param::loses))});
  world_.queue().after(after, [this, step, cause, cancellations = cancellations_] {
    if (cancellations == cancellations_) inject_(step, cause);
  });
}

}  // namespace lockstep::sim
