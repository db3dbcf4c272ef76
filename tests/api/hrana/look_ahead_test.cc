#include "api/hrana/look_ahead.h"

#include <gtest/gtest.h>

#include "tests/api/hrana/requests.h"
#include "wire/command.h"

namespace lockstep::api::hrana {
namespace THIS_FILE {

using namespace requests;

node::LookAhead unlimited(bool is_autocommit = false) {
  return {.is_autocommit = is_autocommit, .statements_max = SIZE_MAX, .bytes_max = SIZE_MAX};
}

// The predicted statements, separated by spaces.
std::string predicted(const Pipeline& all, std::vector<StepOutcome> outcomes = {},
                      bool is_autocommit = false, std::string_view script = {}) {
  const std::vector<StepOutcome> before = outcomes;
  std::string texts;
  for (const std::string& command :
       Predictor().predict(all, {.outcomes = outcomes, .script = script}, unlimited(is_autocommit)))
    texts += (texts.empty() ? "" : " ") + std::string(wire::first_sql_of(command));
  EXPECT_EQ(outcomes, before);
  return texts;
}

Pipeline long_batch(std::size_t steps) {
  const Step insert{.command = command_of("INSERT INTO t(a, b) VALUES(1, 'some text')")};
  return {.operations = {{.kind = Operation::Kind::batch, .steps = std::vector(steps, insert)}}};
}

TEST(HranaLookAhead, conditions_see_real_outcomes_and_assume_success_for_the_rest) {
  const Pipeline all =
      pipeline({batch({step("A"), step("B"), step("C", ok(0)), step("D", ok(1)), step("E", ok(2)),
                       step("F", negation(ok(3))), step("G", of_type("is_autocommit"))})});
  EXPECT_EQ(predicted(all, {StepOutcome::ok}), "C D E");
  EXPECT_EQ(predicted(all, {StepOutcome::error}, true), "D G");
}

TEST(HranaLookAhead, crosses_requests_until_one_describes) {
  EXPECT_EQ(predicted(pipeline({execute("A"), of_type("get_autocommit"), sequence("B; C"),
                                batch({step("D"), step("E", ok(0))}), execute("F"),
                                R"({"type":"describe","sql":"G"})", execute("H")})),
            "B; C D E F");
  EXPECT_EQ(predicted(pipeline({sequence("A; B;"), execute("C")}), {}, false, " B;"), "B; C");
}

TEST(HranaLookAhead, a_stored_text_takes_the_place_of_its_id) {
  Pipeline all = pipeline({execute("A"), R"({"type":"execute","stmt":{"sql_id":1}})"});
  all.operations[1].steps[0].stored.text = std::make_shared<const std::string>("B");
  EXPECT_EQ(predicted(all), "B");
}

TEST(HranaLookAhead, ends_before_a_statement_that_is_too_long) {
  const std::string huge = "SELECT '" + std::string(kLookAheadBytesMax(), ';') + "'";
  EXPECT_EQ(predicted(pipeline({execute("A"), execute("B"), execute(huge), execute("C")})), "B");
  EXPECT_EQ(predicted(pipeline({execute("A"), sequence("B;" + huge + ";"), execute("C")})), "B;");
}

TEST(HranaLookAhead, one_prediction_covers_a_thousand_short_statements) {
  std::vector<StepOutcome> outcomes;
  EXPECT_EQ(Predictor().predict(long_batch(1'000), {.outcomes = outcomes}, unlimited()).size(),
            999U);
}

TEST(HranaLookAhead, keeps_the_limits_of_the_stream) {
  const Pipeline all = long_batch(10);
  const std::size_t bytes = all.operations.front().steps.front().command.size();
  const auto count = [&all](const node::LookAhead& wanted) {
    std::vector<StepOutcome> outcomes;
    return Predictor().predict(all, {.outcomes = outcomes}, wanted).size();
  };
  EXPECT_EQ(count({.statements_max = 3, .bytes_max = SIZE_MAX}), 3U);
  EXPECT_EQ(count({.statements_max = 9, .bytes_max = 3 * bytes - 1}), 2U);
}

TEST(HranaLookAhead, work_stays_linear_if_every_statement_fails) {
  constexpr std::size_t kSteps = 20'000;
  const Pipeline all = long_batch(kSteps);
  Predictor look_ahead;
  std::vector<StepOutcome> outcomes;
  std::size_t commands = 0;
  for (const Step& each : all.operations.front().steps) {
    look_ahead.passed(each);
    commands += look_ahead.predict(all, {.outcomes = outcomes}, unlimited()).size();
    outcomes.push_back(StepOutcome::error);
  }
  EXPECT_GT(commands, kSteps);
  EXPECT_LT(commands, 3 * kSteps);
}

}  // namespace THIS_FILE
}  // namespace lockstep::api::hrana
