#include "sim/soak/faults.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "sim/soak/timers.h"

namespace lockstep::sim {

std::function<void()> AgedFaults::draw_short_fault() {
  if (!cluster_.profile.has_faults || !rng_.chance(1, 5)) return nullptr;
  return [this] { strike(); };
}

void AgedFaults::strike() {
  World& world = cluster_.world;
  ++count_;
  const std::size_t machine = rng_.chance(1, 2) ? cluster_.leader() : cluster_.draw_machine(rng_);
  if (machine == cluster_.leader() || cluster_.absent) term_.reset();
  const Crash power_loss{.power = true, .loss = static_cast<Loss>(rng_.below(5))};
  switch (rng_.below(world.size() == 1 ? 2 : 5)) {
    case 0:
      return restart(machine, {});
    case 1:
      return restart(machine, power_loss);
    case 2:
      return isolate(machine);
    case 3:
      term_.reset();
      world.trace().emit(EventKind::admin, "transfer_leadership", cluster_.leader());
      return world.transfer_leadership(cluster_.leader());
    default:
      term_.reset();
      for (std::size_t i = 0; i < world.size(); ++i)
        if (i != cluster_.absent) restart(i, power_loss);
  }
}

void AgedFaults::restart(std::size_t machine, Crash how) {
  World& world = cluster_.world;
  const Duration downtime = milliseconds(rng_.between(100, 5'000));
  if (world.size() > 1) return world.crash(machine, how, downtime);
  longest_uptime_ = std::max(longest_uptime_, world.now() - cluster_.opened_at(machine));
  world.crash(machine, how, std::nullopt);
  world.run_for(downtime);
  check_probation(cluster_, longest_uptime_);
}

void AgedFaults::isolate(std::size_t machine) {
  World& world = cluster_.world;
  world.network().split(std::uint64_t{1} << machine);
  world.run_for(milliseconds(rng_.between(500, 10'000)));
  world.network().heal(false);
}

void AgedFaults::draw_outage() {
  if (!cluster_.profile.has_faults || !rng_.chance(1, 5)) return;
  const auto outage = static_cast<Outage>(rng_.below(outage_count));
  if (ends_[outage] || (outage == node_down && cluster_.world.size() == 1) ||
      (outage == webhook_down && !cluster_.profile.has_webhook))
    return;
  constexpr std::array<std::uint64_t, outage_count> kHoursMax = {96, 30, 72, 48};
  ends_[outage] = cluster_.now() + std::chrono::hours(rng_.between(2, kHoursMax[outage]));
  ++count_;
  set_outage(outage, true);
}

void AgedFaults::set_outage(Outage outage, bool is_on) {
  World& world = cluster_.world;
  const EventKind kind = is_on ? EventKind::fault : EventKind::heal;
  if (outage == store_down) {
    cluster_.set_store_down(is_on);
  } else if (outage == reader_away) {
    world.trace().emit(kind, "feed_reader_away", Trace::kCluster);
    feed_.is_reader_away = is_on;
  } else if (outage == webhook_down) {
    world.trace().emit(kind, "webhook_outage", Trace::kCluster);
    feed_.is_webhook_down = is_on;
  } else if (is_on) {
    cluster_.absent = cluster_.draw_machine(rng_);
    if (cluster_.absent == cluster_.leader()) term_.reset();
    world.crash(*cluster_.absent, {}, std::nullopt);
    cluster_.settle();
  } else {
    world.start_machine(*std::exchange(cluster_.absent, std::nullopt));
  }
}

TimePoint AgedFaults::next_recovery() const {
  TimePoint next = kNever;
  for (const auto& end : ends_) next = std::min(next, end.value_or(kNever));
  return next;
}

bool AgedFaults::recover(TimePoint time) {
  bool has_recovered = false;
  for (const Outage outage : {node_down, store_down, reader_away, webhook_down}) {
    if (!ends_[outage] || *ends_[outage] > time) continue;
    ends_[outage].reset();
    set_outage(outage, false);
    has_recovered = true;
  }
  return has_recovered;
}

void AgedFaults::check_leader() {
  const Machine& leader = cluster_.world.machine(cluster_.leader());
  const Term term = leader.running() ? leader.node().core().term() : Term{};
  if (term_)
    cluster_.expect("election without a cause", cluster_.world.leader() && term == *term_,
                    "the leader of term {} was replaced, although no fault struck it or its quorum",
                    term_->value);
  term_ = term;
}

}  // namespace lockstep::sim
