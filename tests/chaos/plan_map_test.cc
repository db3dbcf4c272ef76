#include "chaos/plan/plan_map.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

#include "chaos/shim/bend.h"
#include "sim/plan/scenario.h"

namespace lockstep::chaos {
namespace THIS_FILE {

sim::Plan plan_of(const std::string& lines) {
  auto plan = sim::parse_plan("lockstep-plan 1\n" + lines);
  EXPECT_TRUE(plan) << plan.error().text;
  return plan.value_or(sim::Plan{});
}

TEST(PlanMap, says_of_each_fault_whether_it_is_exact_approximate_or_omitted) {
  const std::string text = describe_mapping(
      plan_of("0 kill n2\n1 ready\n1 write n1\n2 kill n1\n3 partition n1 for=1s\n4 demote n2\n"),
      {.nodes = 3});
  for (const char* part :
       {"line 2, 0.000 kill n2: approximate: it strikes after the bootstrap",
        "line 5, 2.000 kill n1: exact\n", "for=1s: approximate: TCP", "demote n2: NOT REPLAYED: "})
    EXPECT_TRUE(text.contains(part)) << part << " is not in\n" << text;
  EXPECT_FALSE(text.contains("write n1"));
}

TEST(PlanMap, omits_what_the_nodes_cannot_do_and_falls_back_from_an_event_to_its_time) {
  const sim::Plan plan = plan_of("0 ready\n1 power_loss n1\n2 kill n1 on=log_write\n");
  const auto able = map_faults(plan, {3, std::set<std::string>{"process", "disk", "clock"}});
  EXPECT_EQ(able.at(0).omitted, "");
  EXPECT_EQ(able.at(1).trigger.name, "log-written");
  const auto plain = map_faults(plan, {3, std::set<std::string>{"process"}});
  EXPECT_TRUE(plain.at(0).omitted.contains("a disk for each node"));
  EXPECT_EQ(plain.at(1).trigger.kind, RealTrigger::Kind::none);
  EXPECT_EQ(plain.at(1).differs, "it does not wait for its event");
}

TEST(PlanMap, omits_the_faults_of_nodes_that_a_smaller_cluster_lacks) {
  const sim::Plan plan =
      plan_of("nodes 5\n0 ready\n1 kill n4\n2 partition n1,n5 for=1s\n3 partition n4,n5 for=1s\n");
  const auto faults = map_faults(plan, {.nodes = 3});
  EXPECT_EQ(faults.at(0).omitted, "the real cluster has only n1 to n3");
  EXPECT_EQ(faults.at(1).omitted, "");
  EXPECT_NE(faults.at(2).omitted, "");
  EXPECT_EQ(map_faults(plan, {.nodes = 5}).at(0).omitted, "");
}

TEST(PlanMap, damages_one_disk_at_most) {
  const sim::Plan plan = plan_of("0 ready\n1 lose_disk n1\n2 corrupt n2\n");
  const auto faults = map_faults(plan, {.nodes = 3});
  EXPECT_EQ(faults.at(0).omitted, "");
  EXPECT_NE(faults.at(1).omitted, "");
}

TEST(PlanMap, describes_a_scenario_by_its_steps_and_names_what_it_omits) {
  const sim::Plan scenario = sim::parse_scenario(R"({"story": 1, "not_mappable": ["clock_jump"],
      "steps": [{"do": "freeze"}, {"do": "drop", "who": "leader", "message": "vote"}]})")
                                 .value();
  EXPECT_EQ(describe_mapping(scenario, {.nodes = 3}),
            "step 1, 0.200 pause all for=forever: exact\n"
            "step 2, 0.200 drop_messages leader message=vote wait: exact\n"
            "The replay omits these parts of the simulated run, which no step can express:\n"
            "  clock_jump\n");
  const auto plain = map_faults(scenario, {3, std::set<std::string>{"process"}});
  EXPECT_TRUE(plain.at(1).omitted.contains("a message proxy"));
}

TEST(PlanMap, each_point_of_a_scenario_is_a_crash_point) {
  for (const std::string point : {"log-written", "log-synced", "vote-synced"}) {
    const auto scenario = sim::parse_scenario(
        R"({"story": 1, "steps": [{"do": "kill", "who": "leader", "at": ")" + point + R"("}]})");
    const std::string_view mapped = map_faults(scenario.value(), {.nodes = 3}).at(0).trigger.name;
    EXPECT_EQ(mapped, point);
    EXPECT_EQ(std::ranges::count(kCrashPoints, mapped, &CrashPoint::name), 1);
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
