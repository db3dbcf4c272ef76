// Golden files: the bytes on disk of a small log, a vote file and a manifest, as documented in
// docs/reference/formats.md. A difference means that folders written by released versions can no
// longer be read, or that the table is wrong. On a mismatch the test says where the actual dump
// lies.
//
// Dump: lines "offset: bytes" of 16 bytes in hexadecimal without the all-zero ones, then the size.
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "storage/log/end_mark.h"
#include "storage/log/segment.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/manifest.h"
#include "storage/meta/vote_file.h"
#include "tests/storage/support.h"

namespace lockstep::storage {
namespace THIS_FILE {

using namespace test;
using sim::SimDisk;

constexpr std::string_view kDigits = "0123456789abcdef";
constexpr std::size_t kLineBytes = 16;

void put_hex(std::string& out, std::uint64_t value, int digits) {
  for (int shift = 4 * (digits - 1); shift >= 0; shift -= 4) out += kDigits[value >> shift & 15];
}

std::string dump(std::string_view bytes) {
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += kLineBytes) {
    const auto line = bytes.substr(at, kLineBytes);
    if (line.find_first_not_of('\0') == line.npos) continue;
    put_hex(out, at, 8);
    out += ':';
    for (const char c : line) {
      out += ' ';
      put_hex(out, static_cast<unsigned char>(c), 2);
    }
    out += '\n';
  }
  return out + "size " + std::to_string(bytes.size()) + "\n";
}

std::string undump(const std::string& text) {
  std::istringstream lines(text);
  std::string bytes;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("size ")) {
      bytes.resize(std::stoull(line.substr(5)));
      break;
    }
    std::istringstream words(line.substr(9));
    bytes.resize(std::stoull(line.substr(0, 8), nullptr, 16));
    for (std::string word; words >> word;) bytes += static_cast<char>(std::stoi(word, nullptr, 16));
  }
  return bytes;
}

