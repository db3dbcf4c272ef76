#include "sim/features/archive/late_appends.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

// No fault holds or repeats a message for longer.
constexpr Duration kAppendAgeMax = seconds(60);

}  // namespace

LateAppends::LateAppends(World& world)
    : world_(world), assumed_age_max_(3 * world.swarm().node.raft.election_timeout) {
  world.on_sent.listen([this](const Machine&, const wire::Frame& frame, Promise) {
    const auto* const message = std::get_if<raft::Message>(&frame.body);
    if (message == nullptr) return;
    if (const auto* const append = std::get_if<raft::Append>(&message->body)) sent(append->commit);
  });
  SimNetwork& network = world.network();
  network.on_deliver([this, deliver = network.on_deliver(nullptr)](std::size_t from, std::size_t to,
                                                                   std::string frame,
                                                                   std::uint64_t number) {
    delivered(to, number);
    deliver(from, to, std::move(frame), number);
  });
}

void LateAppends::sent(LogIndex commit) {
  const TimePoint now = world_.now();
  while (!sent_.empty() && now - sent_.front().time > kAppendAgeMax) sent_.pop_front();
  sent_.push_back({world_.network().frames_sent(), commit, now});
}

void LateAppends::delivered(std::size_t to, std::uint64_t number) {
  const auto append = std::ranges::lower_bound(sent_, number, {}, &Sent::number);
  if (append == sent_.end() || append->number != number ||
      world_.now() - append->time <= assumed_age_max_ || to >= world_.size())
    return;
  const Machine& machine = world_.machine(to);
  if (!machine.running()) return;
  beliefs_.push_back(
      {.machine = to,
       .commit = std::max(append->commit, machine.node().core().commit()),
       .earliest = {machine.clock().wall().unix_ms - (assumed_age_max_ / milliseconds(1))}});
}

bool LateAppends::explain(LogIndex index, WallTime earliest,
                          std::optional<std::size_t> machine) const {
  return std::ranges::any_of(beliefs_, [&](const Belief& belief) {
    return machine.value_or(belief.machine) == belief.machine && belief.commit < index &&
           earliest <= belief.earliest;
  });
}

}  // namespace lockstep::sim
