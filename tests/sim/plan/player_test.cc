// Recording a run as a plan, replaying it, and saying where a replay diverges.
#include "sim/run/player.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <set>
#include <string>
#include <string_view>

#include "base/check.h"
#include "sim/faults/recorder.h"
#include "sim/run/plan_settings.h"
#include "sim/run/shrink/trials.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::string_view kFailover = R"(lockstep-plan 1
0 ready
leader n1
0.1 write n1 key=1
0.5 kill n1 restart=1s
2.0 write n2 key=1
2.5 read n3 key=1
3.0 heal
)";

Plan plan_of(std::string_view text) {
  auto plan = parse_plan(text);
  CHECK(plan);
  return *plan;
}

SeedReport replay(const Plan& plan) {
  PlanRecorder recorder;
  return run_plan(plan, {.recorder = &recorder});
}

// The plan with the hash and checkpoints of its run, as --shrink saves it.
Plan with_hashes(Plan plan) {
  const SeedReport report = replay(plan);
  plan.hash = report.hash;
  plan.checkpoints = report.checkpoints;
  return plan;
}

TEST(Player, performs_the_faults_and_operations_of_a_plan) {
  const SeedReport report = replay(plan_of(kFailover));
  EXPECT_FALSE(report.violation);
  EXPECT_EQ(report.strikes, 1U);
  EXPECT_GE(report.leaders, 2U);
  EXPECT_EQ(count_operations(recording_of(report)), 3U);
}

// The SQL of the requests to /db/ that a passing replay has committed.
std::string committed_sql(const Plan& plan) {
  std::string sql;
  const auto collect = [&sql](const World& world) {
    LogIndex index;
    for (const auto& entry : world.raft_oracle().committed()) {
      index = index.next();
      for (const ExecutedWrite& write : world.write_oracle().writes(index, entry.term))
        sql += write.command;
    }
  };
  RunOptions options;
  options.watch = [&](World& world) { world.final_checks.emplace_back([&] { collect(world); }); };
  EXPECT_FALSE(run_plan(plan, options).violation);
  return sql;
}

TEST(Player, schema_change_and_generated_transaction_are_aliases_of_the_generator) {
  for (const std::string verb : {"schema_change", "generated_transaction"}) {
    std::string text = "lockstep-plan 1\nset " + verb + "_tables=1\n0 ready\n";
    for (const char* time : {"0.1 ", "1 ", "1 ", "1 ", "1 ", "1 "})
      text += time + verb + " n2 seed=7\n";
    const std::string sql = committed_sql(plan_of(text));
    EXPECT_TRUE(sql.contains("CREATE TABLE gen_0")) << verb;
    EXPECT_TRUE(sql.contains("gen_unit 5 ")) << verb;
    EXPECT_EQ(recording_of(replay(plan_of(text))).steps.size(), plan_of(text).steps.size()) << verb;
    EXPECT_FALSE(committed_sql(plan_of(text + "2 generated_sql n1\n")).contains("gen_0")) << verb;
  }
}

TEST(Player, recording_does_not_change_a_seed_and_the_replay_has_its_steps) {
  PlanRecorder recorder;
  const SeedReport seed = run_seed(2, {.recorder = &recorder});
  EXPECT_EQ(seed.hash, run_seed(2, {}).hash);
  const Plan plan = recording_of(seed);
  ASSERT_GT(count_faults(plan), 0U);
  ASSERT_GT(count_operations(plan), 0U);
  const SeedReport replayed = replay(plan);
  EXPECT_FALSE(replayed.violation);
  EXPECT_EQ(count_faults(recording_of(replayed)), count_faults(plan));
}

TEST(Player, a_fault_of_the_leader_strikes_the_node_that_leads_in_the_replay) {
  Plan plan = plan_of("lockstep-plan 1\nset bootstrap_expect=1\n0 ready\nleader n1\n0.5 kill n1");
  std::set<std::size_t> killed;
  for (plan.noise = 1; plan.noise <= 30 && killed.size() < 2; ++plan.noise) {
    const Plan recorded = recording_of(replay(plan));
    const PlanStep* kill = recorded.find(Verb::kill);
    ASSERT_NE(kill, nullptr);
    EXPECT_EQ(kill->leader, kill->node());
    killed.insert(kill->node());
  }
  EXPECT_EQ(killed.size(), 2U);
}

TEST(Player, a_step_waits_for_its_event_and_is_dropped_without_it) {
  const std::string waiting = "lockstep-plan 1\n0 ready\n1 kill n2 on=log_write\n";
  EXPECT_EQ(replay(plan_of(waiting + "1.1 write n1")).strikes, 1U);
  EXPECT_EQ(replay(plan_of(waiting)).strikes, 0U);
}

TEST(Player, a_saved_plan_replays_identically) {
  const Plan plan = plan_of(plan_text(with_hashes(plan_of(kFailover))));
  EXPECT_EQ(compare_with_recording(plan, replay(plan)),
            "the replay is identical to the recorded run");
}

TEST(Player, a_plan_without_a_hash_is_not_compared) {
  const Plan plan = plan_of(kFailover);
  EXPECT_EQ(compare_with_recording(plan, replay(plan)), "");
}

TEST(Player, a_divergence_is_placed_between_two_lines) {
  Plan plan = with_hashes(plan_of(kFailover));
  plan.steps.at(2).set(Param::restart, milliseconds(200));
  EXPECT_EQ(compare_with_recording(plan, replay(plan)),
            "the replay diverges from the recorded run after line 5 (kill at 0.500 s) and before "
            "line 6 (write at 2.000 s)");
}

TEST(Player, other_noise_diverges_before_the_first_step) {
  Plan plan = with_hashes(plan_of(kFailover));
  ++plan.noise;
  EXPECT_EQ(compare_with_recording(plan, replay(plan)),
            "the replay diverges from the recorded run before line 2 (ready at 0.000 s)");
}

TEST(Player, a_divergence_in_the_final_checks_is_placed_after_heal) {
  Plan plan = with_hashes(plan_of(kFailover));
  const SeedReport report = replay(plan);
  plan.hash = report.hash + 1;
  EXPECT_EQ(compare_with_recording(plan, report),
            "the replay diverges from the recorded run after line 8 (heal at 3.000 s)");
}

TEST(Player, warns_that_final_drills_has_no_effect) {
  const SeedReport report =
      run_plan(parse_plan("lockstep-plan 1\nset final_drills=1\n1 heal\n").value(), {});
  ASSERT_EQ(report.warnings.size(), 1U);
  EXPECT_TRUE(report.warnings.begin()->second.contains("stop_drill=1"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
