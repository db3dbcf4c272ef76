// Reads with few steps and long rows: all together hold a bounded amount, and none passes for
// short.
#include "sql/limits/read_share.h"

#include <gtest/gtest.h>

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
  MemoryReservation request(memory_.get(), MemoryFor::request);
  ASSERT_TRUE(request.grow_to(24u << 20));
  EXPECT_EQ(refusal_of(kHeavy), std::nullopt);
}

TEST(MemoryBudget, requests_leave_an_eighth_to_responses) {
  MemoryBudget budget(800);
  MemoryReservation first(&budget, MemoryFor::request);
  MemoryReservation second(&budget, MemoryFor::request);
  MemoryReservation response(&budget, MemoryFor::answer);
  EXPECT_TRUE(first.grow_to(400));
  EXPECT_FALSE(second.grow_to(301));
  EXPECT_TRUE(second.grow_to(300));
  EXPECT_FALSE(response.grow_to(101));
  EXPECT_TRUE(response.grow_to(100));
  EXPECT_EQ(budget.used(), 800u);
  first.release();
  EXPECT_TRUE(second.grow_to(600));
}

TEST(MemoryBudget, of_two_reservations_that_outgrow_it_the_second_succeeds) {
  MemoryBudget budget(800);
  MemoryReservation first(&budget, MemoryFor::request);
  MemoryReservation second(&budget, MemoryFor::request);
  ASSERT_TRUE(first.grow_to(300) && second.grow_to(300));
  EXPECT_FALSE(first.grow_to(600));
  EXPECT_TRUE(second.grow_to(600));
}

TEST(MemoryBudget, one_reservation_takes_at_most_three_quarters_and_returns_them) {
  MemoryBudget budget(800);
  {
    MemoryReservation largest(&budget, MemoryFor::request);
    EXPECT_TRUE(largest.grow_to(5'000));
    EXPECT_EQ(budget.used(), 600u);
  }
  EXPECT_EQ(budget.used(), 0u);
}

TEST(MemoryBudget, responses_keep_their_eighth_when_the_only_read_overdraws) {
  MemoryBudget budget(800);
  MemoryReservation request(&budget, MemoryFor::request);
  MemoryReservation read(&budget, MemoryFor::read);
  ASSERT_TRUE(request.grow_to(600));
  ASSERT_TRUE(read.grow_to(600));
  EXPECT_FALSE(MemoryReservation(&budget, MemoryFor::read).grow_to(1));
  EXPECT_FALSE(MemoryReservation(&budget, MemoryFor::request).grow_to(1));
  EXPECT_TRUE(MemoryReservation(&budget, MemoryFor::answer).grow_to(100));
}

TEST_F(HeavyReads, a_count_of_many_pages_fails_a_trial_although_it_takes_few_steps) {
  rig_.run({"CREATE TABLE t(v)",
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n LIMIT 600) "
            "INSERT INTO t SELECT zeroblob(3000) FROM n"});
  EXPECT_EQ(refusal_of("SELECT count(*) FROM t", {.trial_steps = 3'000}), Errc::not_short);
  EXPECT_EQ(refusal_of("SELECT 1 FROM t WHERE rowid = 7", {.trial_steps = 3'000}), std::nullopt);
  EXPECT_EQ(rig_.query({"SELECT count(*) AS n FROM t"}), "n [] 600");
}

TEST_F(HeavyReads, fail_a_trial) {
  EXPECT_EQ(refusal_of(kHeavy, {.trial_steps = 3'000}), Errc::not_short);
  EXPECT_EQ(refusal_of(repeated(20), {.trial_steps = 1'000'000'000}), Errc::not_short);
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
