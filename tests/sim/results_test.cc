#include "sim/cli/results.h"

#include <gtest/gtest.h>

#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <string>

namespace lockstep::sim {
namespace THIS_FILE {

SweepResults results_with_text(const std::string& text) {
  SweepResults results;
  results.totals.seeds = 3;
  results.passed = {3, 1};
  results.failed[2] = {.violation = {"run timed out", text, TimePoint{} + milliseconds(1500)},
                       .hash = 0xab,
                       .settings = text,
                       .report = text,
                       .file = {}};
  return results;
}

const std::string kAwkwardText("<a b=\"c\">&]]>\0\x1b\xff\xef\xbf\xbf\xc3\xa4\n", 22);

TEST(SweepResults, json_is_valid_for_any_bytes) {
  const auto json = boost::json::parse(results_json(results_with_text(kAwkwardText), {}));
  EXPECT_EQ(json.at("ok"), false);
  EXPECT_EQ(json.at("seeds_run"), 3);
  const auto& failure = json.at("failures").at(0);
  EXPECT_EQ(failure.at("time_us"), 1'500'000);
  EXPECT_EQ(failure.at("hash"), "00000000000000ab");
  EXPECT_EQ(failure.at("replay"), "lockstep-sim --seed 2");
  EXPECT_EQ(failure.at("details"), "<a b=\"c\">&]]>\\u0000\\u001b\\xff\xef\xbf\xbf\xc3\xa4\n");
}

TEST(SweepResults, junit_escapes_what_xml_cannot_hold) {
  const std::string xml = results_junit(results_with_text(kAwkwardText), {});
  EXPECT_TRUE(xml.contains(
      ">&lt;a b=&quot;c&quot;&gt;&amp;]]&gt;\\u0000\\u001b\\xff\\uffff\xc3\xa4\n</failure>"))
      << xml;
}

TEST(SweepResults, junit_lists_seeds_in_order) {
  const std::string xml = results_junit(results_with_text("text"), {});
  EXPECT_TRUE(xml.contains("<testsuites tests=\"3\" failures=\"1\"")) << xml;
  EXPECT_LT(xml.find("\"seed 1\""), xml.find("\"seed 2\""));
  EXPECT_LT(xml.find("\"seed 2\""), xml.find("\"seed 3\""));
}

TEST(SweepResults, a_coverage_gap_is_a_failure) {
  SweepResults results;
  results.passed = {1};
  results.unexercised = {"bit rot"};
  const std::string xml = results_junit(results, {});
  EXPECT_TRUE(xml.contains("tests=\"2\" failures=\"1\"") && xml.contains("exercised: bit rot"));
  const auto json = boost::json::parse(results_json(results, {}));
  EXPECT_EQ(json.at("ok"), false);
  EXPECT_EQ(json.at("unexercised").at(0), "bit rot");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
