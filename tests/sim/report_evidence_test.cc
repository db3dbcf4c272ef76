// The errors of clients and the start of a long wait in a failure report, from made-up traces.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "sim/report/client_errors.h"
#include "sim/report/failure_report.h"

namespace lockstep::sim {
namespace THIS_FILE {

TimePoint at(int second) {
  return TimePoint(seconds(second));
}

TraceEvent response(int second, const char* node, unsigned status, const std::string& body) {
  return {0, at(second), EventKind::http, "response", node, {{"status", status}, {"text", body}}};
}

TEST(ClientErrors, are_grouped_by_status_and_message_with_the_recent_ones_first) {
  ClientErrors errors;
  for (int i = 0; i < 3; ++i) errors.add({0, at(1), EventKind::http, "refused", "n3", {}});
  errors.add(response(2, "n1", 200, R"({"results":[{"rows_affected":1}]})"));
  errors.add(response(3, "n2", 503, "index 9 is not applied\n"));
  errors.add(response(18, "n1", 200, R"({"results":[{"error":"near \"x\": syntax error"}]})"));
  errors.add(response(19, "n1", 200, R"([{"type":"error","error":{"message":"expired","code")"));
  errors.add(response(20, "n1", 503, "index 10 is not applied\n"));
  const std::vector<std::string> expected = {
      "errors that clients received: 7",
      "  2 x at 3.000000 to 20.000000 s on n1,n2: 503 index 9 is not applied",
      "  1 x at 19.000000 s on n1: 200 expired",
      "  1 x at 18.000000 s on n1: 200 near \"x\": syntax error",
      "  3 x at 1.000000 to 1.000000 s on n3: connection refused"};
  EXPECT_EQ(errors.lines(at(20), 4), expected);
  EXPECT_TRUE(errors.lines(at(20), 1).at(0).contains("1 of 4 kinds"));
}

TEST(ClientErrors, a_response_after_the_timeout_was_not_received) {
  ClientErrors errors;
  errors.add({0, at(1), EventKind::http, "timeout", "n1", {{"id", 7}}});
  errors.add({0, at(2), EventKind::http, "response", "n1", {{"id", 7}, {"status", 503}}});
  const auto table = errors.table({});
  ASSERT_EQ(table.size(), 2U);
  EXPECT_EQ(table[1].back(), "no response before the client's timeout");
}

TEST(ClientErrors, escape_control_characters_and_bound_their_groups) {
  ClientErrors errors;
  EXPECT_TRUE(errors.lines({}, 3).empty());
  errors.add(response(1, "n1", 400, "\x1b[2J"));
  EXPECT_FALSE(errors.lines({}, 3).at(1).contains('\x1b'));
  for (std::size_t i = 1; i < 290; ++i) errors.add(response(1, "n1", 400, std::string(i, 'x')));
  const auto table = errors.table({});
  EXPECT_EQ(table.size(), 202U);
  EXPECT_EQ(table.at(1).at(0) + " " + table.at(1).at(3), "90 other errors");
}

// A fault at 9 s is healed at 10 s, and elections fail from then on.
std::string report_of_stall(std::string text) {
  SeedReport report;
  report.violation = Violation{"no progress", std::move(text), at(100)};
  Evidence evidence(*report.violation);
  evidence.add({0, at(9), EventKind::fault, "lose_disk", "n2", {}});
  evidence.add({0, at(10), EventKind::heal, "all", "", {}});
  for (int second = 12; second < 100; ++second) {
    evidence.add({0, at(second), EventKind::role, "leader", "n1", {{"term", second}}});
    evidence.add(response(second, "n1", 503, "leader not found"));
  }
  return failure_report(report, &evidence, "replay");
}

TEST(FailureReport, of_a_stall_leads_with_the_events_before_the_wait) {
  for (const char* actual : {"the cluster did not converge within 90 s: n1", "nothing happens"}) {
    const std::string text = report_of_stall(actual);
    std::size_t position = 0;
    for (const char* part :
         {"start of the wait, at 10.000000 s:\n  9.000000 n2 fault   lose_disk",
          "state at 100.000000 s", "88 x at 12.000000 to 99.000000 s on n1: 503 leader not found",
          "during the wait", "leader term=99", "--from 9.000000 --to 11.000000"}) {
      position = text.find(part, position);
      ASSERT_NE(position, std::string::npos) << part << " is not in its place in\n" << text;
    }
    EXPECT_LE(std::ranges::count(text, '\n'), std::ptrdiff_t{kReportLinesMax});
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
