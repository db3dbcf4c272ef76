// Reads with few steps and long rows: all together hold a bounded amount, and none passes for
// short.
#include "sql/read_share.h"

#include <gtest/gtest.h>

#include "tests/sql/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kHeavy[] = "SELECT length(zeroblob(20000000) || 'x') < 0 AS v";

class HeavyReads : public testing::Test {
 protected:
  HeavyReads() { limit_memory_of_reads(32u << 20); }
  ~HeavyReads() override { limit_memory_of_reads(~std::uint64_t{0}); }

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

  Rig rig_;
};

TEST_F(HeavyReads, are_refused_while_others_hold_all_and_light_ones_are_not) {
  {
    ReadShare other(false);
    ASSERT_TRUE(other.covers(20u << 20));
    EXPECT_EQ(refusal_of(kHeavy), Errc::out_of_service);
    EXPECT_EQ(refusal_of("SELECT zeroblob(20000000)"), Errc::out_of_service);
    EXPECT_EQ(refusal_of(repeated(20)), Errc::out_of_service);
    EXPECT_EQ(rig_.query({"SELECT 1 AS v"}), "v [] 1");
  }
  for (int i = 0; i < 2; ++i) EXPECT_EQ(rig_.query({kHeavy}), "v [] 0");
}

TEST_F(HeavyReads, fail_a_trial) {
  EXPECT_EQ(refusal_of(kHeavy, {.trial_steps = 3'000}), Errc::timeout);
  EXPECT_EQ(refusal_of(repeated(20), {.trial_steps = 1'000'000'000}), Errc::timeout);
}

TEST_F(HeavyReads, have_no_row_of_gigabytes) {
  EXPECT_EQ(show(ask(repeated(2000)).value()), "?!result too large");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
