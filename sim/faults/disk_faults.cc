// The faults of a disk.
#include <algorithm>
#include <array>
#include "sim/faults/nemesis.h"
#include "sim/faults/table.h"

namespace lockstep::sim {

namespace {

unsigned failures_of(const PlanStep& step) {
  return static_cast<unsigned>(std::max<std::int64_t>(step.get(Param::count), 1));
}

void inject_slow_disk(const Injection& in) {
  in.machine().set_disk_speed({.sync_min = milliseconds(1),
                               .sync_max = milliseconds(100),
                               .operation_max = microseconds(100)});
  in.world.queue().after(in.length(), [&world = in.world, node = in.node()] {
    world.machine(node).set_disk_speed(world.swarm().disk_speed);
  });
}

void inject_full_disk(const Injection& in) {
  in.world.set_full(in.node(), true);
  in.world.queue().after(in.length(),
                         [&world = in.world, node = in.node()] { world.set_full(node, false); });
}

void inject_directory_error(const Injection& in) {
  constexpr std::array kCalls = {Refusal::rename, Refusal::sync_dir, Refusal::list};
  in.world.fail_folder(in.node(), kCalls.at(in.step.choice(Param::call)));
}

void inject_corruption(const Injection& in) {
  Rng rng = corruption_rng(static_cast<std::uint64_t>(in.step.get(Param::seed)),
                           static_cast<std::uint64_t>(in.step.get(Param::skip)));
  in.world.rot(in.node(), rng);
}

}  // namespace

FaultTable disk_faults() {
  FaultTable table;
  table.steps = {
      {Verb::slow_disk, {"slow_disk", Targets::one, {Param::length}}, inject_slow_disk},
      {Verb::hang_disk,
       {"hang_disk", Targets::one, {Param::length}},
       [](const Injection& in) { in.world.hang_disk(in.node(), in.length()); }},
      {Verb::disk_full, {"disk_full", Targets::one, {Param::length}}, inject_full_disk},
      {Verb::fail_syncs,
       {"fail_syncs", Targets::one, {Param::count}},
       [](const Injection& in) { in.world.fail_syncs(in.node(), failures_of(in.step)); }},
      {Verb::fail_writes,
       {"fail_writes", Targets::one, {Param::count}},
       [](const Injection& in) { in.world.fail_writes(in.node(), failures_of(in.step)); }},
      {Verb::fail_directory,
       {"fail_directory", Targets::one, {Param::call}},
       inject_directory_error},
      {Verb::corrupt, {"corrupt", Targets::one, {Param::seed, Param::skip}}, inject_corruption},
      {Verb::lose_disk,
       {"lose_disk", Targets::one, {Param::restart}},
       [](const Injection& in) { in.world.lose_disk(in.node(), in.restart(), true); }},
      {Verb::save_disk,
       {"save_disk", Targets::one, {}},
       [](const Injection& in) { in.world.keep_disk(in.node()); }},
      {Verb::restore_disk,
       {"restore_disk", Targets::one, {Param::restart}},
       [](const Injection& in) { in.world.roll_back_disk(in.node(), in.restart()); }},
  };
  table.draws = {
      {Fault::slow_disk, "slow_disk", 4, Sign::slow_sync,
       [](Nemesis& n) { n.for_a_while(step_on(Verb::slow_disk, n.draw_machine())); }},
      {Fault::hung_disk, "hang_disk", 2, Sign::hung,
       [](Nemesis& n) {
         PlanStep step = step_on(Verb::hang_disk, n.draw_machine());
         n.inject(step.set(Param::length, 3 * n.draw_length()));
       }},
      {Fault::full_disk, "disk_full", 4, Sign::no_room,
       [](Nemesis& n) {
         // Several at once may be full: the cluster then takes no writes until there is room.
         n.for_a_while(step_on(Verb::disk_full, n.draw_machine()));
       }},
      {Fault::failed_sync, "fail_syncs", 4, Sign::failed_sync,
       [](Nemesis& n) { n.fail_sync(n.draw_machine()); }},
      {Fault::failed_write, "fail_writes", 2, Sign::failed_write,
       [](Nemesis& n) {
         PlanStep step = step_on(Verb::fail_writes, n.draw_machine());
         n.inject(step.set(Param::count, static_cast<int>(n.rng().between(1, 2))));
       }},
      {Fault::bit_rot, "corrupt", 10, Sign::repair, [](Nemesis& n) { n.rot(n.draw_machine()); }},
      {Fault::lost_disk, "lose_disk", 6, Sign::let_in_again,
       [](Nemesis& n) { n.lose_disk(n.draw_machine()); }},
      {Fault::roll_back, "restore_disk", 4, Sign::went_back,
       [](Nemesis& n) { n.roll_back(n.draw_machine()); }},
      {Fault::lost_founder, "lose_disk_in_bootstrap", 1, Sign::let_in_again},
  };
  return table;
}

}  // namespace lockstep::sim
