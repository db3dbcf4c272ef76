// What the disk cannot read is damage like any other: known for what it was, and mended. What the
// folder does not tell is an error, never a shorter log.
#include <gtest/gtest.h>

#include "storage/known_members.h"
#include "storage/log/log_format.h"
#include "storage/log/segment.h"
#include "storage/meta/manifest.h"
#include "storage/meta/vote_file.h"
#include "tests/storage/support.h"

namespace lockstep::storage {
namespace THIS_FILE {

using namespace test;
using sim::SimDisk;

// Segment 1: entry 1 (membership), 2-3 (two blocks). Segment 2: 4-5, 6, 7. Segment 3: 8, 9.
class LostBlocks : public testing::Test {
 protected:
  // `voters`: of the cluster, as the log says.
  void fill(unsigned voters) {
    raft::Membership members = membership_of(1);
    if (voters > 1) members.put({NodeId{"n2"}, "host:2", true});
    bench_.write(
        appending({{Term{1}, LogIndex{1}, raft::EntryKind::config, Blob(raft::encode(members))}}));
    bench_.batch(2, 1, 3000);
    bench_.batch(2, 2);
    for (int i = 0; i < 4; ++i) bench_.batch(1, 3);
    bench_.close();
    bench_.restore();
  }
  void expect_sound() {
    const auto opened = bench_.open();
    ASSERT_TRUE(opened) << opened.error().text;
    EXPECT_TRUE(equals(*opened, bench_.model));
  }
  Bench bench_;
};

TEST_F(LostBlocks, a_batch_is_put_back_with_its_entries) {
  fill(2);
  struct Place {
    std::uint64_t sequence, offset;
  };
  for (const Place& at : {Place{1, 4096}, Place{1, 8192}, Place{1, 12288}, Place{2, 8192}}) {
    SCOPED_TRACE(std::to_string(at.sequence) + " " + std::to_string(at.offset));
    bench_.restore();
    bench_.disk().spoil(segment_name(at.sequence), at.offset);
    EXPECT_EQ(bench_.open().error().code, Errc::corrupt);
    const auto damage = bench_.find();
    ASSERT_TRUE(damage && *damage);
    ASSERT_GT((*damage)->count, 0u);
    ASSERT_TRUE(repair_log(bench_.disk(), {}, bench_.entries_for(**damage)));
    expect_sound();
  }
  EXPECT_GT(bench_.disk().refusals()[static_cast<std::size_t>(sim::Refusal::read)], 0u);
}

TEST_F(LostBlocks, a_header_is_made_anew) {
  fill(2);
  bench_.disk().spoil(segment_name(2), 0);
  EXPECT_EQ(known_members(bench_.disk())->members.size(), 2u);
  expect_sound();
  expect_sound();
}

// Without the end mark, it may be a batch that was torn, one that was acknowledged, or nothing.
TEST_F(LostBlocks, a_lone_node_does_not_forget_its_last_batch_in_silence) {
  fill(1);
  for (const std::uint64_t offset : {8192, 12288}) bench_.disk().spoil(segment_name(3), offset);
  const auto opened = bench_.open();
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, Errc::corrupt);
  EXPECT_NE(opened.error().text.find("seek=2 "), std::string::npos) << opened.error().text;
}

// The log has lost its membership entry, so only the snapshot knows whether there are other voters.
// Found by seed 920004113.
TEST_F(LostBlocks, a_snapshot_says_whether_a_node_is_alone_when_the_log_cannot) {
  for (const bool is_alone : {false, true}) {
    Bench bench;
    raft::Membership members = membership_of(1);
    if (!is_alone) members.put({NodeId{"n2"}, "host:2", true});
    const std::string encoded = raft::encode(members);
    bench.write(appending({{Term{1}, LogIndex{1}, raft::EntryKind::config, Blob(encoded)}}));
    bench.batch(1, 1);
    bench.batch(1, 1);
    bench.close();
    bench.restore();
    bench.disk().flip_bit(segment_name(1), kBlockBytes + 10, 0);
    bench.disk().spoil(segment_name(1), 4 * kBlockBytes);
    const auto opened =
        bench.open(Covered{.index = LogIndex{2}, .term = Term{1}, .membership = encoded});
    ASSERT_FALSE(opened);
    const std::string& text = opened.error().text;
    EXPECT_EQ(text.contains("Remove this node from the cluster"), !is_alone) << text;
    EXPECT_TRUE(text.contains("seek=4 ")) << text;
  }
}

TEST_F(LostBlocks, a_slot_of_vote_and_manifest_is_enough) {
  for (const std::uint64_t slot : {0, 4096}) {
    SimDisk disk{Rng(1)};
    const raft::HardState hard{.term = Term{3}, .vote = NodeId{"n2"}};
    const DurableState state{.index = LogIndex{7}, .term = Term{3}};
    ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store(hard));
    ASSERT_TRUE((*Manifest::open(disk))->store(state));
    for (const char* name : {"vote", "manifest"}) disk.spoil(name, slot);
    EXPECT_EQ((*VoteFile::open(disk, NodeId{"n1"}))->state(), hard);
    EXPECT_EQ((*Manifest::open(disk))->current(), state);
    // And both are good again.
    for (const char* name : {"vote", "manifest"}) disk.spoil(name, 4096 - slot);
    EXPECT_EQ((*VoteFile::open(disk, NodeId{"n1"}))->state(), hard);
    EXPECT_EQ((*Manifest::open(disk))->current(), state);
  }
}

TEST_F(LostBlocks, a_failed_listing_is_no_empty_folder) {
  fill(2);
  bench_.disk().fail_folder(sim::Refusal::list);
  EXPECT_EQ(bench_.open().error().code, Errc::io);
  expect_sound();
}

// However it came that the log does not know of it.
TEST_F(LostBlocks, no_segment_takes_the_place_of_another) {
  fill(2);
  auto opened = bench_.open();
  ASSERT_TRUE(opened);
  bench_.disk().put(segment_name(4), "promised");
  const auto appended = opened->log->append(appending({command(10, 3, std::string(20'000, 'x'))}));
  EXPECT_EQ(appended.error().code, Errc::exists);
  EXPECT_EQ(bench_.disk().contents(segment_name(4)), "promised");
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
