#include "sim/run/scenario/story_mail.h"

#include <algorithm>

#include "sim/machine/trace_raft.h"
#include "sim/world/world.h"

namespace lockstep::sim {

StoryMail::StoryMail(World& world)
    : world_(world), rng_(world.rng().derive("story mail")), shares_(world.size()) {
  // The world's own delivery only adds what judges need that a story does not hear.
  world.network().on_deliver([this](std::size_t from, std::size_t to, std::string frame,
                                    std::uint64_t) { carry(from, to, std::move(frame)); });
}

void StoryMail::begin(const StoryStep& step, std::size_t sender) {
  if (step.one_in > 0) {
    (step.deed == Deed::drop ? shares_[sender].dropped : shares_[sender].repeated) = step.one_in;
    return;
  }
  pick_ = {.type = step.message, .nth = step.nth};
  picked_from_ = sender;
  picked_for_ = step.deed;
}

void StoryMail::release() {
  pick_.nth = 0;
  std::ranges::fill(shares_, Shares());
  for (auto& [to, frame] : std::exchange(held_, {})) world_.machine(to).receive(std::move(frame));
}

Deed StoryMail::fate_of(std::size_t from, const std::string& frame) {
  if (from == picked_from_ && pick_.take(frame)) return picked_for_;
  const auto hits = [this](std::uint64_t one_in) { return one_in > 0 && rng_.chance(1, one_in); };
  if (hits(shares_[from].dropped)) return Deed::drop;
  return hits(shares_[from].repeated) ? Deed::repeat : Deed::pass;
}

void StoryMail::carry(std::size_t from, std::size_t to, std::string frame) {
  const Deed fate = fate_of(from, frame);
  if (fate == Deed::drop && world_.trace().enabled())
    trace_drop(world_.trace(), to, {frame}, "scenario");
  if (fate == Deed::drop) return world_.trace().count(Sign::lost_frame);
  if (fate == Deed::hold) {
    held_.emplace_back(to, std::move(frame));
    return world_.trace().count(Sign::clogged_frame);
  }
  Machine& machine = world_.machine(to);
  if (fate == Deed::repeat) {
    world_.trace().count(Sign::doubled_frame);
    // As late as the proxy's.
    world_.queue().after(microseconds(rng_.between(0, 60'000)),
                         [&machine, frame] { machine.receive(frame); });
  }
  machine.receive(std::move(frame));
}

}  // namespace lockstep::sim
