// The format of archive objects, what their names can restore, their times, and restores.
#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "node/common/apply_times.h"
#include "restore/archive/restore.h"
#include "sim/machine/disk/disk.h"
#include "sql/checksum/page_hash.h"

namespace lockstep::node {
namespace THIS_FILE {

const std::string kHistory = "0123456789abcdef0123456789abcdef-00000001";

ObjectName name_of(ObjectKind kind, std::uint64_t first, std::uint64_t last,
                   std::uint64_t part = 0) {
  return {.history = kHistory,
          .kind = kind,
          .first = {first},
          .last = {last},
          .part = part,
          .time = {static_cast<std::int64_t>(last) * 1000},
          .writer = 7};
}

wire::Page page_of(std::uint64_t index) {
  wire::Page page{};
  page[index] = 'x';
  return page;
}

ArchivedState state_at(std::uint64_t index) {
  return {.term = {2}, .page_sum = sql::page_hash(1, page_of(index)), .pages = 1};
}

// A database of one page, in which entry N moves a mark to byte N at second N.
class Archive : public testing::Test {
 protected:
  void add(const ObjectName& name, std::string_view body) {
    objects_[to_string(name)] = encode_object(to_string(name), body);
  }
  void add_base(std::uint64_t first, std::uint64_t last, const wire::Page& page) {
    add(name_of(ObjectKind::part, first, last), sql::bytes_of(page));
    add(name_of(ObjectKind::base, first, last, 1), encode_archived_log({state_at(first), {}}));
  }
  void add_log(std::uint64_t first, std::uint64_t last, Term term = {2}) {
    ArchivedLog log{state_at(last), {}};
    for (std::uint64_t index = first; index <= last; ++index) {
      std::string diff;
      wire::append_diff(page_of(index - 1), page_of(index), diff);
      wire::PageEntryWriter writer;
      writer.add(1, diff);
      log.entries.push_back({term,
                             {static_cast<std::int64_t>(index) * 1000},
                             Blob(writer.finish({.begins = true,
                                                 .commits = true,
                                                 .pages = 1,
                                                 .hash_before = state_at(index - 1).page_sum,
                                                 .hash_after = state_at(index).page_sum}))});
    }
    add(name_of(ObjectKind::log, first, last), encode_archived_log(log));
  }
  [[nodiscard]] std::vector<ArchiveHistory> catalog() const {
    std::vector<std::string> names{"README", kHistory + "/log-1"};
    for (const auto& [name, bytes] : objects_) names.push_back(name);
    return read_catalog(names);
  }
  // Returns the position of the mark, or the error.
  std::string restore(const restore::RestorePoint& point) {
    sim::SimDisk disk{Rng(1)};
    const auto file = disk.open("out", env::OpenMode::create).value();
    const auto read = [this](const std::string& name) { return objects_.at(name); };
    const auto restored = restore::restore_archive(catalog().at(0), point, read, *file);
    return restored ? std::to_string(disk.contents("out").value_or("").find('x'))
                    : restored.error().text;
  }
  std::string restore_index(std::uint64_t index) { return restore({.index = LogIndex{index}}); }

