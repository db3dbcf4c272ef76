// The graceful stops that the Nemesis asks for.
#include <algorithm>
#include <cstddef>

#include "sim/faults/nemesis.h"
#include "sim/faults/victims.h"
#include "sim/oracles/reap_oracle.h"

namespace lockstep::sim {

void Nemesis::stop_nodes() {
  const std::uint64_t variant = rng().below(8);
  if (variant < 3) return stop_node(leader_or_any());
  if (variant < 6) return stop_node(draw_machine());
  if (variant == 6) return restart_in_turn(0);
  for (std::size_t i = 0; i < world_.size(); ++i) stop_node(i);
}

void Nemesis::stop_node(std::size_t machine) {
  const Swarm& swarm = world_.swarm();
  PlanStep step = step_on(Verb::stop, machine);
  step.set(Param::leave, swarm.draws(Fault::change_member) && rng().chance(1, 3) &&
                             victim_of_change(world_, injector_, machine) == machine);
  // No other fault keeps a node away for long enough to be reaped.
  const Duration reaped_after = std::max(swarm.life.reap.voters, swarm.life.reap.read_replicas);
  const bool stays_away = reaped_after > Duration::zero() && rng().chance(1, 2);
  step.set(Param::restart,
           stays_away ? draw_up_to(reaped_after + 2 * kReapDelayMax) : draw_restart());
  injector_.inject(step);
  if (!rng().chance(1, 5)) return;
  // A second signal or a power failure interrupts the stop.
  later(draw_up_to(milliseconds(300)), [this, machine] {
    if (!active() || !world_.machine(machine).stopping()) return;
    const bool power = rng().chance(1, 2);
    const Crash how = draw_crash(power);
    crash(machine, how, draw_restart());
  });
}

// An impatient operator does not wait until the previous node is back.
void Nemesis::restart_in_turn(std::size_t machine) {
  if (machine == world_.size() || !active()) return;
  stop_node(machine);
  later(draw_up_to(2 * world_.swarm().restart_max + seconds(1)),
        [this, machine] { restart_in_turn(machine + 1); });
}

}  // namespace lockstep::sim
