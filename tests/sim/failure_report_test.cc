#include "sim/report/failure_report.h"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "base/bugs.h"
#include "base/check.h"
#include "sim/cli/sweep.h"
#include "sim/run/shrink/trials.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace THIS_FILE {

// The first seed with the bug that violates `rule`, and its report.
std::string report_of(Bug bug, const std::string& rule) {
  SimOptions options;
  options.last_seed = 200;
  options.jobs = 1;
  switch_bug_on(bug);
  std::string text;
  run_sweep(options, [&](const SeedReport& report) {
    if (report.violation && report.violation->rule == rule) text = explain_failure(options, report);
    return text.empty();
  });
  switch_bug_on(Bug::none);
  EXPECT_LE(std::ranges::count(text, '\n'), std::ptrdiff_t{kReportLinesMax}) << text;
  return text;
}

std::size_t occurrences(const std::string& text, const std::string& part) {
  std::size_t count = 0;
  for (std::size_t at = 0; (at = text.find(part, at)) != std::string::npos; ++at) ++count;
  return count;
}

TEST(FailureReport, shows_both_votes_of_a_node_that_votes_twice) {
  const std::string text = report_of(bug_named("votes_twice"), "two votes in one term");
  EXPECT_TRUE(text.contains("expected: A node votes for at most one candidate")) << text;
  EXPECT_GE(occurrences(text, "send RequestVoteReply"), 2U) << text;
}

TEST(FailureReport, looks_back_to_both_executions_of_a_duplicated_write) {
  const std::string text =
      report_of(bug_named("forward_retried"), "history contradicts the committed log");
  EXPECT_GE(occurrences(text, "execute index="), 2U) << text;
  EXPECT_TRUE(text.contains("client  invoke")) << text;
}

// The report of the first seed with the bug, of any invariant, that has `part`; or "".
// A plan takes the place of the seeds.
std::string report_with(Bug bug, const std::string& part, const std::string& plan = "") {
  SimOptions options;
  options.last_seed = 60;
  if (!plan.empty()) use_plan(options, parse_plan(plan).value(), "test.plan");
  options.jobs = 1;
  switch_bug_on(bug);
  std::string text;
  run_sweep(options, [&](const SeedReport& report) {
    if (report.violation) text = explain_failure(options, report);
    EXPECT_LE(std::ranges::count(text, '\n'), std::ptrdiff_t{kReportLinesMax}) << text;
    // Undoes the wrapping of lines.
    for (std::size_t at = 0; (at = text.find("\n          ")) != std::string::npos;)
      text.replace(at, 11, " ");
    if (!text.contains(part)) text.clear();
    return text.empty();
  });
  switch_bug_on(Bug::none);
  return text;
}

TEST(FailureReport, traces_an_entry_that_cannot_be_applied_to_its_execution) {
  const std::string text = report_with(bug_named("executor_opens_early"),
                                       "had not yet applied all entries of earlier terms");
  EXPECT_TRUE(text.contains("its leader executed it on")) << text;
}

TEST(FailureReport, names_the_first_request_after_which_the_tables_differ) {
  const std::string text =
      report_with(bug_named("failed_transaction_kept"), "the tables first differ");
  EXPECT_TRUE(text.contains("constraint failed")) << text;
}

TEST(FailureReport, says_what_a_reopened_database_gets_wrong) {
  const std::string plan = R"(lockstep-plan 1
noise 29141
set bootstrap_expect=1 check_reopening=1 delay_min=0.307ms delay_max=1.52ms
set checkpoint_wal_bytes=16384
0.526 ready
0.906 heal
)";
  EXPECT_NE(report_with(bug_named("counters_forgotten"),
                        "The pages are right, but the copy has last_", plan),
            "");
  EXPECT_NE(
      report_with(bug_named("replica_applies_differently"), "one at a time instead of together"),
      "");
}

