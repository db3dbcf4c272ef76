// Reads with few steps and long rows: all together hold a bounded amount, and none passes for
// short.
#include "sql/limits/read_share.h"

#include <gtest/gtest.h>

#include <list>

#include "sql/limits/memory_budget.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kHeavy[] = "SELECT length(zeroblob(20000000) || 'x') < 0 AS v";

class HeavyReads : public testing::Test {
 protected:
  // With a parameter of a megabyte, which SQLite never copies.
  Result<CommandResult> ask(const std::string& sql, const Asker& asker = {}) {
    wire::CommandWriter writer(wire::CommandKind::query, false, false, {});
    writer.statement(sql);
    if (sql.contains('?')) writer.parameter("", wire::BlobBytes{std::string(1u << 20, 'x')});
    return rig_.reader->query(writer.take(), asker);
  }
  std::optional<Errc> refusal_of(const std::string& sql, const Asker& asker = {}) {
    const auto result = ask(sql, asker);
    return result ? std::nullopt : std::optional(result.error().code);
  }
  static std::string repeated(int columns) {
    std::string sql = "SELECT ?1";
    for (int i = 1; i < columns; ++i) sql += ",?1";
    return sql;
  }

  const std::shared_ptr<MemoryBudget> memory_ = std::make_shared<MemoryBudget>(32u << 20);
  Rig rig_{{.memory = memory_}};
};

TEST_F(HeavyReads, are_refused_while_others_hold_all_and_light_ones_are_not) {
  {
    ReadShare other(memory_.get(), false);
    ASSERT_TRUE(other.covers(20u << 20));
    EXPECT_EQ(refusal_of(kHeavy), Errc::out_of_service);
    EXPECT_EQ(refusal_of("SELECT zeroblob(20000000)"), Errc::out_of_service);
    EXPECT_EQ(refusal_of(repeated(20)), Errc::out_of_service);
    EXPECT_EQ(rig_.query({"SELECT 1 AS v"}), "v [] 1");
  }
  for (int i = 0; i < 2; ++i) EXPECT_EQ(rig_.query({kHeavy}), "v [] 0");
}

// What connections hold may be its own request, and then it would be refused for ever.
TEST_F(HeavyReads, the_only_one_runs_whatever_connections_hold) {
  memory_->connections_hold(30u << 20);
  EXPECT_EQ(refusal_of(kHeavy), std::nullopt);
}

TEST(ReadShare, what_light_reads_keep_while_they_wait_is_bounded) {
  MemoryBudget budget(32u << 20);
  ReadShare one(&budget, false), other(&budget, false), third(&budget, false);
  EXPECT_TRUE(one.may_keep(10u << 20));
  EXPECT_TRUE(other.may_keep(10u << 20));
  EXPECT_FALSE(third.may_keep(10u << 20));
  EXPECT_FALSE(third.was_short());
}

TEST(ReadShare, one_that_is_parked_waits_for_the_budget_and_gives_it_back) {
  MemoryBudget budget(32u << 20);
  ReadShare::Parking parking;
  ReadShare one(&budget, false, &parking), other(&budget, false, &parking);
  EXPECT_TRUE(one.covers(10u << 20));
  EXPECT_EQ(budget.left_for_connections(), 32u << 20);
  parking.is_parked = true;
  ReadShare overdrawing(&budget, false, &parking), impatient(&budget, false, &parking);
  ASSERT_TRUE(other.covers(10u << 20));
  ASSERT_TRUE(overdrawing.covers(10u << 20));
  EXPECT_FALSE(impatient.covers(10u << 20));
  int moments = 0;
  parking.wait = [&] { return ++moments < 3 || overdrawing.may_keep(100); };
  EXPECT_TRUE(one.covers(10u << 20));
  EXPECT_EQ(moments, 3);
  EXPECT_FALSE(other.covers(20u << 20));
  EXPECT_FALSE(impatient.covers(10u << 20));
  EXPECT_EQ(moments, 3) << "a heavy one does not wait, nor one that has waited in vain";
}

TEST(ReadShare, of_parked_ones_that_all_have_some_and_want_more_one_gets_on) {
  MemoryBudget budget(32u << 20);
  ReadShare::Parking parking;
  parking.is_parked = true;
  std::list<ReadShare> reads;
  for (int i = 0; i < 4; ++i)
    ASSERT_TRUE(reads.emplace_back(&budget, false, &parking).covers(2u << 20));
  ASSERT_FALSE(budget.is_overdrawn());
  for (; !reads.empty(); reads.pop_front())
    for (const std::uint64_t bytes : {4u << 20, 8u << 20, 16u << 20})
      EXPECT_TRUE(reads.front().covers(bytes));
  EXPECT_EQ(budget.left_for_connections(), 32u << 20);
}

TEST(MemoryBudget, leaves_connections_what_reads_do_not_have_and_always_a_quarter) {
  MemoryBudget budget(100);
  ASSERT_TRUE(budget.grow_read(0, 40));
  EXPECT_EQ(budget.left_for_connections(), 60u);
  EXPECT_FALSE(budget.grow_read(0, 36));
  ASSERT_TRUE(budget.grow_read(40, 500));
  EXPECT_EQ(budget.left_for_connections(), 25u);
  budget.end_read(500);
  EXPECT_EQ(budget.left_for_connections(), 100u);
}

TEST_F(HeavyReads, fail_a_trial) {
  EXPECT_EQ(refusal_of(kHeavy, {.trial_steps = 3'000}), Errc::timeout);
  EXPECT_EQ(refusal_of(repeated(20), {.trial_steps = 1'000'000'000}), Errc::timeout);
}

TEST_F(HeavyReads, have_no_row_of_gigabytes) {
  EXPECT_EQ(show(ask(repeated(2000)).value()), "?!result too large");
}

TEST_F(HeavyReads, are_those_with_long_columns_too) {
  rig_.run({"CREATE TABLE t(a " + std::string(500'000, 't') + ")"});
  ReadShare other(memory_.get(), false);
  ASSERT_TRUE(other.covers(20u << 20));
  EXPECT_EQ(refusal_of("SELECT a,a,a,a,a,a,a,a,a,a,a,a,a,a,a,a FROM t"), Errc::out_of_service);
  EXPECT_EQ(refusal_of("SELECT a FROM t"), std::nullopt);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
