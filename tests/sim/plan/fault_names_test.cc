#include "sim/plan/fault_names.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

#include <set>
#include "sim/plan/plan.h"
#include "sim/report/trace_output.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {
namespace THIS_FILE {

TEST(FaultNames, every_fault_of_seeds_and_plans_has_a_name_of_its_own) {
  std::set<std::string_view> drawn;
  for (std::size_t i = 0; i < kFaults; ++i) drawn.insert(fault_name(static_cast<Fault>(i)));
  EXPECT_EQ(drawn.size(), kFaults);
  std::set<std::string_view> steps;
  for (std::size_t i = 0; i < static_cast<std::size_t>(Verb::count_); ++i) {
    const std::string_view name = verb_info(static_cast<Verb>(i)).name;
    EXPECT_TRUE(steps.insert(name).second) << name;
    EXPECT_EQ(current_fault_name(name), name);
  }
}

TEST(FaultNames, every_spelling_means_one_fault) {
  for (const FaultNames& each : all_fault_names()) {
    const std::string with_hyphens = hyphenated(each.name);
    for (const std::string_view name :
         {each.name, each.chaos, each.alias, each.scenario, std::string_view(with_hyphens)})
      EXPECT_EQ(current_fault_name(name), name.empty() ? name : each.name);
  }
}

TEST(FaultNames, a_plan_may_use_an_earlier_name) {
  for (const std::string name : {"block_inbound", "partition-inbound", "deaf"})
    EXPECT_EQ(step_text(parse_plan("lockstep-plan 1\n1 " + name + " n1").value().steps.at(0)),
              "1.000 block_inbound n1");
}

TEST(FaultNames, a_json_trace_keeps_its_values_and_adds_the_name) {
  EXPECT_EQ(event_json({0, {}, EventKind::fault, "lose_disk", "", {}}),
            R"({"step":0,"time_us":0,"kind":"fault","type":"disk_lost","fault":"lose_disk"})");
  EXPECT_TRUE(event_json({0, {}, EventKind::nemesis, "inject", "", {{"name", "power_loss"}}})
                  .ends_with(R"("name":"power loss","fault":"power_loss"})"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