TEST(Findings, name_the_missing_sync_of_the_file_that_the_violation_names) {
  const auto findings_of = [](const char* text, bool is_synced) {
    Findings findings({"repair started without a fault", text, {}});
    int second = 0;
    const auto add = [&](EventKind kind, const char* type, const char* file) {
      findings.add({0, TimePoint(seconds(++second)), kind, type, "n1", {{"file", file}}}, false);
    };
    add(EventKind::disk, "write", "db.sqlite-wal");
    add(EventKind::disk, is_synced ? "sync" : "read", "db.sqlite-wal");
    add(EventKind::disk, "sync", "manifest");
    add(EventKind::fault, "power_loss", "");
    add(EventKind::disk, "sync", "db.sqlite-wal");
    return findings.lines();
  };
  EXPECT_EQ(findings_of("n1: WAL: frame 1 is not valid", false),
            std::vector<std::string>{
                "When n1 lost power at 4.000000 s, db.sqlite-wal had not been synced since a write "
                "at 1.000000 s, although the manifest was synced after that, at 3.000000 s."});
  EXPECT_TRUE(findings_of("n1: WAL: frame 1 is not valid", true).empty());
  EXPECT_TRUE(findings_of("n1: sums-0 ends early", false).empty());
}

TEST(Findings, name_messages_that_go_to_the_old_address_of_a_node) {
  Findings findings({"no progress", "", TimePoint(seconds(9))});
  const TimePoint late(seconds(8));
  findings.add({0, {}, EventKind::fault, "change_address", "n3", {{"address", "n3:4003"}}}, false);
  findings.add(
      {0, late, EventKind::message, "receive", "n2", {{"name", "PreVote"}, {"from", "n3"}}}, false);
  findings.add({0,
                late,
                EventKind::message,
                "drop",
                "n2",
                {{"name", "PreVoteReply"}, {"to", "n3:4002"}, {"cause", "wrong_address"}}},
               false);
  ASSERT_EQ(findings.lines().size(), 1U);
  EXPECT_TRUE(
      findings.lines()[0].ends_with("(PreVoteReply) to its old address n3:4002, although it "
                                    "receives messages from the new one."));
}

TEST(FailureReport, a_failed_check_keeps_its_time_settings_events_and_history) {
  SimOptions options;
  options.first_seed = options.last_seed = 2;
  options.histories = testing::TempDir() + "failed_check_" + std::to_string(::getpid());
  options.watch = [](World& world) {
    world.queue().at(TimePoint(seconds(8)), [&world] { CHECK(world.size() == 0); });
  };
  std::optional<SeedReport> failure;
  run_sweep(options, [&failure](const SeedReport& report) { return (failure = report, true); });
  ASSERT_TRUE(failure && failure->violation);
  EXPECT_TRUE(failure->violation->place.contains("failure_report_test.cc:"));
  const std::string text = explain_failure(options, *failure);
  for (const char* part : {"at 8.000000 s: simulator process crashed", "\ncluster: nodes ",
                           "CHECK failed: world.size() == 0", "\n  n1 ", "\n  7."})
    EXPECT_TRUE(text.contains(part)) << part << " is not in\n" << text;
  std::stringstream history;
  history << std::ifstream(options.histories + "/2.jsonl").rdbuf();
  EXPECT_GT(std::ranges::count(history.str(), '\n'), 10);
  std::filesystem::remove_all(options.histories);
}

TEST(Violations, a_helper_reports_the_line_of_its_caller) {
  const auto reported = [](PlacedRule rule) {
    Violations violations;
    violations.report({}, rule, "");
    SeedReport report;
    report.violation = violations.first();
    return report;
  };
  constexpr Rule kRule{"no progress"};
  const int line = __LINE__;
  const SeedReport by_name = reported("no progress");
  const SeedReport by_constant = reported(kRule);
  const auto place_of = [](const SeedReport& report) {
    return report.violation.value_or(Violation{}).place;
  };
  EXPECT_TRUE(place_of(by_name).ends_with("failure_report_test.cc:" + std::to_string(line + 1)));
  EXPECT_TRUE(place_of(by_constant).ends_with("_test.cc:" + std::to_string(line + 2)));
  // Shrinking must not slip from one check of an invariant to another.
  const Trials trials({}, Bug::none, by_name);
  EXPECT_TRUE(trials.fails_alike(by_name));
  EXPECT_FALSE(trials.fails_alike(by_constant));
}

