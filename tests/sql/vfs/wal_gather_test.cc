// What reaches the write-ahead file, and when.
#include "sql/vfs/wal_gather.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

namespace lockstep::sql {
namespace THIS_FILE {

using Writes = std::vector<std::pair<std::uint64_t, std::size_t>>;  // offset and length
constexpr std::uint64_t kFrame = 24 + 4096;

class Gather : public testing::Test {
 protected:
  static std::uint64_t at(std::uint64_t frame) { return 32 + frame * kFrame; }
  Status header(std::uint64_t frame, bool commits) {
    std::string bytes(24, '\0');
    bytes[7] = commits ? 1 : 0;
    return gather_.write(at(frame), bytes, out_);
  }
  Status page(std::uint64_t frame) {
    return gather_.write(at(frame) + 24, std::string(4096, 'x'), out_);
  }
  bool append(std::uint64_t frame, bool commits = false) {
    return header(frame, commits) && page(frame);
  }

  WalGather gather_;
  Writes writes_;
  bool full_ = false;
  const WalGather::Write out_ = [this](std::uint64_t offset, std::string_view bytes) -> Status {
    if (full_) return fail(Errc::no_space, "");
    writes_.emplace_back(offset, bytes.size());
    return {};
  };
};

TEST_F(Gather, a_transaction_is_one_write) {
  ASSERT_TRUE(append(0) && append(1) && append(2, true));
  EXPECT_EQ(writes_, (Writes{{at(0), 3 * kFrame}}));
}

TEST_F(Gather, what_is_written_again_goes_out_at_once_and_in_order) {
  ASSERT_TRUE(append(0) && page(0) && append(1, true) && header(0, false) && header(1, true));
  EXPECT_EQ(
      writes_,
      (Writes{{at(0), kFrame}, {at(0) + 24, 4096}, {at(1), kFrame}, {at(0), 24}, {at(1), 24}}));
}

TEST_F(Gather, what_is_rolled_back_is_never_written) {
  ASSERT_TRUE(append(0) && append(1));
  gather_.end_transaction();
  ASSERT_TRUE(append(0, true));
  EXPECT_EQ(writes_, (Writes{{at(0), kFrame}}));
}

TEST_F(Gather, a_full_disk_loses_nothing_and_lets_what_is_committed_be_read) {
  ASSERT_TRUE(append(5));
  full_ = true;
  EXPECT_TRUE(gather_.flush_up_to(at(5), out_));
  EXPECT_FALSE(gather_.flush_up_to(at(6), out_));
  full_ = false;
  EXPECT_TRUE(gather_.flush_up_to(at(6), out_));
  EXPECT_EQ(writes_, (Writes{{at(5), kFrame}}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
