#include "host/runtime/thread_lanes.h"

#include <utility>

#include "host/runtime/lane.h"

namespace lockstep::host {

ThreadLanes::ThreadLanes(Loop& loop, unsigned read_lanes, unsigned long_read_lanes,
                         unsigned overflow_read_lanes)
    : read_lanes_(read_lanes),
      long_read_lanes_(long_read_lanes),
      overflow_read_lanes_(overflow_read_lanes),
      completions_(std::make_shared<Completions>(loop)) {
  const auto add = [this](env::LaneKind kind, unsigned count, const Lane::Traits& traits) {
    while (count-- > 0) lanes_[kind].push_back(std::make_unique<Lane>(*completions_, traits));
  };
  add(env::LaneKind::log, 1, {.name = "log", .offers = true});
  add(env::LaneKind::apply, 1, {.name = "apply", .offers = true});
  add(env::LaneKind::execute, 1, {.name = "execute", .offers = true});
  add(env::LaneKind::image, 1, {.name = "image"});
  add(env::LaneKind::scrub, 1,
      {.name = "scrub", .has_low_cpu_priority = true, .has_low_disk_priority = true});
  add(env::LaneKind::read, read_lanes,
      {.name = "read", .offers = true, .serves_reads = true, .measures_disk_wait = true});
  add(env::LaneKind::read, overflow_read_lanes,
      {.name = "overflow-read", .serves_reads = true, .measures_disk_wait = true});
  add(env::LaneKind::long_read, long_read_lanes,
      {.name = "long-read", .has_low_cpu_priority = true, .serves_reads = true});
  add(env::LaneKind::compute, read_lanes, {.name = "compute"});
}

ThreadLanes::~ThreadLanes() {
  stop();
}

void ThreadLanes::run(env::LaneId id, env::Task work, env::Task done) {
  if (!stopped_) lane(id).add(std::move(work), std::move(done));
}

Duration ThreadLanes::disk_wait(env::LaneId id) const {
  return lane(id).disk_wait();
}

ThreadLanes::Counts ThreadLanes::counts(env::LaneId id) {
  const Lane& asked = lane(id);
  return {.here = asked.here(), .elsewhere = asked.elsewhere()};
}

void ThreadLanes::stop() {
  if (std::exchange(stopped_, true)) return;
  completions_->stop();
  for (const auto& [kind, lanes] : lanes_)
    for (const auto& each : lanes) each->ask_to_stop();
  for (const auto& [kind, lanes] : lanes_)
    for (const auto& each : lanes) each->join();
  completions_->drop();
}

}  // namespace lockstep::host
