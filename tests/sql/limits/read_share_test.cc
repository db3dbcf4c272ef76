// Reads with few steps and long rows: all together hold a bounded amount, and none passes for
// short.
#include "sql/limits/read_share.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include "sql/engine/reader.h"
#include "sql/limits/memory_budget.h"
#include "sql/stream.h"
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

// Row 1 has a blob of 8 MB, and row 2 a text of that size. The parameter says whether they are in
// the main file or still in the WAL.
class LargeValues : public HeavyReads, public testing::WithParamInterface<bool> {
 protected:
  static constexpr std::uint64_t kTrialSteps = 3'000;

  void SetUp() override {
    rig_.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES (CAST(hex(zeroblob(4000000)) AS BLOB))",
              "INSERT INTO t VALUES (hex(zeroblob(4000000)))", "INSERT INTO t VALUES ('old')"});
    if (GetParam()) {
      ASSERT_TRUE(rig_.database->checkpoint(Checkpoint::restart_wal));
    }
    ASSERT_EQ(rig_.query({"SELECT v FROM t WHERE rowid = 3"}), "v [] 'old'");
    rig_.disk.before_each([this] { ++disk_calls_; });
  }
  void TearDown() override { rig_.disk.before_each(nullptr); }

  std::string read_in(ReadSnapshot& snapshot, const std::string& sql, std::uint64_t trial_steps) {
    StreamRead read{.state = {}, .snapshot = &snapshot};
    const auto result = rig_.reader->query(command({sql}, {.kind = wire::CommandKind::request}),
                                           {.trial_steps = trial_steps, .stream_read = &read});
    if (!result) return result.error().text;
    return show({.statements = {read.outcome.value().result}, .error = {}});
  }

  unsigned disk_calls_ = 0;
};
INSTANTIATE_TEST_SUITE_P(InMainFile, LargeValues, testing::Bool());

TEST_P(LargeValues, fail_a_trial_before_they_are_read) {
  for (const std::string row : {"1", "2"}) {
    for (const std::string value : {"v", "length(v || 'x')"}) {
      disk_calls_ = 0;
      const std::string sql = "SELECT " + value + " FROM t WHERE rowid = " + row;
      EXPECT_EQ(refusal_of(sql, {.trial_steps = kTrialSteps}), Errc::not_short);
      EXPECT_LT(disk_calls_, 5U) << sql;
      EXPECT_EQ(memory_->used(), 0U);
    }
    EXPECT_EQ(rig_.query({"SELECT length(v || 'x') AS n FROM t WHERE rowid = " + row}),
              "n [] 8000001");
    EXPECT_GT(disk_calls_, 50U);
  }
}

TEST_P(LargeValues, do_not_end_the_snapshot_of_a_transaction_when_they_fail_a_trial) {
  const std::string large = "SELECT length(v || 'x') AS n FROM t WHERE rowid = 1";
  ReadSnapshot snapshot;
  EXPECT_EQ(read_in(snapshot, "SELECT v FROM t WHERE rowid = 3", kTrialSteps), "v [] 'old'");
  rig_.run({"UPDATE t SET v = 'new'"});
  disk_calls_ = 0;
  EXPECT_EQ(read_in(snapshot, large, kTrialSteps), "not short");
  EXPECT_LT(disk_calls_, 5U);
  EXPECT_EQ(read_in(snapshot, "SELECT v FROM t WHERE rowid = 3", kTrialSteps), "v [] 'old'");
  EXPECT_EQ(read_in(snapshot, large, 0), "n [] 8000001");
  snapshot.end();
  EXPECT_EQ(read_in(snapshot, large, kTrialSteps), "n [] 4");
  snapshot.end();
}

TEST_P(LargeValues, fail_the_trial_of_a_whole_request_in_one_transaction) {
  const std::string request =
      command({"SELECT v FROM t WHERE rowid = 3", "SELECT length(v || '') AS n FROM t", "SELECT 1"},
              {.kind = wire::CommandKind::query, .transaction = true});
  EXPECT_EQ(rig_.reader->query(request, {.trial_steps = kTrialSteps}).error().code,
            Errc::not_short);
  EXPECT_EQ(show(rig_.reader->query(request, {}).value()),
            "v [] 'old'; n [] 8000000 / 8000000 / 3; 1 [] 1");
}

TEST_P(LargeValues, wait_for_the_memory_budget_only_in_the_long_pool) {
  const std::string sql = "SELECT length(v || v || v) AS n FROM t WHERE rowid = 1";
  {
    ReadShare other(memory_.get(), false);
    ASSERT_TRUE(other.covers(20U << 20U));
    EXPECT_EQ(refusal_of(sql, {.trial_steps = kTrialSteps}), Errc::not_short);
    EXPECT_EQ(refusal_of(sql), Errc::out_of_service);
  }
  EXPECT_EQ(rig_.query({sql}), "n [] 24000000");
}

// The function does what sqlite-vec does, which does not expect either call to fail.
TEST_P(LargeValues, can_be_read_through_a_blob_handle_after_a_trial_has_failed) {
  const auto read_blob = [](sqlite3_context* context, int, sqlite3_value**) {
    sqlite3_blob* blob = nullptr;
    ASSERT_EQ(sqlite3_blob_open(sqlite3_context_db_handle(context), "main", "t", "v", 1, 0, &blob),
              SQLITE_OK);
    const int size = sqlite3_blob_bytes(blob);
    void* const bytes = sqlite3_malloc(size);
    ASSERT_NE(bytes, nullptr);
    *static_cast<int*>(sqlite3_user_data(context)) = sqlite3_blob_read(blob, bytes, size, 0);
    sqlite3_free(bytes);
    sqlite3_blob_close(blob);
  };
  int code = -1;
  sqlite3* const db = dynamic_cast<ConnectionReader&>(*rig_.reader).connection().handle();
  ASSERT_EQ(sqlite3_create_function(db, "abs", 0, SQLITE_UTF8, &code, read_blob, nullptr, nullptr),
            SQLITE_OK);
  EXPECT_EQ(refusal_of("SELECT abs()", {.trial_steps = kTrialSteps}), Errc::not_short);
  EXPECT_EQ(code, SQLITE_OK);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
