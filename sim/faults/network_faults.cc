// The faults of links, messages and addresses.
#include "sim/faults/nemesis.h"
#include "sim/faults/table.h"

namespace lockstep::sim {

namespace {

void inject_one_way_cut(const Injection& in) {
  const bool inbound = in.step.verb == Verb::block_inbound;
  for (std::size_t i = 0; i < in.world.size(); ++i)
    if (i != in.node())
      in.world.network().set_cut(inbound ? i : in.node(), inbound ? in.node() : i, true,
                                 verb_info(in.step.verb).name);
  in.injector.heal_links_after(in.length());
}

void inject_message_fault(const Injection& in) {
  in.injector.messages().inject(in.step);
}

}  // namespace

FaultTable network_faults() {
  FaultTable table;
  table.steps = {
      {Verb::partition,
       {"partition", Targets::set, {Param::length}},
       [](const Injection& in) {
         in.world.network().split(in.step.nodes);
         in.injector.heal_links_after(in.length());
       }},
      {Verb::block_inbound, {"block_inbound", Targets::one, {Param::length}}, inject_one_way_cut},
      {Verb::block_outbound, {"block_outbound", Targets::one, {Param::length}}, inject_one_way_cut},
      {Verb::clog,
       {"clog", Targets::one, {Param::to, Param::length}},
       [](const Injection& in) {
         in.world.network().clog(in.node(), *in.step.node(Param::to), in.world.now() + in.length());
       }},
      {Verb::drop_messages,
       {"drop_messages", Targets::one, {Param::one_in, Param::length}},
       inject_message_fault},
      {Verb::duplicate_messages,
       {"duplicate_messages", Targets::one, {Param::one_in, Param::length}},
       inject_message_fault},
      {Verb::hold_messages, {"hold_messages", Targets::one, {Param::length}}, inject_message_fault},
      {Verb::foreign_messages,
       {"foreign_messages", Targets::none, {Param::length}},
       [](const Injection& in) { in.world.let_strangers_talk(in.world.now() + in.length()); }},
      {Verb::change_address,
       {"change_address", Targets::one, {Param::restart}},
       [](const Injection& in) { in.world.move_machine(in.node(), in.restart()); }},
      {Verb::swap_address,
       {"swap_address", Targets::one, {Param::restart}},
       [](const Injection& in) { in.world.trade_address(in.node(), in.restart()); }},
  };
  table.draws = {
      {Fault::isolate_leader, "partition_leader", 12, Sign::cut_frame,
       [](Nemesis& n) { n.isolate_leader(); }},
      {Fault::isolate_one, "partition", 5, Sign::cut_frame,
       [](Nemesis& n) { n.isolate(n.draw_machine()); }},
      {Fault::split, "partition_random", 6, Sign::cut_frame,
       [](Nemesis& n) {
         n.for_a_while({.verb = Verb::partition,
                        .nodes = n.rng().below(std::uint64_t{1} << n.world().size())});
       }},
      {Fault::one_way, "block_inbound/block_outbound", 6, Sign::cut_frame,
       [](Nemesis& n) {
         const std::size_t machine = n.rng().chance(1, 2) ? n.leader_or_any() : n.draw_machine();
         const bool deaf = n.rng().chance(1, 2);
         n.for_a_while(step_on(deaf ? Verb::block_inbound : Verb::block_outbound, machine));
       }},
      {Fault::clog, "clog", 6, Sign::clogged_frame,
       [](Nemesis& n) {
         PlanStep step = step_on(Verb::clog, n.draw_machine());
         n.for_a_while(step.set_index(Param::to, n.draw_machine()));
       }},
      {Fault::strangers, "foreign_messages", 3, Sign::foreign_frame,
       [](Nemesis& n) { n.for_a_while({.verb = Verb::foreign_messages}); }},
      {Fault::move, "change_address", 4, Sign::moved,
       [](Nemesis& n) { n.with_restart(Verb::change_address, n.draw_machine()); }},
      {Fault::move_all, "change_address_all", 1, Sign::moved,
       [](Nemesis& n) {
         for (std::size_t i = 0; i < n.world().size(); ++i) n.with_restart(Verb::change_address, i);
       }},
      {Fault::trade_address, "swap_address", 2, Sign::crossed_frame,
       [](Nemesis& n) { n.with_restart(Verb::swap_address, n.draw_machine()); }},
  };
  return table;
}

}  // namespace lockstep::sim
