#include "sim/machine/lanes.h"

#include "base/check.h"
#include "sim/machine/cause_ledger.h"

namespace lockstep::sim {
namespace {

Duration draw_up_to(Rng& rng, Duration max) {
  return Duration(rng.below(static_cast<std::uint64_t>(max.count()) + 1));
}

}  // namespace

SimLanes::SimLanes(EventQueue& queue, Trace& trace, std::shared_ptr<Gate> gate, Rng rng,
                   Options options)
    : queue_(queue),
      trace_(trace),
      gate_(std::move(gate)),
      rng_(rng),
      options_(std::move(options)) {
  CHECK(options_.read_lanes > 0);
}

SimLanes::~SimLanes() {
  CHECK(!gate_->alive());
}

SimLanes::Lane& SimLanes::lane_of(env::LaneId id) {
  const bool is_long = id.kind == env::LaneKind::long_read;
  const bool is_pooled = id.kind == env::LaneKind::read || id.kind == env::LaneKind::compute;
  const unsigned pooled =
      options_.read_lanes + (id.kind == env::LaneKind::read ? options_.overflow_read_lanes : 0);
  CHECK(id.number < (is_long ? options_.long_read_lanes : is_pooled ? pooled : 1));
  const Key key(id.kind, id.number);
  const auto found = lanes_.find(key);
  if (found != lanes_.end()) return found->second;
  const auto number = (static_cast<std::uint64_t>(id.kind) << 32) + id.number;
  Lane& lane = lanes_.try_emplace(key, rng_.derive("lane", number)).first->second;
  lane.kind = id.kind;
  lane.pauses_per_1k = options_.pauses_per_1k;
  if (id.kind == env::LaneKind::read || is_long) lane.pauses_per_1k += options_.read_pauses_per_1k;
  if (options_.pauses_per_1k > 0 || id.kind == env::LaneKind::execute)
    lane.fiber = std::make_unique<Fiber>();
  return lane;
}

void SimLanes::run(env::LaneId id, env::Task work_task, env::Task done) {
  Lane& lane = lane_of(id);
  lane.jobs.push_back({std::move(work_task), std::move(done)});
  if (!lane.busy) start_next(lane);
}

std::size_t SimLanes::jobs() const {
  std::size_t count = 0;
  for (const auto& [key, lane] : lanes_) count += lane.jobs.size();
  return count;
}

void SimLanes::hold_applier(bool held) {
  applier_held_ = held;
  trace_.causes().set_active(CauseKind::stalled_worker, {options_.node}, held);
  if (Lane& lane = lane_of({env::LaneKind::apply, 0}); !lane.busy) start_next(lane);
}

void SimLanes::start_next(Lane& lane) {
  lane.busy = !lane.jobs.empty() && !(applier_held_ && lane.kind == env::LaneKind::apply);
  if (!lane.busy) return;
  const Duration delay = draw_up_to(lane.rng, options_.start_delay_max);
  const auto stall = stalled_.find(lane.kind);
  const bool waits = stall != stalled_.end() && stall->second > queue_.now();
  if (waits) trace_.count(Sign::stalled_job);
  gate_->at((waits ? stall->second : queue_.now()) + delay, Wake::job,
            [this, &lane] { work(lane); });
}

void SimLanes::work(Lane& lane) {
  CHECK(lane.busy && !lane.jobs.empty());
  lane.disk_wait = {};
  if (lane.fiber) return go_on(lane);
  lane.jobs.front().work();
  if (!options_.died()) worked(lane);
}

void SimLanes::go_on(Lane& lane) {
  running_ = &lane;
  if (lane.kind == env::LaneKind::execute) executing_ = this;
  if (lane.fiber->idle())
    lane.fiber->start(lane.jobs.front().work);
  else
    lane.fiber->resume();
  running_ = nullptr;
  executing_ = nullptr;
  if (options_.died()) return;
  if (lane.fiber->idle()) return worked(lane);
  const Duration wait = lane.fiber->wait() + options_.take_disk_time();
  lane.disk_wait += wait;
  note_wait(lane, wait);
  gate_->at(queue_.now() + wait, Wake::job, [this, &lane] { go_on(lane); });
}

void SimLanes::may_pause() {
  if (running_ == nullptr || ending_) return;
  Lane& lane = *running_;
  if (!lane.rng.chance(lane.pauses_per_1k, 1'000)) return;
  const Duration wait = draw_up_to(lane.rng, options_.pause_max);
  trace_.count(Sign::paused_job);
  CHECK(Fiber::pause(wait));
}

void SimLanes::pause_in_statement() {
  SimLanes* const self = executing_;
  if (self == nullptr) return;
  Duration wait{};
  if (!self->ending_) {
    self->trace_.count(Sign::paused_statement);
    wait = draw_up_to(self->running_->rng, self->options_.statement_pause_max);
  }
  CHECK(Fiber::pause(wait));
}

void SimLanes::end_jobs(const std::function<void()>& interrupt) {
  CHECK(!gate_->alive());
  ending_ = true;
  // One may wait for what another one has.
  constexpr int kRoundsMax = 1'000'000;
  constexpr int kRoundsUntilInterrupt = 1'000;
  bool any = true;
  for (int round = 0; any; ++round) {
    CHECK(round < kRoundsMax);
    if (round == kRoundsUntilInterrupt) interrupt();
    any = false;
    for (auto& [key, lane] : lanes_) {
      if (!lane.fiber || lane.fiber->idle()) continue;
      if (lane.kind == env::LaneKind::execute) executing_ = this;
      lane.fiber->resume();
      executing_ = nullptr;
      any = true;
    }
  }
}

void SimLanes::worked(Lane& lane) {
  lane.jobs.front().work = nullptr;  // What it owned is released on the lane, in no turn.
  const Duration computing = draw_up_to(lane.rng, options_.work_max);
  const Duration disk_time = options_.take_disk_time();
  lane.disk_wait += disk_time;
  const Duration took = computing + disk_time;
  note_wait(lane, took);
  gate_->at(queue_.now() + took, Wake::lane, [this, &lane] { finish(lane); });
}

void SimLanes::note_wait(const Lane& lane, Duration rest) {
  const CauseKind cause =
      lane.kind == env::LaneKind::execute ? CauseKind::slow_statement : CauseKind::slow_job;
  trace_.causes().note_delay(cause, {options_.node}, lane.disk_wait, rest);
  if (lane.kind == env::LaneKind::execute)
    trace_.causes().note_delay(CauseKind::slow_step, {options_.node}, lane.disk_wait, rest);
}

void SimLanes::finish(Lane& lane) {
  Job job = std::move(lane.jobs.front());
  lane.jobs.pop_front();
  start_next(lane);
  job.done();
}

}  // namespace lockstep::sim
