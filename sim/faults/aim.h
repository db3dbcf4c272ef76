// An Aim is a fault that waits for a moment instead of a time. These functions draw the aims of a
// seed and their steps, using only faults that the seed's swarm allows. AimedFaults injects them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/machine/signs.h"
#include "sim/plan/plan.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

enum class AimTarget : std::uint8_t {
  node,  // The node in which the moment occurs.
  peer,  // The other node that takes part in the moment, or else any other node.
  leader,
};

struct Aim {
  Trigger moment = Trigger::none;
  std::string_view message = {};  // With Trigger::message: one of message_types().
  Fault fault = Fault::kill;
  AimTarget target = AimTarget::node;
  Duration delay_max{};                // From the moment to the fault.
  Duration length_max{};               // Of a fault that lasts. Zero: a few election timeouts.
  std::optional<std::size_t> of = {};  // If set, only the moments of this node count.
};

// The first of two faults, as far as it determines the recovery that the second is aimed at.
struct FirstFault {
  Aim aim;
  std::size_t victim = 0;
  bool hit_leader = false;
};

// Empty if the swarm allows no fault that can be aimed.
std::vector<Aim> draw_aims(Rng& rng, const Swarm& swarm);
// An aim at the recovery from `first`: the restart, election, repair, catch-up or retry.
Aim draw_follow_up(Rng& rng, const Swarm& swarm, const FirstFault& first);
// The step that carries out the aim's fault on `victim`, with its delay in Param::after. `node` is
// the node of the moment, and `peer` its peer.
PlanStep draw_aimed_step(Rng& rng, const Swarm& swarm, const Aim& aim, std::size_t victim,
                         std::size_t node, std::size_t peer);

// The faults that lead to the aim's moment, if the swarm's own schedule injects them too rarely.
std::vector<Fault> provoking_faults(const Aim& aim, const Swarm& swarm);
// The coverage probe of a moment that draw_aims() or draw_follow_up() can return.
Sign probe_of(Trigger moment);
// Whether the moment comes so often that an aim at it must wait for a random time first.
bool is_frequent(const Aim& aim);

}  // namespace lockstep::sim