TEST(FailureReport, stays_short_with_a_long_text_and_many_events) {
  SeedReport report;
  report.swarm = "cluster\nnetwork";
  report.violation = Violation{"no progress", std::string(5000, '\n') + "the end", TimePoint{}};
  Evidence evidence(*report.violation);
  for (int i = 0; i < 1000; ++i) {
    const std::string node = "n" + std::to_string(i % 7);
    evidence.add({0, {}, EventKind::node, "start", node, {}});
    evidence.add({0, {}, EventKind::role, "follower", node, {{"term", i}}});
  }
  const std::string text = failure_report(report, &evidence, "command");
  EXPECT_EQ(std::ranges::count(text, '\n'), std::ptrdiff_t{kReportLinesMax}) << text;
  EXPECT_TRUE(text.contains("the end") && text.ends_with("\nreplay: command\n")) << text;
}

TEST(Focus, names_the_nodes_indexes_and_operations_of_a_violation) {
  const Focus focus = focus_of(
      "n3 and n1: write(2, 98), 11.002115 s to 11.529890 s: at index 71 and again at 73, tag 5.\n"
      "  concurrent: write(1, 49) on n2, 7.374939 s to never\nsent at 0.842334 s, none");
  EXPECT_EQ(focus.subject, "n3");
  EXPECT_EQ(focus.nodes, (std::set<std::string>{"n1", "n3"}));
  EXPECT_EQ(focus.indexes, (std::set<std::uint64_t>{71, 73}));
  EXPECT_EQ(focus.operations, std::set<std::uint64_t>{5});
  EXPECT_EQ(focus.invoked_at, (std::set<std::string>{"0.842334", "11.002115"}));
}

TEST(ClusterState, lists_only_the_faults_that_are_in_effect) {
  ClusterState state;
  state.add({0, {}, EventKind::role, "leader", "n1", {{"term", 4}}});
  state.add({0, {}, EventKind::fault, "disk_full", "n1", {}});
  state.add({0, {}, EventKind::fault, "pause", "n1", {}});
  state.add({0, {}, EventKind::fault, "link_cut", "n1", {{"to", "n2"}}});
  EXPECT_TRUE(state.lines().at(1).ends_with("; disk_full, pause"));
  EXPECT_EQ(state.lines().at(2), "  network: link_cut n1->n2");
  state.add({0, {}, EventKind::heal, "partition", "", {}});
  state.add({0, {}, EventKind::node, "exit", "n1", {}});
  ASSERT_EQ(state.lines().size(), 2U);
  EXPECT_TRUE(state.lines()[1].contains(" down ") && state.lines()[1].ends_with("; disk_full"));
}

TEST(FailureReport, names_the_kind_the_subjects_and_the_varied_settings) {
  const std::string text = report_with(bug_named("ack_before_commit"), "kind: safety; subjects: ");
  EXPECT_TRUE(text.contains("\nvaried: ") && text.contains(" apply_timeout=")) << text;
}

TEST(FailureReport, shows_the_clusters_of_a_drill_instead_of_the_main_one) {
  std::string text;
  for (int noise = 1; noise <= 20 && text.empty(); ++noise)
    text = report_with(bug_named("greatest_backup_name_wins"), "drill cluster ",
                       "lockstep-plan 1\nnodes 1\nset backup_drill=1\nnoise " +
                           std::to_string(noise) + "\n\n0.1 ready\n1 heal\n");
  EXPECT_TRUE(text.contains(": s1 ") && !text.contains("state at")) << text;
}

TEST(FailureReport, shows_the_restored_cluster_and_its_log) {
  std::string text;
  for (int noise = 1; noise <= 20 && text.empty(); ++noise)
    text = report_with(bug_named("failed_restore_uploads"), "drill cluster ",
                       "lockstep-plan 1\nnodes 1\nset backup=1\nnoise " + std::to_string(noise) +
                           "\n\n0.1 ready\n1 heal\n");
  EXPECT_TRUE(text.contains("starting without the backup")) << text;
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