std::string golden_dump(const std::string& name) {
  std::ifstream file(std::string(LOCKSTEP_TEST_DATA) + "/storage/" + name);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

std::string golden(const std::string& name) {
  return undump(golden_dump(name));
}

// Compares with the golden file and returns the golden bytes.
std::string compare(const std::string& name, const std::string& bytes) {
  if (dump(bytes) != golden_dump(name)) {
    const std::string actual = testing::TempDir() + name;
    std::ofstream(actual) << dump(bytes);
    ADD_FAILURE() << name << " differs; the actual bytes are in " << actual;
  }
  return golden(name);
}

// The golden segments are those of release 0.3.0, which wrote no end marks.
std::string without_end_marks(std::string segment) {
  for (std::size_t at = 0; at < segment.size(); at += kBlockBytes)
    if (decode_end_mark(segment.substr(at))) segment.replace(at, kBlockBytes, kBlockBytes, '\0');
  return segment;
}

TEST(Golden, log_segments) {
  SimDisk disk(Rng(1));
  Model model;
  {
    auto opened = open_log(disk, 16384, 42);
    const auto append = [&](const raft::Write& write) {
      ASSERT_TRUE(opened.log->append(write));
      model.apply(write);
    };
    append(appending({config(1, 1, 1), {Term{1}, LogIndex{2}, raft::EntryKind::noop, Blob()}}));
    append(appending({command(3, 1, "lost"), command(4, 1, "lost, too")}));
    auto write = appending({command(3, 2, "kept")});
    write.truncate_after = LogIndex{2};
    append(write);
  }
  SimDisk old(Rng(1));
  for (const std::uint64_t sequence : {1, 2}) {
    const std::string name = segment_name(sequence);
    old.put(name, compare(name + ".hex", without_end_marks(*disk.contents(name))));
  }
  compare("end-mark.hex", disk.contents(segment_name(1))->substr(3 * kBlockBytes));
  EXPECT_TRUE(equals(open_log(old), model));
}

// A log that was reset, on a file that was used before.
TEST(Golden, log_reset) {
  SimDisk disk(Rng(1));
  Model model;
  {
    auto opened = open_log(disk, 16384, 42);
    for (std::uint64_t i = 1; i <= 3; ++i)
      ASSERT_TRUE(opened.log->append(appending({command(i, 1, std::string(20, 'x'))})));
    ASSERT_TRUE(opened.log->drop_through({LogIndex{2}, Term{1}}));
    ASSERT_TRUE(opened.log->reset({LogIndex{40}, Term{6}}, membership_of(2)));
    model.reset({LogIndex{40}, Term{6}}, membership_of(2));
    const auto write = appending({config(41, 6, 3)});
    ASSERT_TRUE(opened.log->append(write));
    model.apply(write);
  }
  SimDisk old(Rng(1));
  const std::string name = segment_name(3);
  // The golden file's third block is left from its earlier use. The end mark now takes that block.
  old.put(name, golden(name + ".hex"));
  EXPECT_EQ(dump(disk.contents(name)->substr(0, 2 * kBlockBytes)),
            dump(old.contents(name)->substr(0, 2 * kBlockBytes)));
  EXPECT_TRUE(equals(open_log(old), model));
}

TEST(Golden, vote_file) {
  SimDisk disk(Rng(1));
  const raft::HardState state{.term = Term{7}, .vote = NodeId{"n2"}};
  const raft::Position fence{LogIndex{9}, Term{6}};
  const ClusterId cluster{.high = 0x0102030405060708, .low = 0x090a0b0c0d0e0f10};
  const VoteFile::Cluster alone{
      .id = cluster, .founded_alone = true, .recovery = {.high = 1, .low = 2}, .recovering = true};
  const VoteFile::Admission admission{.fence = fence, .since = {LogIndex{8}, Term{5}}};
  ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store_admission(admission, cluster));
  ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store_cluster(alone));
  ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store(state));
  const SegmentMark newest{.sequence = 3, .salt = 0x1112131415161718, .file_bytes = 16384};
  ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store_newest(newest));
  ASSERT_TRUE((*VoteFile::open(disk, NodeId{"n1"}))->store_forgot_in({.high = 3, .low = 4}));
  SimDisk old(Rng(1));
  old.put("vote", compare("vote-7.hex", *disk.contents("vote")));
  EXPECT_EQ(look_at_vote(old).value().forgot_in, (ClusterId{.high = 3, .low = 4}));
  EXPECT_EQ(look_at_vote(old).value().newest, newest);
  const auto read = VoteFile::open(old, NodeId{"n1"});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->state(), state);
  EXPECT_EQ((*read)->fence(), fence);
  EXPECT_EQ((*read)->cluster(), alone);
  EXPECT_EQ((*read)->since(), admission.since);
}

// Version 6 did not say whether its node has forgotten anything.
TEST(Golden, vote_file_of_version_6) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote-6.hex"));
  ASSERT_TRUE(VoteFile::open(old, NodeId{"n1"}));
  EXPECT_EQ(look_at_vote(old).value().newest, (SegmentMark{3, 0x1112131415161718, 16384}));
  EXPECT_FALSE(look_at_vote(old).value().forgot_in);
}

// Version 5 did not say how long the segment is.
TEST(Golden, vote_file_of_version_5) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote-5.hex"));
  ASSERT_TRUE(VoteFile::open(old, NodeId{"n1"}));
  EXPECT_EQ(look_at_vote(old).value().newest, (SegmentMark{3, 0x1112131415161718}));
}

// Version 4 named no segment.
TEST(Golden, vote_file_of_version_4) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote-4.hex"));
  EXPECT_EQ(look_at_vote(old).value().newest, SegmentMark{});
  const auto read = VoteFile::open(old, NodeId{"n1"});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->since(), (raft::Position{LogIndex{8}, Term{5}}));
}

