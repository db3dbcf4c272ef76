#include "base/outcome.h"

#include <gtest/gtest.h>

#include "base/outcome_texts.h"

namespace lockstep {
namespace THIS_FILE {

TEST(Outcome, a_name_of_a_later_release_promises_nothing) {
  EXPECT_EQ(effect_named("none"), Effect::none);
  EXPECT_EQ(effect_named("executed"), Effect::executed);
  EXPECT_EQ(effect_named("deferred"), Effect::unknown);
  EXPECT_EQ(effect_named(""), Effect::unknown);
  EXPECT_EQ(reason_named("operator"), Reason::by_operator);
  EXPECT_EQ(reason_named("key-expired"), Reason::key_expired);
  EXPECT_EQ(reason_named("weather"), Reason::none);
}

TEST(Outcome, without_the_header_an_unlisted_text_means_unknown) {
  const auto effect = [](unsigned status, const char* text) {
    return outcome_of_unmarked(status, text).effect;
  };
  EXPECT_EQ(effect(503, "leader not found\n"), Effect::none);
  EXPECT_EQ(effect(503, "node 2 is out of service: it has lost its data\n"), Effect::none);
  EXPECT_EQ(effect(500, "cannot load the file: it is cut short\n"), Effect::none);
  EXPECT_EQ(effect(400, "anything"), Effect::none);
  EXPECT_EQ(effect(200, "the request was executed, but the results are too large"),
            Effect::executed);
  EXPECT_EQ(effect(200, "leadership lost while committing log"), Effect::unknown);
  EXPECT_EQ(effect(503, "leadership lost while committing log\n"), Effect::unknown);
  EXPECT_EQ(effect(503, "<html>No server is available</html>"), Effect::unknown);
  EXPECT_EQ(effect(200, "out of memory; it may or may not take effect"), Effect::unknown);
  EXPECT_EQ(effect(408, "queue wait timeout"), Effect::unknown);
  EXPECT_EQ(effect(502, "leader not found"), Effect::unknown);
}

TEST(Outcome, a_users_text_inside_an_error_decides_nothing) {
  for (const std::string quoted : {"leader not found", "may or may not", "disk is full"})
    EXPECT_EQ(outcome_of_text("transaction left open by the request: rolled back (" + quoted + ')'),
              (WriteOutcome{Effect::executed, Reason::left_open}));
  EXPECT_EQ(outcome_of_text("RAISE: leader not found"), std::nullopt);
}

}  // namespace THIS_FILE
}  // namespace lockstep
