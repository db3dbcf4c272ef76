// The faults of a Machine that change its timing: pauses, stalls, a slow disk and a skewed clock.
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "sim/machine/cause_ledger.h"
#include "sim/machine/machine.h"

namespace lockstep::sim {
namespace {

std::string_view worker_name(env::LaneKind lane) {
  constexpr std::array kNames = {"log",   "apply",   "background", "read",
                                 "scrub", "execute", "long read",  "compute"};
  return kNames.at(static_cast<std::size_t>(lane));
}

}  // namespace

void Machine::pause() {
  if (!alive()) return;
  trace_.emit(EventKind::fault, "pause", options_.number);
  trace_.causes().begin(CauseKind::pause, {options_.number});
  if (!paused_at_) paused_at_ = clock_.now();
  process_->gate->pause();
  inner_gate()->pause();
}

void Machine::resume() {
  if (!paused()) return;
  trace_.emit(EventKind::heal, "pause", options_.number);
  end_pause();
  const bool node_was_held = inner_gate()->resume(rng_);
  if (process_->gate->resume(rng_) || node_was_held) trace_.count(Sign::held_step);
}

void Machine::end_pause() {
  trace_.causes().end(CauseKind::pause, {options_.number});
  if (const auto since = std::exchange(paused_at_, std::nullopt))
    frozen_time_ += clock_.now() - *since;
}

void Machine::stall(env::LaneKind lane, Duration span) {
  if (!has_workers()) return;
  trace_.emit_fault_until(queue_.now() + span, "stall", options_.number,
                          {{"worker", worker_name(lane)}});
  trace_.causes().note(CauseKind::stalled_worker, {options_.number}, span);
  process_->runtime->sim_lanes->stall(lane, queue_.now() + span);
  if (lane != env::LaneKind::read) return;
  for (const env::LaneKind other : {env::LaneKind::long_read, env::LaneKind::compute})
    process_->runtime->sim_lanes->stall(other, queue_.now() + span);
}

void Machine::set_disk_speed(DiskSpeed speed) {
  if (speed.sync_max != disk_speed_.sync_max) {
    const bool usual = speed.sync_max == options_.disk_speed.sync_max;
    trace_.emit(usual ? EventKind::heal : EventKind::fault, "slow_disk", options_.number,
                {{"sync_max", speed.sync_max}});
  }
  disk_speed_ = speed;
}

void Machine::clock_changed() {
  if (!alive()) return;
  trace_.count(Sign::bent_clock);
  process_->turns->clock_changed();
  if (has_workers()) process_->runtime->sim_turns->clock_changed();
}

void Machine::set_drift(std::int64_t ppm) {
  trace_.emit(ppm == 0 ? EventKind::heal : EventKind::fault, "clock_drift", options_.number,
              {{"ppm", ppm}});
  trace_.causes().set_active(CauseKind::clock_skew, {options_.number}, ppm != 0);
  clock_.set_drift(ppm);
  clock_changed();
}

void Machine::jump_clock(Duration by) {
  trace_.emit(EventKind::fault, "clock_jump", options_.number, {{"by", by}});
  trace_.causes().note(CauseKind::clock_skew, {options_.number});
  clock_.jump(by);
  if (!paused_at_) frozen_time_ += by;
  clock_changed();
}

void Machine::jump_wall(std::int64_t by_ms) {
  trace_.emit(EventKind::fault, "wall_clock_jump", options_.number, {{"by_ms", by_ms}});
  // A leader whose clock is set back steps down.
  if (by_ms < 0) trace_.causes().note(CauseKind::clock_skew, {options_.number});
  clock_.jump_wall(by_ms);
  if (alive()) trace_.count(Sign::bent_clock);
}

}  // namespace lockstep::sim
