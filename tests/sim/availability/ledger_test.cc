// The comparison of what applications were told with what is stored.
#include "sim/features/service/ledger.h"

#include <gtest/gtest.h>

#include <string_view>

namespace lockstep::sim {
namespace THIS_FILE {

constexpr std::string_view kNotOnce = "commit not applied exactly once";

std::string_view rule_for(check::Outcome outcome, const StoredWrites& stored) {
  const WriteLedger ledger = {{.events = 2, .counter = 7, .outcome = outcome, .keys = {4, 6}}};
  const auto mismatch = compare_ledger(ledger, stored);
  return mismatch ? mismatch->rule.name() : "";
}

StoredWrites stored_once() {
  return {.keys = {{0, {4, 6}}}, .counters = {{7, 1}}};
}

TEST(WriteLedger, the_outcome_decides_whether_a_write_must_be_stored) {
  using enum check::Outcome;
  EXPECT_EQ(rule_for(ok, stored_once()), "");
  EXPECT_EQ(rule_for(ok, {}), kNotOnce);
  EXPECT_EQ(rule_for(fail, stored_once()), kNotOnce);
  EXPECT_EQ(rule_for(fail, {}), "");
  EXPECT_EQ(rule_for(info, stored_once()), "");
  EXPECT_EQ(rule_for(info, {}), "");
}

TEST(WriteLedger, a_write_with_an_unknown_outcome_is_stored_whole_and_at_most_once) {
  using enum check::Outcome;
  EXPECT_EQ(rule_for(info, {.keys = {{0, {4}}}, .counters = {{7, 1}}}), kNotOnce);
  EXPECT_EQ(rule_for(info, {.keys = {{0, {4, 6, 8, 9}}}, .counters = {{7, 2}}}), kNotOnce);
  EXPECT_EQ(rule_for(info, {.keys = {{0, {4, 6}}}, .counters = {}}), kNotOnce);
  EXPECT_EQ(rule_for(info, {.keys = {}, .counters = {{7, 1}}}), kNotOnce);
}

TEST(WriteLedger, stored_keys_must_be_those_of_the_responses) {
  EXPECT_EQ(rule_for(check::Outcome::ok, {.keys = {{0, {4, 5}}}, .counters = {{7, 1}}}),
            "stored key differs from the response");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
