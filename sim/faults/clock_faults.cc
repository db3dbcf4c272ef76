// The faults of a machine's clocks.
#include "sim/faults/nemesis.h"
#include "sim/faults/table.h"

namespace lockstep::sim {

FaultTable clock_faults() {
  FaultTable table;
  table.steps = {
      {Verb::clock_jump,
       {"clock_jump", Targets::one, {Param::by}},
       [](const Injection& in) { in.machine().jump_clock(in.step.duration(Param::by)); }},
      {Verb::clock_drift,
       {"clock_drift", Targets::one, {Param::ppm, Param::length}},
       [](const Injection& in) {
         in.machine().set_drift(in.step.get(Param::ppm));
         if (in.length() > Duration::zero())
           in.world.queue().after(in.length(), [&machine = in.machine()] { machine.set_drift(0); });
       }},
      {Verb::wall_clock_jump,
       {"wall_clock_jump", Targets::one, {Param::by}},
       [](const Injection& in) {
         in.machine().jump_wall(in.step.duration(Param::by) / milliseconds(1));
       }},
  };
  table.draws = {
      {Fault::clock_jump, "clock_jump", 4, Sign::bent_clock,
       [](Nemesis& n) { n.bend_clock(Fault::clock_jump, n.draw_machine()); }},
      {Fault::clock_drift, "clock_drift", 3, Sign::bent_clock,
       [](Nemesis& n) { n.bend_clock(Fault::clock_drift, n.draw_machine()); }},
      {Fault::wall_jump, "wall_clock_jump", 2, Sign::bent_clock,
       [](Nemesis& n) { n.bend_clock(Fault::wall_jump, n.draw_machine()); }},
  };
  return table;
}

}  // namespace lockstep::sim