// Version 3 did not say since when a node is a member: it counts as one of the first.
TEST(Golden, vote_file_of_version_3) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote-3.hex"));
  const auto read = VoteFile::open(old, NodeId{"n1"});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->state(), (raft::HardState{.term = Term{7}, .vote = NodeId{"n2"}}));
  EXPECT_EQ((*read)->fence(), (raft::Position{LogIndex{9}, Term{6}}));
  EXPECT_TRUE((*read)->cluster().founded_alone && (*read)->cluster().recovering);
  EXPECT_EQ((*read)->since(), raft::Position{});
  EXPECT_NE(*old.contents("vote"), golden("vote-3.hex"));
}

// Version 2 did not say who founded a cluster: its folder is sure of its place.
TEST(Golden, vote_file_of_version_2) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote-2.hex"));
  const auto read = VoteFile::open(old, NodeId{"n1"});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->state(), (raft::HardState{.term = Term{7}, .vote = NodeId{"n2"}}));
  EXPECT_EQ((*read)->cluster(),
            (VoteFile::Cluster{.id = {0x0102030405060708, 0x090a0b0c0d0e0f10}}));
  EXPECT_NE(*old.contents("vote"), golden("vote-2.hex"));
}

// Version 1 knew no clusters. It is brought up to date when it is opened.
TEST(Golden, vote_file_of_version_1) {
  SimDisk old(Rng(1));
  old.put("vote", golden("vote.hex"));
  const auto read = VoteFile::open(old, NodeId{"n1"});
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->state(), (raft::HardState{.term = Term{7}, .vote = NodeId{"n2"}}));
  EXPECT_EQ((*read)->fence(), (raft::Position{LogIndex{9}, Term{6}}));
  EXPECT_EQ((*read)->cluster(), VoteFile::Cluster{});
  EXPECT_NE(*old.contents("vote"), golden("vote.hex"));
  old.lose_power(sim::Loss::all);
  EXPECT_EQ((*VoteFile::open(old, NodeId{"n1"}))->state(), (*read)->state());
}

DurableState manifest_state() {
  return {.index = LogIndex{300},
          .term = Term{7},
          .page_bytes = 4096,
          .wal_salt1 = 0x01020304,
          .wal_salt2 = 0x05060708,
          .wal_frames = 12,
          .last_insert_id = -2,
          .rows_affected = 3,
          .image_membership = raft::encode(membership_of(1)),
          .installing = true,
          .sums_file = 1};
}

TEST(Golden, manifest) {
  SimDisk disk(Rng(1));
  DurableState state = manifest_state();
  state.condemned = true;
  SimDisk earlier(Rng(1));  // Version 2 knew no stamp, and the page sum of both is dropped.
  earlier.put("manifest", golden("manifest-2.hex"));
  EXPECT_EQ(Manifest::open(earlier).value()->current(), state);
  state.sums_stamp = 0x21222324;
  earlier.put("manifest", golden("manifest-3.hex"));
  EXPECT_EQ(Manifest::open(earlier).value()->current(), state);
  state.page_sum = 0x1112131415161718;
  ASSERT_TRUE((*Manifest::open(disk))->store(state));
  SimDisk old(Rng(1));
  old.put("manifest", compare("manifest-4.hex", *disk.contents("manifest")));
  const auto read = Manifest::open(old);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->current(), state);
}

// Version 1 knew no sum over the pages. It is brought up to date when it is opened.
TEST(Golden, manifest_of_version_1) {
  SimDisk old(Rng(1));
  old.put("manifest", golden("manifest.hex"));
  const auto read = Manifest::open(old);
  ASSERT_TRUE(read) << read.error().text;
  EXPECT_EQ((*read)->current(), manifest_state());
  EXPECT_NE(*old.contents("manifest"), golden("manifest.hex"));
  old.lose_power(sim::Loss::all);
  EXPECT_EQ((*Manifest::open(old))->current(), manifest_state());
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
