// The faults that end or delay a process.
#include "sim/faults/nemesis.h"
#include "sim/faults/table.h"

namespace lockstep::sim {

namespace {

Crash crash_of(const PlanStep& step) {
  return {.power = step.verb == Verb::power_loss || step.get(Param::power) != 0,
          .loss = static_cast<Loss>(step.choice(Param::loses))};
}

void inject_crash(const Injection& in) {
  in.world.crash(in.node(), crash_of(in.step), in.restart());
}

void inject_crash_in_io(const Injection& in) {
  Crash crash = crash_of(in.step);
  const auto operations = static_cast<std::uint64_t>(in.step.get(Param::operations));
  if (!precedes_opening(in.step, in.cause))
    return in.world.crash_in_job(in.node(), operations, crash, in.restart());
  // The process that is to crash has not started yet.
  crash.power = crash.power && !in.world.swarm().steady_power;
  in.machine().crash_in_job(operations, crash);
}

}  // namespace

FaultTable process_faults() {
  FaultTable table;
  table.steps = {
      {Verb::kill, {"kill", Targets::one, {Param::restart}}, inject_crash},
      {Verb::power_loss,
       {"power_loss", Targets::one, {Param::loses, Param::restart}},
       inject_crash},
      {Verb::crash_in_io,
       {"crash_in_io",
        Targets::one,
        {Param::operations, Param::power, Param::loses, Param::restart}},
       inject_crash_in_io},
      {Verb::pause,
       {"pause", Targets::one, {Param::length}},
       [](const Injection& in) { in.world.pause(in.node(), in.length()); }},
      {Verb::stop,
       {"stop", Targets::one, {Param::leave, Param::restart}},
       [](const Injection& in) {
         in.world.stop(in.node(), in.step.get(Param::leave) != 0, in.restart());
       }},
      {Verb::slow_start,
       {"slow_start", Targets::one, {Param::length, Param::restart}},
       [](const Injection& in) {
         in.world.open_slowly(in.node(), in.length());
         inject_crash(in);
       }},
      {Verb::stall,
       {"stall", Targets::one, {Param::worker, Param::length}},
       [](const Injection& in) {
         in.machine().stall(static_cast<env::LaneKind>(in.step.choice(Param::worker)), in.length());
       }},
  };
  table.draws = {
      {Fault::kill, "kill", 8, Sign::killed,
       [](Nemesis& n) { n.with_restart(Verb::kill, n.draw_machine()); }},
      {Fault::power_loss, "power_loss", 8, Sign::lost_write,
       [](Nemesis& n) {
         const std::size_t machine = n.draw_machine();
         const Crash how = n.draw_crash(true);
         n.crash(machine, how, n.draw_restart());
       }},
      {Fault::power_loss_all, "power_loss_all", 3, Sign::lost_write,
       [](Nemesis& n) {
         for (std::size_t i = 0; i < n.world().size(); ++i) {
           const Crash how = n.draw_crash(true);
           n.crash(i, how, n.draw_restart());
         }
       }},
      {Fault::die_in_job, "crash_in_io", 8, Sign::died_in_job,
       [](Nemesis& n) {
         const std::size_t machine = n.draw_machine();
         // Few operations: between the write and the sync of the next append, likely.
         const bool soon = n.rng().chance(1, 2);
         const std::uint64_t operations = n.rng().between(1, soon ? 3 : 25);
         const bool power = n.rng().chance(2, 3);
         const Crash how = n.draw_crash(power);
         n.crash_in_io(machine, operations, how, n.draw_restart());
       }},
      {Fault::restart_storm, "crash_loop", 4, Sign::killed,
       [](Nemesis& n) {
         const std::size_t machine = n.draw_machine();
         const bool follow_leader = n.rng().chance(2, 3);
         n.storm(machine, follow_leader, n.rng().between(3, 8));
       }},
      {Fault::pause, "pause", 5, Sign::held_step,
       [](Nemesis& n) { n.for_a_while(step_on(Verb::pause, n.draw_machine())); }},
      {Fault::pause_leader, "pause_leader", 8, Sign::held_step,
       [](Nemesis& n) { n.for_a_while(step_on(Verb::pause, n.leader_or_any())); }},
      {Fault::stalled_lane, "stall", 12, Sign::stalled_job,
       [](Nemesis& n) { n.stall(n.draw_machine()); }},
      {Fault::slow_opening, "slow_start", 4, Sign::opened_slowly,
       [](Nemesis& n) {
         PlanStep step = step_on(Verb::slow_start, n.draw_machine());
         step.set(Param::length, n.draw_length());
         n.inject(step.set(Param::restart, n.draw_restart()));
       }},
      {Fault::stop, "stop", 12, Sign::stopped, [](Nemesis& n) { n.stop_nodes(); }},
      {Fault::crash_after_vote, "crash_after_vote", 10, Sign::killed},
      {Fault::crash_after_ack, "crash_after_ack", 10, Sign::killed},
      {Fault::crash_in_append, "crash_in_append", 10, Sign::died_in_job},
      {Fault::crash_new_leader, "crash_new_leader", 6, Sign::killed},
      {Fault::crash_admitted, "crash_new_member", 1, Sign::killed},
      {Fault::pause_in_round, "pause_in_read", 1, Sign::held_step},
  };
  return table;
}

}  // namespace lockstep::sim
