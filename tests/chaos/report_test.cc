#include "chaos/run/report.h"

#include <gtest/gtest.h>

namespace lockstep::chaos {
namespace THIS_FILE {

TEST(Report, tells_what_was_broken_and_what_is_wrong) {
  check::Operation read;
  read.client = 3;
  read.key = "x<1>";
  read.value = "7";
  read.called = 1'000'000'000;
  read.returned = 1'200'000'000;
  read.outcome = check::Outcome::ok;
  const check::History history{
      .operations = {read}, .log = {}, .unit = check::TimeUnit::nanosecond};
  const Verdict verdict{
      Cause::not_linearizable, "not linearizable\nread & write", {{3, read.called}}};
  const std::vector<Place> places{{.name = "n1", .address = "10.0.0.1"}};
  const std::vector<Entry> faults{
      {.at = seconds(1), .fault = "kill", .where = "n1", .stage = Stage::asked, .words = "kill -9"},
      {.at = seconds(2),
       .fault = "kill",
       .where = "n1",
       .stage = Stage::installed,
       .words = "signal 9"},
      {.at = seconds(3),
       .fault = "kill",
       .where = "n1",
       .stage = Stage::effective,
       .words = "down"},
      {.at = seconds(4), .fault = "kill", .where = "n1", .stage = Stage::healed, .words = "pid 5"}};
  const std::string page = render_report({.title = "seed 7",
                                          .command = "lockstep-chaos swarm --seed=7",
                                          .verdict = verdict,
                                          .places = places,
                                          .faults = faults,
                                          .history = history,
                                          .clients = 4});
  for (const char* part : {"seed 7", "BUG", "read &amp; write", "swarm --seed=7", "class=\"bad\"",
                           "x&lt;1&gt;", "<td>signal 9<td>down<td>pid 5"})
    EXPECT_TRUE(page.contains(part)) << part;
  EXPECT_FALSE(page.contains("http")) << "it needs nothing from elsewhere";
}

TEST(Report, text_from_nodes_stays_text_and_an_idle_spare_node_shows_no_fault) {
  const std::string hostile = "<script>\x1b[2J";
  const Verdict verdict{Cause::impossible_answer, "invalid response\n" + hostile};
  const std::vector<Place> places{{.name = hostile, .address = ""}, {.name = "n4", .address = ""}};
  const std::vector<Entry> faults{
      {.fault = "kill-all", .where = "all", .stage = Stage::asked, .words = hostile},
      {.fault = "kill-all", .where = "all", .stage = Stage::installed, .words = hostile}};
  const std::string page = render_report({.title = "seed 7",
                                          .command = hostile,
                                          .verdict = verdict,
                                          .places = places,
                                          .faults = faults,
                                          .history = {},
                                          .spare = &places.back()});
  EXPECT_FALSE(page.contains("<script"));
  EXPECT_FALSE(page.contains('\x1b'));
  EXPECT_TRUE(page.contains("invalid response\n&lt;script&gt;\\x1b[2J"));
  ASSERT_TRUE(page.contains(">kill-all</text>"));
  EXPECT_EQ(page.find(">kill-all</text>"), page.rfind(">kill-all</text>"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
