#include "node/startup/small_disk.h"

#include <gtest/gtest.h>

namespace lockstep::node {
namespace THIS_FILE {

constexpr std::uint64_t kMiB = 1u << 20;

NodeOptions fitted(std::uint64_t total_bytes, NodeOptions options = {}) {
  return fitted_to({.free_bytes = total_bytes, .total_bytes = total_bytes}, std::move(options));
}

TEST(SmallDisk, large_ones_change_nothing) {
  const NodeOptions usual;
  const NodeOptions large = fitted(8'192 * kMiB);
  EXPECT_EQ(large.wal_bytes_max, usual.wal_bytes_max);
  EXPECT_EQ(large.log.segment_bytes, usual.log.segment_bytes);
  EXPECT_EQ(large.log_keep_entries, usual.log_keep_entries);
  EXPECT_EQ(large.held_log_bytes_min, usual.held_log_bytes_min);
  EXPECT_EQ(large.durable_point_entries, usual.durable_point_entries);
}

// What the log and the write-ahead file take at most is within the third that is kept for them.
TEST(SmallDisk, what_is_kept_has_its_place) {
  for (const std::uint64_t total : {48, 64, 128, 300, 600, 2'000}) {
    const NodeOptions small = fitted(total * kMiB);
    const std::uint64_t wal = 2 * small.wal_bytes_max;
    const std::uint64_t log =
        2 * small.log.segment_bytes + 4096 * (small.log_keep_entries + small.durable_point_entries);
    EXPECT_LE(wal + log, total * kMiB / 3) << total;
    EXPECT_EQ(small.log.segment_bytes % 4096, 0u);
  }
}

TEST(SmallDisk, what_was_set_smaller_stays) {
  NodeOptions asked;
  asked.log_keep_entries = 7;
  asked.durable_point_entries = 5;
  asked.wal_bytes_max = 1 * kMiB;
  const NodeOptions small = fitted(300 * kMiB, asked);
  EXPECT_EQ(small.log_keep_entries, 7u);
  EXPECT_EQ(small.durable_point_entries, 5u);
  EXPECT_EQ(small.wal_bytes_max, 1 * kMiB);
  EXPECT_GT(fitted(0).durable_point_entries, 0u);
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
