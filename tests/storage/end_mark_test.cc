// The end mark tells a damaged last batch from a torn one, and never makes a crash look like
// damage.
#include "storage/log/end_mark.h"

#include <gtest/gtest.h>

#include "storage/log/log_replay.h"
#include "storage/log/segment.h"
#include "tests/storage/support.h"

namespace lockstep::storage {
namespace THIS_FILE {

using namespace test;
using sim::Loss;

// The log has a membership in block 1, entries 2 and 3 in blocks 2 and 3, and its mark in block 4.
class EndMark : public testing::Test {
 protected:
  static constexpr std::uint64_t kLast = 2 * kBlockBytes;
  static constexpr std::uint64_t kMark = 4 * kBlockBytes;

  void fill(unsigned voters = 1) {
    raft::Membership members = membership_of(1);
    if (voters > 1) members.put({NodeId{"n2"}, "host:2", true});
    bench_.write(
        appending({{Term{1}, LogIndex{1}, raft::EntryKind::config, Blob(raft::encode(members))}}));
    before_last_ = bench_.model;
    bench_.batch(2, 2, 3000);
  }
  void close() {
    bench_.close();
    bench_.restore();
  }
  void flip(std::uint64_t offset) { bench_.disk().flip_bit(file_, offset, offset % 8); }
  void overwrite(std::uint64_t offset, const std::string& bytes) {
    bench_.disk().put(file_, bench_.disk().contents(file_)->replace(offset, bytes.size(), bytes));
  }
  void erase(std::uint64_t offset, std::uint64_t blocks = 1) {
    overwrite(offset, std::string(blocks * kBlockBytes, '\0'));
  }
  std::string refusal() {
    const auto opened = bench_.open();
    if (opened) return "";
    EXPECT_EQ(opened.error().code, Errc::corrupt);
    return opened.error().text;
  }
  void expect_log(const Model& model, std::uint64_t durable = 0) {
    const auto opened = bench_.open(durable);
    ASSERT_TRUE(opened) << opened.error().text;
    EXPECT_TRUE(equals(*opened, model));
  }
  void expect_repair() {
    ASSERT_NE(refusal(), "");
    const auto damage = bench_.find();
    ASSERT_TRUE(damage && *damage);
    EXPECT_EQ((*damage)->image_from, LogIndex{bench_.model.last_index()});
    ASSERT_TRUE(repair_log(bench_.disk(), {}, bench_.entries_for(**damage)));
    expect_log(bench_.model);
  }
  bool is_marked_after_power_loss() {
    sim::SimDisk copy{Rng(1)};
    copy.copy_from(bench_.disk());
    copy.lose_power(Loss::all);
    return replay_log(copy, {}).value().has_end_mark;
  }
  std::string report(const Covered& durable = {}) {
    struct Lines final : LogSink {
      void write(LogLevel /*level*/, std::string_view /*module*/, std::string_view text) override {
        all += text;
      }
      std::string all;
    } lines;
    report_tail(lines, replay_log(bench_.disk(), durable).value());
    return lines.all;
  }

  Bench bench_;
  Model before_last_;
  std::string file_ = segment_name(1);
};

TEST_F(EndMark, any_damage_to_the_last_batch_is_detected_and_repaired) {
  fill();
  close();
  for (std::uint64_t byte = 0; byte < 6100; byte += byte < 100 ? 1 : 97) {
    SCOPED_TRACE("byte " + std::to_string(byte));
    bench_.restore();
    flip(kLast + byte);
    expect_repair();
  }
  for (const std::uint64_t block : {kLast, kLast + kBlockBytes}) {
    bench_.restore();
    bench_.disk().spoil(file_, block);
    expect_repair();
    erase(block);
    expect_repair();
    ASSERT_TRUE(bench_.disk().misplace(file_, kBlockBytes, block));
    expect_repair();
  }
}

TEST_F(EndMark, a_header_that_never_reached_the_disk_is_detected) {
  bench_.membership(1, 1);
  const std::string earlier_mark = bench_.disk().contents(file_)->substr(kLast, kBlockBytes);
  bench_.batch(2, 2, 3000);
  close();
  overwrite(kLast, earlier_mark);
  expect_repair();
}

TEST_F(EndMark, a_damaged_mark_is_no_error_and_is_written_again) {
  fill();
  close();
  for (std::uint64_t byte = 0; byte < kBatchHeaderBytes; ++byte) {
    bench_.restore();
    flip(kMark + byte);
    const auto opened = bench_.open();
    ASSERT_TRUE(opened);
    EXPECT_TRUE(equals(*opened, bench_.model));
    EXPECT_TRUE(is_marked_after_power_loss());
  }
}

TEST_F(EndMark, a_batch_costs_one_sync_and_no_synced_batch_is_written_again) {
  std::string operations;
  bench_.disk().observe(
      [&](std::string_view what, std::string_view, std::uint64_t offset, std::string_view) {
        operations += std::string(what) + std::to_string(offset / kBlockBytes) + " ";
      });
  fill();
  bench_.disk().observe(nullptr);
  EXPECT_EQ(operations, "write1 sync0 write2 write2 sync0 write4 ");
}

TEST_F(EndMark, the_mark_is_synced_on_request_and_when_the_log_closes) {
  bench_.membership(1, 1);
  EXPECT_FALSE(is_marked_after_power_loss());
  ASSERT_TRUE(sync_end_mark(bench_.disk(), bench_.log().newest()));
  EXPECT_TRUE(is_marked_after_power_loss());
  bench_.batch(1, 1);
  EXPECT_FALSE(is_marked_after_power_loss());
  bench_.close();
  EXPECT_TRUE(is_marked_after_power_loss());
}

// The histories fill, recycle, truncate and reset segments.
TEST_F(EndMark, every_step_leaves_a_mark) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    sim::SimDisk disk{Rng(seed)};
    const auto opened = open_log(disk);
    for (const Step& step : draw_history(seed, 40).steps) {
      ASSERT_TRUE(step.carry_out(*opened.log));
      ASSERT_TRUE(replay_log(disk, {}).value().has_end_mark) << "seed " << seed;
    }
  }
}