  std::map<std::string, std::string> objects_;
};

TEST_F(Archive, golden_objects_restore_and_bodies_are_still_encoded_alike) {
  add_base(1, 2, page_of(2));
  add_log(2, 3);
  ASSERT_EQ(objects_.size(), 3U);
  for (auto& [name, bytes] : objects_) {
    std::ostringstream golden;
    golden
        << std::ifstream(LOCKSTEP_TEST_DATA "/archive/" + name.substr(name.find('/') + 1)).rdbuf();
    // The compressed bytes depend on the version of zstd.
    EXPECT_EQ(decode_object(name, golden.str()).value(), decode_object(name, bytes).value());
    bytes = golden.str();
  }
  EXPECT_EQ(restore_index(3), "3");
}

TEST(ArchiveObject, any_changed_byte_or_name_is_refused) {
  const std::string bytes = encode_object("name", "body");
  EXPECT_FALSE(decode_object("other", bytes));
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    std::string changed = bytes;
    changed[at] ^= 1;
    EXPECT_FALSE(decode_object("name", changed)) << at;
    EXPECT_FALSE(decode_object("name", bytes.substr(0, at))) << at;
  }
}

TEST_F(Archive, a_base_copied_during_writes_restores_only_from_its_newest_page) {
  add_base(1, 3, page_of(2));
  add_log(2, 4);
  EXPECT_TRUE(restore_index(1).contains("no complete base"));
  EXPECT_EQ(restore_index(2), "2");
  EXPECT_EQ(restore_index(3), "3");
  EXPECT_EQ(restore({.time = WallTime{3999}}), "3");
  EXPECT_EQ(restore({.time = WallTime{4000}}), "4");
}

TEST_F(Archive, wrong_pages_with_a_valid_checksum_fail_the_hash) {
  add_base(1, 1, page_of(99));
  add_log(2, 4);
  EXPECT_TRUE(restore_index(4).contains("but the cluster had"));
}

TEST_F(Archive, a_gap_ends_a_range_until_the_next_base) {
  add_base(1, 1, page_of(1));
  add_log(2, 3);
  add_log(5, 8);
  add_base(7, 7, page_of(7));
  const auto ranges = catalog().at(0).ranges();
  ASSERT_EQ(ranges.size(), 2U);
  EXPECT_EQ(ranges[0].last, LogIndex{3});
  EXPECT_EQ(ranges[1].first, LogIndex{7});
  EXPECT_TRUE(restore_index(6).contains("entry 4 of history"));
  EXPECT_EQ(restore_index(8), "8");
}

TEST_F(Archive, overlapping_objects_must_agree) {
  add_base(1, 1, page_of(1));
  add_log(2, 5);
  add_log(3, 6);
  EXPECT_EQ(restore_index(6), "6");
  add_log(5, 7, Term{3});
  EXPECT_EQ(restore_index(4), "4");
  EXPECT_TRUE(restore_index(7).contains("two different entries at index 5"));
}

TEST(ArchiveObject, the_name_gives_the_earliest_time_of_each_entry_and_the_setting) {
  const ObjectName name = name_of(ObjectKind::log, 1, 2, log_part(300, true));
  const std::string body = encode_archived_log({{}, {{{2}, {100}, {}}, {{2}, {1000}, {}}}});
  const auto entries = decode_archived_log(name, body).value().entries;
  EXPECT_EQ(entries.at(0).earliest, WallTime{0});
  EXPECT_EQ(entries.at(1).earliest, WallTime{700});
  EXPECT_EQ(foreign_keys_of(name), true);
  EXPECT_EQ(foreign_keys_of(name_of(ObjectKind::log, 1, 2)), std::nullopt);
}

TEST(ApplyTimes, a_long_backlog_keeps_every_time) {
  ApplyTimes times;
  constexpr std::int64_t kLast = 200'000;
  const auto time_of = [](std::int64_t i) { return WallTime{i < 150'000 ? 3 * i : i}; };
  for (std::int64_t i = 1; i <= kLast; ++i)
    times.note({2 * static_cast<std::uint64_t>(i)}, time_of(i), 0);
  for (std::int64_t i = 2; i <= 2 * kLast; ++i)
    ASSERT_EQ(times.of({static_cast<std::uint64_t>(i)}, {}), time_of((i + 1) / 2));
}

TEST(ApplyTimes, a_span_ends_where_exact_times_begin) {
  ApplyTimes times;
  times.note({2}, {5000}, 1000);
  times.note({3}, {5100}, 1100);
  times.note({5}, {5200}, 0);
  const ApplyTimes::Span bounded = times.span({1}, {6}, {}, std::nullopt);
  EXPECT_EQ(bounded.times, (std::vector<WallTime>{{5000}, {5000}, {5100}}));
  EXPECT_GE(bounded.slack_ms, 1100U);
  EXPECT_EQ(times.span({4}, {6}, {}, std::nullopt).slack_ms, 0U);
}

TEST(ApplyTimes, the_entries_on_both_sides_of_a_step_back_end_their_spans) {
  ApplyTimes times;
  LogIndex index;
  for (const std::int64_t time : {5, 9, 2, 7, 7}) times.note(index = index.next(), {time}, 0);
  using Times = std::vector<WallTime>;
  EXPECT_EQ(times.span({1}, {6}, {}, std::nullopt).times, (Times{{5}, {9}}));
  EXPECT_EQ(times.span({3}, {6}, {}, WallTime{9}).times, (Times{{2}}));
  EXPECT_EQ(times.span({4}, {6}, {}, WallTime{2}).times, (Times{{7}, {7}}));
  // The clock of the previous leader was ahead.
  EXPECT_EQ(times.span({1}, {6}, {}, WallTime{6}).times, (Times{{5}}));
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
