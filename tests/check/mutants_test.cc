// Each judge with a mistake in it must be found out by the tests that are there to judge it: else
// they would say nothing of the judge without one.
#include <gtest/gtest.h>

#include <functional>

#include "base/bugs.h"
#include "sim/check/levels/levels.h"
#include "sim/check/linear/linear.h"
#include "sim/check/txn/isolation.h"
#include "tests/check/brute_force.h"
#include "tests/check/cluster_history.h"
#include "tests/check/random_history.h"
#include "tests/check/random_lists.h"

namespace lockstep::check {
namespace THIS_FILE {

// In how many of the cases the judge is wrong.
int mistakes(int cases, const std::function<bool(Rng&)>& is_wrong) {
  int count = 0;
  Rng rng(11);
  for (int i = 0; i < cases; ++i) count += is_wrong(rng) ? 1 : 0;
  return count;
}

void expect_found(Bug bug, int cases, const std::function<bool(Rng&)>& is_wrong) {
  EXPECT_EQ(mistakes(cases, is_wrong), 0);
  switch_bug_on(bug);
  EXPECT_GT(mistakes(cases, is_wrong), 0) << bug_name(bug);
  switch_bug_on(Bug::none);
}

TEST(Mutants, a_judge_of_registers_that_skips_reads_is_found_out) {
  expect_found(bug_named("judge_skips_nil_reads"), 2'000, [](Rng& rng) {
    const History history = random_history(rng, {.wrong_percent = 40});
    const bool expected = brute_force_linearizable(history, Model::reg, std::nullopt);
    const auto result = check_linear(history, Model::reg, std::nullopt);
    return (result->verdict == Verdict::valid) != expected;
  });
}

TEST(Mutants, a_judge_of_levels_that_forgets_acknowledgements_is_found_out) {
  expect_found(bug_named("judge_forgets_acks"), 150, [](Rng& rng) {
    History history = cluster_history(rng, {.operations = 160});
    if (!break_history(rng, Break::stale_read, history)) return false;
    return check_levels(history, std::nullopt)->violation_count == 0;
  });
}

TEST(Mutants, a_judge_of_transactions_that_skips_empty_lists_is_found_out) {
  expect_found(bug_named("judge_skips_empty_lists"), 2'000, [](Rng& rng) {
    const ListHistory history = random_lists(rng, {.store = Store::stale});
    const bool found =
        check_isolation(history).at(Isolation::serializable).verdict != Verdict::invalid;
    return found != brute_force_serializable(history, false);
  });
}

}  // namespace THIS_FILE
}  // namespace lockstep::check