TEST_F(EndMark, a_mark_without_disk_space_is_no_error) {
  bench_.disk().observe(
      [&](std::string_view what, std::string_view, std::uint64_t, std::string_view) {
        if (what == "sync") bench_.disk().set_full(true, sim::kCopyOnWrite);
      });
  bench_.membership(1, 1);
  bench_.disk().observe(nullptr);
  EXPECT_GT(bench_.disk().refusals()[static_cast<std::size_t>(sim::Refusal::full_overwrite)], 0U);
  bench_.disk().set_full(false);
  bench_.batch(1, 1);
  close();
  expect_log(bench_.model);
}

TEST_F(EndMark, a_last_batch_that_the_database_holds_is_not_needed_whatever_crashes) {
  fill();
  close();
  for (std::uint64_t budget = 0; budget < 16; ++budget) {
    for (const Loss loss : kLosses) {
      SCOPED_TRACE("budget " + std::to_string(budget));
      bench_.restore();
      flip(kLast + 200);
      EXPECT_FALSE(bench_.open(2));
      EXPECT_TRUE(report({.index = LogIndex{3}}).contains("continues after index 3"));
      bench_.disk().crash_after(budget);
      const auto first = bench_.open(3);
      const bool is_appended = first && first->log->append(appending({command(4, 2, "new")}));
      bench_.disk().lose_power(loss);
      const auto opened = bench_.open(3);
      ASSERT_TRUE(opened) << opened.error().text;
      EXPECT_EQ(opened->recovered.base, (raft::Position{LogIndex{3}, Term{2}}));
      EXPECT_EQ(opened->recovered.base_membership, membership_of(1));
      EXPECT_GE(opened->recovered.terms.size(), is_appended ? 1U : 0U);
    }
  }
}

TEST_F(EndMark, a_lost_membership_in_the_last_batch_needs_a_snapshot) {
  bench_.membership(1, 1);
  bench_.membership(1, 2);
  close();
  flip(kLast + 90);
  EXPECT_FALSE(bench_.open(2));
  const auto opened = bench_.open(
      {.index = LogIndex{2}, .term = Term{1}, .membership = raft::encode(membership_of(2))});
  ASSERT_TRUE(opened) << opened.error().text;
  EXPECT_EQ(opened->recovered.base_membership, membership_of(2));
}

TEST_F(EndMark, a_single_node_is_told_how_to_start_without_the_batch) {
  fill();
  close();
  flip(kLast + 200);
  EXPECT_TRUE(refusal().contains(
      "entries, 2 to 3, and lose their writes, run `dd if=/dev/zero of=" + file_ +
      " bs=4096 conv=notrunc seek=2 count=3 && rm -f commit-mark`"))
      << refusal();
  erase(kLast, 3);
  expect_log(before_last_);
}

TEST_F(EndMark, the_first_batch_of_a_segment_is_given_up_with_its_file) {
  fill();
  before_last_ = bench_.model;
  bench_.batch(1, 2);
  close();
  file_ = segment_name(2);
  flip(kBlockBytes + 10);
  EXPECT_TRUE(refusal().contains("delete the file " + file_)) << refusal();
  ASSERT_TRUE(bench_.disk().remove(file_));
  expect_log(before_last_);
}

TEST_F(EndMark, a_cluster_member_is_not_told_to_discard_the_batch) {
  fill(2);
  close();
  flip(kLast + 200);
  EXPECT_TRUE(refusal().ends_with("body checksum mismatch")) << refusal();
}

// That release cuts a damaged last batch, and writes a shorter one without a mark in its place.
TEST_F(EndMark, a_mark_that_release_0_3_0_left_behind_is_ignored) {
  fill();
  close();
  const std::string bytes = *bench_.disk().contents(file_);
  const BatchHeader lost = decode_batch_header(std::string_view(bytes).substr(kLast)).value();
  const auto other = appending({command(2, 3, "other")});
  const std::string batch =
      encode_batch({lost.number - 1, lost.chain}, lost.salt, other.entries, lost.context);
  Model model = before_last_;
  model.apply(other);
  overwrite(kLast, batch);
  expect_log(model);
  flip(kLast + 20);  // The log now has its own mark, ahead of the stale one.
  bench_.model = model;
  expect_repair();

  bench_.restore();
  overwrite(kLast, batch);
  flip(kLast + 90);  // A power loss tore that release's batch.
  expect_log(before_last_);
}

TEST_F(EndMark, every_cut_tail_is_reported) {
  fill(2);
  close();
  EXPECT_EQ(report(), "");
  erase(kMark);
  EXPECT_EQ(report(), "");
  const std::string where = " at the end of the Raft log (" + file_ + ", offset 8192)";
  flip(kLast + 200);
  EXPECT_TRUE(report().contains("incomplete write" + where + ", which now ends at index 1"));
  overwrite(kLast, std::string(kBlockBytes, 'x'));
  EXPECT_TRUE(report().contains("without a batch header" + where));
  bench_.disk().spoil(file_, kLast);
  EXPECT_TRUE(refusal().contains("may hold the newest writes"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::storage
