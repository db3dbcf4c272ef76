// The responses that the table of errors accepts, and what it takes them to promise.
#include "sim/features/sql/response_check.h"

#include <gtest/gtest.h>

#include "sim/oracles/errors.h"

namespace lockstep::sim {
namespace THIS_FILE {

bool is_accepted(const char* target, unsigned status, const char* body) {
  return objection_to_response(target, {.status = status, .headers = {}, .body = body}).empty();
}

TEST(ResponseCheck, accepts_only_the_errors_of_the_manual) {
  EXPECT_TRUE(is_accepted("/db/execute?queue", 503, "leader not found"));
  EXPECT_FALSE(is_accepted("/db/execute?queue", 421, "leader not found"));
  EXPECT_TRUE(is_accepted("/v2/pipeline", 503, R"({"code":"UNAVAILABLE"})"));
  EXPECT_FALSE(is_accepted("/v2/pipeline", 503, "request abandoned"));
  EXPECT_FALSE(is_accepted("/v2/pipeline", 503, R"({"code":"OUTCOME_UNKNOWN"})"));
  EXPECT_FALSE(is_accepted("/v3/cursor", 400, R"({"code":"NEW_ERROR"})"));
  EXPECT_FALSE(is_accepted("/v3/cursor", 503,
                           R"({"code":"UNAVAILABLE","message":"it may or may not take effect"})"));
}

TEST(TableOfErrors, takes_an_unlisted_request_error_as_a_promise_that_nothing_changed) {
  EXPECT_EQ(effect_of_request_error("timeout"), ErrorEffect::none);
  EXPECT_EQ(effect_of_request_error("timeout; it may or may not take effect"),
            ErrorEffect::unknown);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
