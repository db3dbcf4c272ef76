// The plan file: what is read, what is printed, and the errors.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "sim/plan/plan.h"
#include "sim/run/plan_settings.h"

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::string_view kEveryLine = R"(lockstep-plan 1
bug forward_retried
violates history contradicts the committed log
nodes 5 learner
noise 7958
set message_loss_per_10k=500 sync_max=14.6ms

0.100 lose_disk n2 restart=1.5s
1.312 ready
leader n1
1.313 workload sql_dumps for=2s
1.376000001 crash_in_io n1 operations=3 power loses=suffix restart=0.25ms on=ack of=n2 nth=2
1.433 write n2 op=98 key=2 idempotent reuse_key=n6 retry=n1+20ms,n3+1s
leader none
1.500 partition n1,n5 for=2s
2.500 read n5 op=99 key=2 level=weak
3.000 wall_clock_jump n4 by=-3s
3.474 heal

checkpoints 991a 0d22
workload-requests 4
hash 08bf261d881182b7
)";

// The plan as it is printed, or the error of the parser or the settings.
std::string reprinted(std::string_view text) {
  const auto plan = parse_plan(text);
  if (!plan) return plan.error().text;
  const auto swarm = plan_swarm(*plan);
  return swarm ? plan_text(*plan) : swarm.error().text;
}

TEST(PlanFile, is_printed_as_it_was_read) {
  EXPECT_EQ(reprinted(kEveryLine), kEveryLine);
}

