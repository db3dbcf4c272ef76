// Scenario files: their translation to and from plans, and their runs.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "base/bugs.h"
#include "sim/cli/scenario_search.h"
#include "sim/faults/recorder.h"
#include "sim/plan/node_names.h"
#include "sim/plan/portable_faults.h"
#include "sim/plan/scenario.h"
#include "sim/run/player.h"
#include "sim/run/shrink/trials.h"

namespace lockstep::sim {
namespace THIS_FILE {

std::string file_of(const std::string& steps) {
  return R"({"story": 1, "steps": [)" + steps + "]}";
}

Plan scenario_with(const std::string& steps) {
  return parse_scenario(file_of(steps)).value();
}

std::string trouble_of(const std::string& json) {
  const auto scenario = parse_scenario(json);
  return scenario ? "" : scenario.error().text;
}

// The steps between `ready` and `heal`, one on each line.
std::string steps_of(const Plan& scenario) {
  std::string text;
  for (std::size_t i = 1; i + 1 < scenario.steps.size(); ++i)
    text += step_text(scenario.steps[i]) + "\n";
  return text;
}

// tests/e2e/faults/chaos_test replays the same file on real nodes.
Plan messages_and_points() {
  std::ostringstream text;
  text << std::ifstream(LOCKSTEP_TEST_DATA "/stories/messages_and_points.json").rdbuf();
  return parse_scenario(text.str()).value();
}

constexpr const char* kLostLeader = R"({"after_ms": 200, "do": "isolate", "who": "leader"},
    {"when": "new leader", "after_ms": 300, "do": "mend"})";

TEST(Scenario, is_a_plan_whose_steps_name_roles_and_wait) {
  EXPECT_EQ(steps_of(scenario_with(kLostLeader)),
            "0.400 partition leader for=forever\n0.400 await_leader\n0.700 end what=partitions\n");
}

TEST(Scenario, survives_both_formats) {
  Plan saved = messages_and_points();
  saved.violates = "a \"rule\"";
  saved.omitted = {"this", "that"};
  std::vector<Plan> scenarios{saved, scenario_of({})};
  for (std::uint64_t seed = 1; seed <= 200; ++seed)
    scenarios.push_back(scenario_of(draw_portable_faults(Rng(seed))));
  for (const Plan& scenario : scenarios) {
    EXPECT_EQ(parse_scenario(scenario_json(scenario)).value(), scenario);
    EXPECT_EQ(plan_text(parse_plan(plan_text(scenario)).value()), plan_text(scenario));
  }
}

TEST(Scenario, reads_every_name_of_an_action_and_writes_the_first_release_s) {
  const std::vector<std::vector<std::string>> actions = {
      {"deaf", "partition-inbound", "block_inbound"},
      {"mute", "partition-outbound", "block_outbound"},
      {"isolate", "partition"},
      {"power", "power_loss"},
      {"freeze", "pause"},
      {"mend", "heal"},
      {"thaw", "resume"}};
  for (const auto& names : actions)
    for (const std::string& name : names)
      EXPECT_TRUE(scenario_json(scenario_with(R"({"do": ")" + name + R"("})"))
                      .contains('"' + names.front() + '"'))
          << name;
  EXPECT_TRUE(
      scenario_json(scenario_with(R"({"do": "duplicate", "one_in": 2})")).contains("repeat"));
}

TEST(Scenario, a_byte_order_mark_and_crlf_change_nothing) {
  std::string text = "\xEF\xBB\xBF";
  for (const char c : file_of(kLostLeader)) text += c == '\n' ? "\r\n" : std::string(1, c);
  EXPECT_EQ(parse_plan_or_scenario(text).value(), scenario_with(kLostLeader));
}

TEST(Scenario, a_bad_file_is_reported_with_cause_and_place) {
  EXPECT_EQ(trouble_of(" \r\n"), "the scenario is empty");
  EXPECT_TRUE(trouble_of("[1]").starts_with("not a scenario file"));
  EXPECT_TRUE(trouble_of(R"({"story": 2, "steps": [{"do": "mend"}]})").starts_with("not a"));
  EXPECT_TRUE(trouble_of(file_of("")).contains("1 to 100 steps"));
  EXPECT_TRUE(trouble_of(std::string("\xFF\xFE{\0}\0", 6)).contains("UTF-16"));
  EXPECT_TRUE(
      trouble_of("{\"story\": 1,\r\n\"steps\": [\r\n{\"do\": \"mend\"]}").contains("line 3"));
  EXPECT_FALSE(trouble_of(file_of(R"({"do": "\u001b[2J"})")).contains('\x1b'));
  EXPECT_EQ(trouble_of(file_of(R"({"do": "mend"}, {"who": "all"})")),
            R"(step 2 (line 1): the key "do" is missing)");
  EXPECT_TRUE(trouble_of(file_of(R"({"do": "dance"})"))
                  .starts_with(R"(step 1 (line 1): "do" is "dance"; expected one of: kill, )"));
  EXPECT_EQ(trouble_of(file_of(kLostLeader) + "{}"),
            "unexpected text after the scenario's closing brace");
}

TEST(Scenario, keys_that_do_not_go_together_are_refused) {
  for (const std::string step :
       {R"("do": "hold", "who": "leader")", R"("do": "hold", "message": "append")",
        R"("do": "hold", "one_in": 2)", R"("do": "drop", "one_in": 0)",
        R"("do": "drop", "who": "leader", "message": "letter")",
        R"("do": "kill", "who": "leader", "message": "vote")",
        R"("do": "kill", "who": "leader", "at": "noon")",
        R"("do": "mute", "who": "leader", "at": "log-synced")", R"("do": "start", "who": "leader")",
        R"("do": "mend", "after_ms": -1)", R"("do": "mend", "where": "n1")"})
    EXPECT_TRUE(trouble_of(file_of("{" + step + "}")).starts_with("step 1 (line 1): ")) << step;
}

TEST(Scenario, roles_follow_the_leader) {
  using Nodes = std::vector<std::size_t>;
  NodeNames names(3);
  EXPECT_EQ(names.holders(NodeRole::former_leader, 1), Nodes());
  EXPECT_EQ(names.holders(NodeRole::leader, std::nullopt), Nodes());
  EXPECT_EQ(names.resolve_role({.role = NodeRole::leader}, 0).at(0).node(), 0U);
  EXPECT_EQ(names.holders(NodeRole::follower, 0), Nodes{1});
  EXPECT_EQ(names.holders(NodeRole::other_follower, 0), Nodes{2});
  EXPECT_FALSE(names.is_new_leader(0));
  EXPECT_TRUE(names.is_new_leader(1));
  EXPECT_EQ(names.holders(NodeRole::former_leader, 1), Nodes{0});
  EXPECT_EQ(names.holders(NodeRole::follower, 1), Nodes{2});
  EXPECT_EQ(names.holders(NodeRole::all, 1).size(), 3U);
}

TEST(Scenario, passes_and_repeats_without_a_bug) {
  const SeedReport report = run_scenario(scenario_with(kLostLeader), 1, {});
  EXPECT_FALSE(report.violation) << report.violation->rule << ": " << report.violation->text;
  EXPECT_EQ(report.swarm, "");
  EXPECT_GE(report.leaders, 2U);
  EXPECT_EQ(run_scenario(scenario_with(kLostLeader), 1, {}).hash, report.hash);
}

TEST(Scenario, shows_a_bug_as_clients_see_it) {
  switch_bug_on(bug_named("ack_before_commit"));
  std::optional<Violation> violation;
  for (std::uint64_t seed = 1; seed <= 20 && !violation; ++seed)
    violation = run_scenario(scenario_with(kLostLeader), seed, {}).violation;
  switch_bug_on(Bug::none);
  ASSERT_TRUE(violation);
  EXPECT_NE(violation->rule, "committed entry changed");
}

TEST(Scenario, waits_for_messages_and_points_and_is_recorded_as_a_plan) {
  PlanRecorder recorder;
  const SeedReport report = run_scenario(messages_and_points(), 1, {.recorder = &recorder});
  EXPECT_FALSE(report.violation) << report.violation->rule << ": " << report.violation->text;
  EXPECT_EQ(report.swarm, "");
  const Plan recording = recording_of(report);
  EXPECT_TRUE(std::ranges::none_of(recording.steps, &PlanStep::holds_up_plan));
  // The hash differs, because it also covers the idle steps of waiting.
  const SeedReport replayed = run_plan(recording, {});
  EXPECT_EQ(replayed.strikes, report.strikes);
  EXPECT_EQ(replayed.entries, report.entries);
  EXPECT_EQ(replayed.virtual_time, report.virtual_time);
}

TEST(Scenario, a_step_whose_moment_never_comes_is_named) {
  const auto missed = [](const char* steps) {
    return run_scenario(scenario_with(steps), 1, {}).swarm;
  };
  EXPECT_EQ(missed(R"({"do": "pass", "who": "leader", "message": "vote"})"),
            "step 1 was not triggered: the node sent no vote message");
  EXPECT_EQ(missed(R"({"do": "kill", "who": "leader"},
                      {"do": "kill", "who": "former leader", "at": "vote-synced"})"),
            "step 2 was not triggered: the event vote_sync did not occur");
}

TEST(MessageSteps, each_acts_on_one_message_under_all_oracles) {
  const Plan plan = parse_plan(R"(lockstep-plan 1
0 ready
0.1 hold_messages leader message=append nth=3 for=500ms
0.1 drop_messages follower message=append-reply nth=2
0.1 duplicate_messages follower message=forward
0.2 write n1
0.2 write n2
0.2 write n3
2.0 heal
)")
                        .value();
  std::vector<Duration> held;
  const SeedReport report = run_plan(plan, {.events = [&held](const TraceEvent& event) {
                                       if (event.type == "hold_messages")
                                         held.push_back(event.time.time_since_epoch());
                                     }});
  EXPECT_FALSE(report.violation);
  EXPECT_EQ(report.warnings, Warnings());
  for (const Sign sign : {Sign::clogged_frame, Sign::lost_frame, Sign::doubled_frame})
    EXPECT_EQ(report.coverage.signs[static_cast<std::size_t>(sign)], 1U);
  ASSERT_EQ(held.size(), 2U);
  EXPECT_EQ(held[1] - held[0], milliseconds(500));
}

TEST(MessageSteps, incomplete_and_contradictory_ones_are_refused) {
  for (const std::string step :
       {"drop_messages n1", "drop_messages n1 message=vote one_in=2", "hold_messages n1 for=1s",
        "hold_messages n1 message=vote after=1s", "kill n1 message=vote on=ack", "kill n1 wait",
        "await_message n1", "end", "write leader"}) {
    const auto plan = parse_plan("lockstep-plan 1\n0 ready\n1 " + step);
    ASSERT_FALSE(plan) << step;
    EXPECT_TRUE(plan.error().text.starts_with("line 3: ")) << plan.error().text;
  }
  EXPECT_FALSE(parse_plan("lockstep-plan 1\n0 kill leader\n1 ready"));
}

TEST(PortableFaults, become_roles_and_ends_in_a_cluster_of_three) {
  const PortableFaults faults = portable_faults(parse_plan(R"(lockstep-plan 1
nodes 5
set election_timeout=600ms duplicates_per_10k=500
0 ready
leader n2
1 partition n1,n3,n4,n5 for=2s
leader n3
4 kill n2 restart=200ms
5 clock_jump n1 by=1s
6 power_loss n1 restart=1s
6 power_loss n2 restart=1s
6 power_loss n3 restart=1s
)")
                                                    .value());
  EXPECT_EQ(steps_of(scenario_of(faults.timed)),
            "0.500 partition leader for=forever\n0.500 await_leader\n1.050 end what=partitions\n"
            "1.550 kill former_leader restart=forever\n1.650 end what=crashes\n"
            "2.550 power_loss all restart=forever\n3.050 end what=crashes\n");
  EXPECT_EQ(faults.random.at(0).get(Param::one_in), 20);
  EXPECT_EQ(faults.omitted.back(), "clock_jump");
  // An excerpt refers to nothing that was cut away.
  EXPECT_TRUE(steps_of(scenario_of({&faults.timed[1], 1})).starts_with("0.500 kill follower "));
}

TEST(Scenario, is_written_from_the_one_fault_that_a_failing_run_needs) {
  const Plan run = parse_plan(R"(lockstep-plan 1
0 ready
leader n1
0.2 pause n2 for=20ms
0.3 snapshot n2
0.5 partition n1 for=1.5s
0.51 write n1
2.1 pause n3 for=20ms
3.0 heal
)")
                       .value();
  SimOptions options = parse_sim_options({"--seed=1", "--jobs=1", "--write-story=unused"}).value();
  options.run_instead = [&run](std::uint64_t, const RunOptions& how) { return run_plan(run, how); };
  switch_bug_on(bug_named("keep_conflicting_tail"));
  const auto found = find_scenario(options);
  switch_bug_on(Bug::none);
  ASSERT_TRUE(found);
  EXPECT_GE(found->failures * 2, kScenarioTrials);
  EXPECT_EQ(steps_of(found->scenario),
            "0.500 partition leader for=forever\n0.500 await_leader\n1.550 end what=partitions\n");
  EXPECT_NE(found->scenario.violates, "");
  EXPECT_EQ(found->scenario.omitted.back(), "snapshot");
  EXPECT_FALSE(run_scenario(found->scenario, 1, {}).violation);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
