#include "sim/run/explain/failure_report.h"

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

#include "base/bugs.h"
#include "base/check.h"
#include "sim/run/sweep.h"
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
  const std::string text = report_of(Bug::votes_twice, "two votes in one term");
  EXPECT_TRUE(text.contains("expected: A node votes for at most one candidate")) << text;
  EXPECT_GE(occurrences(text, "send RequestVoteReply"), 2U) << text;
}

TEST(FailureReport, looks_back_to_both_executions_of_a_duplicated_write) {
  const std::string text = report_of(Bug::forward_retried, "history contradicts the committed log");
  EXPECT_GE(occurrences(text, "execute index="), 2U) << text;
  EXPECT_TRUE(text.contains("client  invoke")) << text;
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
  const std::string text = explain_failure(options, *failure);
  for (const char* part : {"at 8.000000 s: simulator process crashed", "\ncluster: nodes ",
                           "CHECK failed: world.size() == 0", "\n  n1 ", "\n  7."})
    EXPECT_TRUE(text.contains(part)) << part << " is not in\n" << text;
  std::stringstream history;
  history << std::ifstream(options.histories + "/2.jsonl").rdbuf();
  EXPECT_GT(std::ranges::count(history.str(), '\n'), 10);
  std::filesystem::remove_all(options.histories);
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

}  // namespace THIS_FILE
}  // namespace lockstep::sim