TEST(PlanFile, steps_have_their_times_nodes_leaders_and_lines) {
  const auto plan = parse_plan(kEveryLine);
  ASSERT_TRUE(plan);
  EXPECT_EQ(plan->machines(), 6U);
  const PlanStep* crash = plan->find(Verb::crash_in_io);
  ASSERT_NE(crash, nullptr);
  EXPECT_EQ(crash->at, nanoseconds(1'376'000'001));
  EXPECT_EQ(crash->duration(Param::restart), microseconds(250));
  EXPECT_EQ(crash->trigger(), Trigger::ack);
  EXPECT_EQ(crash->node(Param::of), 1U);
  EXPECT_EQ(crash->leader, 0U);
  EXPECT_EQ(crash->line, 12U);
  EXPECT_EQ(plan->find(Verb::partition)->nodes, 0b10001U);
  EXPECT_FALSE(plan->find(Verb::partition)->leader);
}

TEST(PlanFile, counts_random_faults_and_the_requests_of_workloads) {
  const auto plan = parse_plan(kEveryLine);
  ASSERT_TRUE(plan);
  EXPECT_EQ(count_faults(*plan), 5U);      // Four steps, and message loss.
  EXPECT_EQ(count_operations(*plan), 6U);  // Two steps, and four requests.
}

TEST(PlanFile, a_byte_order_mark_crlf_tabs_and_comments_change_nothing) {
  std::string saved = "\xef\xbb\xbf";
  for (const char c : kEveryLine) {
    if (c == '\n') saved += '\r';
    saved += c == ' ' ? '\t' : c;
  }
  EXPECT_EQ(reprinted(saved + "\r\n# a comment\r\n\r\n"), kEveryLine);
}

TEST(PlanFile, operations_get_unused_numbers_and_heal_is_added) {
  EXPECT_EQ(reprinted("lockstep-plan 1\n0 ready\n1 write n1 # first\n2 read n2 op=7"),
            "lockstep-plan 1\nnodes 3\nnoise 1\n\n"
            "0.000 ready\n1.000 write n1 op=8\n2.000 read n2 op=7\n3.000 heal\n");
}

TEST(PlanFile, every_verb_is_read_back) {
  for (auto i = static_cast<std::size_t>(Verb::kill); i < static_cast<std::size_t>(Verb::count_);
       ++i) {
    PlanStep step{.at = seconds(1), .verb = static_cast<Verb>(i)};
    const Targets targets = verb_info(step.verb).targets;
    if (targets == Targets::one || targets == Targets::set) step.nodes = 0b10;
    if (targets == Targets::name) step.name = "sql_dumps";
    if (step.verb == Verb::clog) step.set_index(Param::to, 0);
    if (is_message_fault(step.verb)) step.set_index(Param::message, 0);
    if (is_operation(step.verb)) step.set(Param::op, 1);
    step.line = 3;
    const auto plan = parse_plan("lockstep-plan 1\n0 ready\n" + step_text(step));
    ASSERT_TRUE(plan) << plan.error().text;
    EXPECT_TRUE(plan->steps.at(1) == step) << step_text(step);
  }
}

TEST(PlanFile, a_file_that_is_no_plan_is_refused) {
  EXPECT_TRUE(reprinted("\n\n").starts_with("line 1: the file is empty"));
  EXPECT_TRUE(reprinted("\xff\xfel").starts_with("line 1: the file is encoded as UTF-16"));
  EXPECT_EQ(reprinted("\nlockstep-plan 2\n"),
            "line 2: expected 'lockstep-plan 1', got 'lockstep-plan 2'");
}

TEST(PlanFile, an_error_names_its_line_and_cause) {
  const struct {
    std::string_view line;
    std::string_view error;
  } cases[] = {
      {"2 explode n1", "no step is named 'explode'"},
      {"2 kill n4", "expected a node from n1 to n3, got 'n4'"},
      {"2 kill", "expected a node from n1 to n3, got ''"},
      {"2 kill n1 restart=5", "expected a duration such as 250ms"},
      {"2 kill n1 for=1s",
       "expected a parameter of kill (restart, on, message, of, nth, after, wait)"},
      {"2 kill n1 restart=1s restart=2s", "restart is given twice"},
      {"2 kill n1 nth=2", "nth requires on=EVENT"},
      {"2 clog n1 for=1s", "clog requires to=NODE"},
      {"2 read n1 level=best", "expected one of none, weak, linearizable, strong"},
      {"2 read n1 key=101", "expected an integer from 1 to 100"},
      {"2 write n1 idempotent=no", "expected 'idempotent' without a value"},
      {"2 ready", "line 3 has 'ready' already"},
      {"0.5 kill n1", "the time 0.5 is earlier than that of line 3"},
      {"2,5 kill n1", "expected a time from 0 to 1000000 seconds"},
      {"99999999999999999999 heal", "expected a time from 0 to 1000000 seconds"},
      {"2 workload typo", "no workload is named 'typo'"},
      {"nodes 5", "'nodes' must come before the first step"},
      {"noise many", "expected a number after 'noise'"},
      {"set colour=1", "no setting is named 'colour'"},
      {"set keys=0", "keys must be an integer from 1 to 100"},
      {"set heartbeat=10s", "heartbeat must be shorter than election_timeout"},
  };
  for (const auto& each : cases) {
    const std::string got =
        reprinted("lockstep-plan 1\r\n\r\n1 ready\r\n" + std::string(each.line));
    EXPECT_TRUE(got.starts_with("line 4: " + std::string(each.error))) << each.line << "\n" << got;
  }
}

TEST(PlanFile, operations_need_ready_and_faults_precede_heal) {
  EXPECT_TRUE(reprinted("lockstep-plan 1\n1 write n1").starts_with("line 2: this step needs"));
  EXPECT_EQ(reprinted("lockstep-plan 1\n1 heal\n2 kill n1"),
            "line 3: kill must come before 'heal', which is on line 2");
}

TEST(PlanFile, an_error_does_not_repeat_control_characters) {
  const std::string error = reprinted("lockstep-plan 1\n1 \x1b[2Jkill n1");
  EXPECT_TRUE(error.contains("[2Jkill")) << error;
  EXPECT_FALSE(error.contains('\x1b'));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
