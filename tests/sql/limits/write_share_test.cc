// What writes take while they are applied is missing from the memory for clients, and only so long.
#include "sql/limits/write_share.h"

#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::uint64_t kBudget = 64u << 20;

class HeavyWrites : public testing::Test {
 protected:
  HeavyWrites() {
    rig_.run({"CREATE TABLE t(v)"});
    rig_.disk.before_each(
        [this] { most_ = std::max(most_, kBudget - memory_->left_for_requests()); });
  }

  const std::shared_ptr<MemoryBudget> memory_ = std::make_shared<MemoryBudget>(kBudget);
  std::uint64_t most_ = 0;  // that was missing while the disk was used
  Rig rig_{{.cache_pages = 10, .overlay_pages = 1, .memory = memory_}};
};

TEST_F(HeavyWrites, count_with_what_sqlite_holds) {
  EXPECT_EQ(rig_.run({"INSERT INTO t VALUES(1)"}), "(1,1)");
  EXPECT_EQ(most_, 0u);
  EXPECT_EQ(rig_.run({"INSERT INTO t VALUES(randomblob(5000000))"}), "(2,1)");
  EXPECT_GE(most_, 5'000'000u);
  EXPECT_TRUE(memory_->is_unused());
}

TEST_F(HeavyWrites, and_with_the_rows_of_the_whole_batch) {
  const std::vector<Text> texts(
      20, "INSERT INTO t VALUES(zeroblob(9000)) RETURNING hex(zeroblob(100000))");
  EXPECT_EQ(rig_.batch({command(texts), command(texts), command(texts)}).size(), 3u);
  EXPECT_GE(most_, 10'000'000u);
  EXPECT_TRUE(memory_->is_unused());
}

TEST_F(HeavyWrites, are_applied_whatever_others_hold) {
  memory_->connections_hold(kBudget);
  ASSERT_TRUE(memory_->grow_read(0, kBudget));
  EXPECT_EQ(rig_.run({"INSERT INTO t VALUES(randomblob(5000000))"}), "(1,1)");
}

TEST(Executor, leaves_requests_for_later_once_errors_or_columns_take_much) {
  for (const char* sql : {"INSERT INTO t SELECT json_extract('{}', hex(zeroblob(300000)))",
                          "DELETE FROM t WHERE 0 RETURNING v, v, v, v, v, v"}) {
    Rig rig({.limits = {.result_bytes_max = 1u << 20}});
    rig.run({"CREATE TABLE t(v " + std::string(100'000, 't') + ")"});
    const std::vector<std::string> commands(10, command({sql}));
    EXPECT_EQ(rig.writer->write_batch(commands).value().size(), 2u) << sql;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
