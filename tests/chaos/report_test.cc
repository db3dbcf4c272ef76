#include "chaos/report/report.h"

#include <gtest/gtest.h>

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "chaos/report/call_figures.h"
#include "chaos/report/fault_spans.h"

namespace lockstep::chaos {
namespace THIS_FILE {

using check::Outcome;
constexpr std::int64_t kMs = 1'000'000;

struct Page {
  std::string text;
  [[nodiscard]] boost::json::value data(const std::string& id) const {
    const std::size_t begin = text.find('>', text.find("id=\"" + id + "\">")) + 1;
    return boost::json::parse(text.substr(begin, text.find("</script>", begin) - begin));
  }
};

Page page_of(const Verdict& verdict, const std::vector<Call>& calls,
             const std::vector<Entry>& faults = {}) {
  return {render_report({.title = "seed 7",
                         .command = "lockstep-chaos run --seed=7",
                         .verdict = verdict,
                         .places = {{.name = "n1", .address = ""}},
                         .roles = {},
                         .faults = faults,
                         .calls = calls,
                         .history = {},
                         .lanes = 4,
                         .healed = seconds(3),
                         .noticed = seconds(3)})};
}

Call call(std::uint64_t client, std::int64_t from_ms, std::int64_t to_ms,
          Outcome outcome = Outcome::ok) {
  return {.client = client, .called = from_ms * kMs, .returned = to_ms * kMs, .outcome = outcome};
}

TEST(Report, marks_the_operations_that_the_verdict_names_by_identity_or_by_time) {
  const Verdict verdict{Cause::not_linearizable,
                        "not linearizable\nby process 2, 1.100000 s to 1.300000 s",
                        {{1, 1000 * kMs}}};
  const auto run =
      page_of(verdict, {call(0, 0, 5), call(1, 1000, 1200), call(2, 1100, 1300), call(0, 5, 4000)})
          .data("run");
  EXPECT_EQ(run.at("headline"), "seed 7: BUG, not linearizable");
  EXPECT_EQ(run.at("marked"), (boost::json::array{1, 2}));
  EXPECT_EQ(run.at("violation_us"), 1'300'000);
}

TEST(Report, a_bug_without_operations_is_placed_where_it_was_noticed) {
  const std::vector<Call> calls{call(0, 0, 9000)};
  EXPECT_EQ(page_of({Cause::node_ended, "n1 exited"}, calls).data("run").at("violation_us"),
            3'000'000);
  EXPECT_FALSE(page_of({}, calls).data("run").as_object().contains("violation_us"));
}

TEST(Report, a_long_run_keeps_the_operations_before_the_violation) {
  std::vector<Call> calls;
  for (std::int64_t i = 0; i < std::int64_t{kDrawnCallsMax} + 10; ++i)
    calls.push_back(call(0, i, i + 1));
  calls[3].invalid = true;
  const Page page = page_of({Cause::impossible_answer, "invalid response"}, calls);
  const auto events = page.data("events").as_array();
  EXPECT_EQ(events.size(), kDrawnCallsMax);
  EXPECT_EQ(events.at(0).at("op"), 0);
  EXPECT_TRUE(page.text.contains("operations: 50010 ok"));
}

TEST(Report, text_from_nodes_stays_text) {
  const std::string hostile = "</script><b>\x1b[2J";
  Call failed = call(0, 0, 1, Outcome::fail);
  failed.error = hostile;
  const Page page =
      page_of({Cause::impossible_answer, hostile}, {failed},
              {{.fault = "kill", .where = "n1", .stage = Stage::asked, .words = hostile},
               {.fault = "kill", .where = "n1", .stage = Stage::installed, .words = hostile}});
  EXPECT_FALSE(page.text.contains("<b>") || page.text.contains('\x1b'));
  EXPECT_EQ(page.data("run").at("table").at(1).at(3), "</script><b>\\u001b[2J");
}

TEST(FaultSpans, overlapping_faults_end_with_their_own_healing) {
  const auto entry = [](int at, const char* fault, const char* where, Stage stage) {
    return Entry{
        .at = seconds(at), .fault = fault, .where = where, .stage = stage, .words = "seen"};
  };
  const auto spans = fault_spans(
      {entry(1, "partition", "n1", Stage::asked), entry(2, "kill", "n1", Stage::asked),
       entry(2, "kill", "n1", Stage::effective), entry(3, "kill", "n2", Stage::asked),
       entry(4, "kill", "n1", Stage::healed), entry(5, "partition", "n1", Stage::healed)},
      seconds(9));
  ASSERT_EQ(spans.size(), 3U);
  EXPECT_EQ(spans[0].end, seconds(5));
  EXPECT_EQ(spans[0].effective, std::nullopt);
  EXPECT_EQ(spans[1].end, seconds(4));
  EXPECT_EQ(spans[1].effective, seconds(2));
  EXPECT_EQ(spans[2].end, seconds(9));
}

TEST(CallFigures, count_by_the_time_of_completion_and_measure_only_successes) {
  const auto load = load_over_time(
      {call(0, 0, 10), call(1, 0, 20), call(2, 0, 90), call(0, 10, 250, Outcome::info)},
      milliseconds(100));
  ASSERT_EQ(load.size(), 3U);
  EXPECT_EQ(load[0].ok, 3U);
  EXPECT_EQ(load[0].median, milliseconds(20));
  EXPECT_EQ(load[0].max, milliseconds(90));
  EXPECT_EQ(load[2].unknown, 1U);
  EXPECT_EQ(load[2].max, Duration());
  EXPECT_LE(seconds(3600) / plot_interval(seconds(3600)), 600);
}

TEST(CallFigures, a_write_is_linearized_after_the_reads_of_the_value_before_it) {
  check::History history{.operations = {}, .log = {{1, "k", "a"}, {2, "k", "b"}}};
  const auto add = [&history](check::Kind kind, const char* value, int from, int to) {
    check::Operation& added = history.operations.emplace_back();
    added.kind = kind;
    added.key = "k";
    added.value = value;
    added.called = from;
    added.returned = to;
    added.outcome = Outcome::ok;
  };
  add(check::Kind::write, "a", 1, 2);
  add(check::Kind::write, "b", 3, 9);
  add(check::Kind::read, "a", 5, 6);
  EXPECT_EQ(linearization_points(history), (Points{{{0, 1}, 1}, {{0, 3}, 5}, {{0, 5}, 5}}));
  add(check::Kind::read, "a", 10, 11);
  EXPECT_FALSE(linearization_points(history).contains({0, 3}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::chaos
