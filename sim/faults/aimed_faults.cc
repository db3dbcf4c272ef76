#include "sim/faults/aimed_faults.h"

#include <algorithm>
#include <utility>

#include "sim/faults/triggers.h"
#include "sim/faults/victims.h"

namespace lockstep::sim {
namespace {

constexpr unsigned kShotsPerAim = 2;
// A follow-up is dropped if the recovery has not begun within this time.
constexpr Duration kFollowUpWait = seconds(5);

}  // namespace

AimedFaults::AimedFaults(World& world, FaultInjector& injector, std::function<void(Fault)> on_fault,
                         PlanRecorder* recorder)
    : world_(world),
      injector_(injector),
      on_fault_(std::move(on_fault)),
      recorder_(recorder),
      rng_(world.rng().derive("aimed faults")),
      moments_(world, [this](Trigger trigger, std::size_t node, std::optional<std::size_t> peer) {
        report(trigger, node, peer);
      }) {
  injector_.messages().watch([this](std::size_t from, std::size_t to, std::string_view type) {
    if (from < world_.size() && to < world_.size()) report(Trigger::message, from, to, type);
  });
  watch_messages();
}

void AimedFaults::start(const std::vector<Aim>& aims, TimePoint until) {
  until_ = until;
  faults_left_ = world_.swarm().aimed_faults_max;
  armed_.clear();
  const Duration span = until - world_.now();
  for (const Aim& aim : aims) {
    const TimePoint from = is_frequent(aim) ? draw_time_within(span * 2 / 3) : world_.now();
    arm({.aim = aim, .from = from, .until = until, .shots = kShotsPerAim});
  }
}

void AimedFaults::stop() {
  until_ = world_.now();
  injector_.messages().end_all();
}

TimePoint AimedFaults::draw_time_within(Duration span) {
  return world_.now() + Duration(rng_.below(static_cast<std::uint64_t>(span.count()) + 1));
}

std::size_t AimedFaults::draw_other(std::size_t node) {
  if (world_.size() == 1) return node;
  return (node + 1 + rng_.below(world_.size() - 1)) % world_.size();
}

void AimedFaults::arm(Armed armed) {
  if (armed.aim.moment == Trigger::message && armed.from < armed.until)
    for (const TimePoint time : {armed.from, armed.until})
      world_.queue().at(time, [this] { watch_messages(); });
  armed_.push_back(armed);
}

// Decoding every message is expensive, so it is done only for an aim or a recording.
void AimedFaults::watch_messages() {
  const auto awaits_message = [now = world_.now()](const Armed& each) {
    return each.aim.moment == Trigger::message && each.from <= now && now < each.until;
  };
  injector_.messages().set_watching(recorder_ != nullptr ||
                                    std::ranges::any_of(armed_, awaits_message));
}

void AimedFaults::report(Trigger trigger, std::size_t node, std::optional<std::size_t> peer,
                         std::string_view message) {
  on_moment(recorder_ != nullptr ? recorder_->saw(trigger, node, message)
                                 : Cause{.trigger = trigger, .node = node},
            peer, message);
}

void AimedFaults::on_moment(const Cause& cause, std::optional<std::size_t> peer,
                            std::string_view message) {
  if (!active()) return;
  const TimePoint now = world_.now();
  // An aim at messages begins after `from`, when the event that turns the watch on has run.
  const auto found = std::ranges::find_if(armed_, [&](const Armed& each) {
    const bool has_begun = each.from < now || (each.from == now && message.empty());
    return each.aim.moment == cause.trigger && each.aim.message == message && has_begun &&
           now < each.until && each.aim.of.value_or(cause.node) == cause.node;
  });
  if (found == armed_.end()) return;
  Armed armed = *found;
  armed_.erase(found);
  // The last faults are kept for the aims whose moments have not come yet.
  const auto waiting = std::ranges::count(armed_, kShotsPerAim, &Armed::shots);
  const bool repeats = !armed.is_follow_up && armed.shots < kShotsPerAim;
  if (repeats && std::cmp_less_equal(faults_left_, waiting)) return watch_messages();
  fire(armed, cause, peer);
  if (--armed.shots > 0) {
    armed.from = draw_time_within((armed.until - now) / (is_frequent(armed.aim) ? 2 : 8));
    arm(armed);
  }
  watch_messages();
}

void AimedFaults::fire(const Armed& armed, const Cause& cause, std::optional<std::size_t> peer) {
  const std::size_t other = peer ? *peer : draw_other(cause.node);
  std::size_t victim = armed.aim.target == AimTarget::peer ? other : cause.node;
  if (armed.aim.target == AimTarget::leader) victim = world_.leader().value_or(cause.node);
  const PlanStep step = draw_aimed_step(rng_, world_.swarm(), armed.aim, victim, cause.node, other);
  if (strikes_within_event(step)) return inject(armed, step, cause, victim);
  world_.queue().after(step.duration(Param::after),
                       [this, armed, step, cause, victim] { inject(armed, step, cause, victim); });
}

void AimedFaults::inject(const Armed& armed, PlanStep step, const Cause& cause,
                         std::size_t victim) {
  if (!active() || injector_.obstacle(step, cause)) return;
  const Swarm& swarm = world_.swarm();
  if (armed.aim.fault == Fault::change_member) {
    const auto member = victim_of_change(world_, injector_, victim);
    if (!member) return;
    victim = *member;
    step.nodes = std::uint64_t{1} << victim;
    world_.queue().at(draw_time_within(swarm.fault_length_max),
                      [this, victim] { injector_.inject(step_on(Verb::restore_member, victim)); });
  }
  const bool hits_all = armed.aim.fault == Fault::power_loss_all;
  const FirstFault first{armed.aim, victim, hits_all || world_.leader() == victim};
  count(armed, cause);
  injector_.inject(step, cause);
  for (std::size_t i = 0; hits_all && i < world_.size(); ++i) {
    step.nodes = std::uint64_t{1} << i;
    if (i != victim) injector_.inject(step, cause);
  }
  if (armed.is_follow_up || !rng_.chance(2, 3)) return;
  // It goes before the seed's own aim at the same moment.
  armed_.push_front({.aim = draw_follow_up(rng_, swarm, first),
                     .from = world_.now(),
                     .until = world_.now() + kFollowUpWait,
                     .is_follow_up = true});
}

void AimedFaults::count(const Armed& armed, const Cause& cause) {
  --faults_left_;
  Trace& trace = world_.trace();
  const Aim& aim = armed.aim;
  if (trace.enabled()) {
    const std::string_view moment =
        aim.moment == Trigger::message
            ? aim.message
            : param_info(Param::on).choices.at(static_cast<std::size_t>(aim.moment) - 1);
    trace.emit(EventKind::nemesis, "inject", Trace::kCluster,
               {{"name", fault_name(aim.fault)},
                {aim.moment == Trigger::message ? "message" : "on", moment},
                {"of", trace.node_name(cause.node)}});
  }
  on_fault_(aim.fault);
  // These probes count runs.
  const auto probe = [this, &trace](Sign sign) {
    if (world_.seen(sign) == 0) trace.count(sign);
  };
  probe(probe_of(aim.moment));
  if (armed.is_follow_up) probe(Sign::aimed_at_recovery);
}

}  // namespace lockstep::sim
