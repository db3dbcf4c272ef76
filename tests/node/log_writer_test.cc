// When the log writer prepares the file of the next segment.
#include "node/consensus/log_writer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>

#include "tests/manual_env.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace THIS_FILE {

class LogWriterTest : public testing::Test {
 protected:
  void append(const wire::PageEntryHeader& header) {
    raft::Write write;
    write.entries.push_back({.term = Term{1},
                             .index = LogIndex{++appended_},
                             .kind = raft::EntryKind::pages,
                             .payload = Blob(wire::PageEntryWriter().finish(header))});
    writer_.add(std::move(write));
    while (world_.turns.waiting() > 0) world_.turns.run_next();
    ASSERT_EQ(persisted_, appended_);
  }
  [[nodiscard]] bool has_spare() const {
    return std::ranges::any_of(world_.disk.names(), storage::Spares::is_spare);
  }

  ManualEnv world_;
  storage::RaftLog::Opened opened_ =
      storage::RaftLog::open(world_.disk, {.segment_bytes = 64U << 10U}).value();
  std::unique_ptr<storage::VoteFile> vote_ =
      storage::VoteFile::open(world_.disk, NodeId{"a"}).value();
  std::uint64_t appended_ = 0;
  std::uint64_t persisted_ = 0;
  LogWriter writer_{world_.env,
                    *opened_.log,
                    *vote_,
                    1U << 20U,
                    {.persisted = [this](lockstep::Ticket) { ++persisted_; },
                     .space = [](bool) {},
                     .failed = [](const Error& error) { FAIL() << error.text; }}};
};

// Each entry takes one of the segment's 16 blocks, and a spare is due from the middle on.
TEST_F(LogWriterTest, a_spare_waits_for_the_first_small_write_after_a_large_transaction) {
  append({.begins = true, .pages = 1});
  for (int i = 0; i < 9; ++i) append({.pages = 1});
  append({.commits = true, .pages = 1});
  EXPECT_FALSE(has_spare());
  append({.begins = true, .commits = true, .pages = 1});
  EXPECT_TRUE(has_spare());
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
