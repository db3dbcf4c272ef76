#include "sim/soak/idle_skipper.h"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <variant>

#include "wire/frames.h"

namespace lockstep::sim {

void IdleSkipper::pass(Duration span) {
  const TimePoint end = world_.now() + span;
  const Duration rest = 2 * world_.swarm().node.raft.heartbeat_interval;
  while (world_.now() + 2 * rest < end && !world_.violations().any()) {
    if (!await_heartbeat(rest)) continue;
    const Duration round_trip = 2 * world_.swarm().network.delay_max;
    world_.queue().skip(std::min(stride_, end - rest - world_.now()), round_trip + microseconds(1));
    // The overdue heartbeat comes first, and must not start the next stride before the other
    // timers.
    world_.run_for(round_trip + microseconds(2));
    stride_ = std::min(2 * stride_, kStrideMax);
  }
  world_.run_for(end - std::min(end, world_.now()));
}

bool IdleSkipper::is_idle() const {
  const auto leader = world_.leader();
  if (!leader) return false;
  const raft::Core& core = world_.machine(*leader).node().core();
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (machine.waits_for_disk()) return false;
    if (machine.running() && machine.node().applied() != core.last_index()) return false;
  }
  // A write that is still executing has no log entry yet.
  if (has_work_() || !world_.machine(*leader).node().writes().empty()) return false;
  // The scrubber pauses between its reads.
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).running() && world_.machine(i).node().status().scrub.bytes_read > 0)
      return false;
  return true;
}

// Returns true after a step in which the leader of an idle cluster sent to all its followers.
bool IdleSkipper::await_heartbeat(Duration bound) {
  if (world_.size() == 1) {
    world_.run_for(bound / 2);
    return is_idle();
  }
  std::size_t appends = 0;
  const Subscription watching = world_.on_frame.subscribe([&appends](std::string_view bytes) {
    const auto frame = wire::decode_frame(bytes);
    const auto* message = frame ? std::get_if<raft::Message>(&frame->body) : nullptr;
    if (message != nullptr && std::holds_alternative<raft::Append>(message->body)) ++appends;
  });
  const bool is_ready = world_.run_until(
      [&] { return std::exchange(appends, 0) >= world_.size() - 1 && is_idle(); }, bound);
  return is_ready;
}

}  // namespace lockstep::sim
