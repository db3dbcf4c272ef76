// Which state a restore chooses, and what it does about damage, imprecise times and several
// histories or clusters.
#include "restore/archive/archive_restore.h"
#include "base/bugs.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "restore/archive/verify.h"
#include "sim/machine/store/memory_store.h"
#include "sql/checksum/page_hash.h"

namespace lockstep::node {
namespace THIS_FILE {

// A database of one page that holds `mark`. Its schema has one table, unless `mark` is 0.
wire::Page marked_page(std::uint64_t mark) {
  constexpr std::string_view kCell("\x0d\x01\x06\x17\x0f\x0f\x01\x00tablett\x02", 16);
  wire::Page page{};
  page[60] = static_cast<char>(mark);
  page[100] = 13;
  page[104] = mark == 0 ? 0 : 1;
  page[108] = 1;
  kCell.copy(&page[256], kCell.size());
  page[256] = 14;
  return page;
}

ArchivedState marked_state(std::uint64_t mark) {
  return {.term = {2}, .page_sum = sql::page_hash(1, marked_page(mark)), .pages = 1};
}

// Unless a test says otherwise, entry N sets the mark to N at second N.
class ArchiveRestoreTest : public testing::Test {
 protected:
  struct Times {
    std::int64_t shift_s = 0;
    std::uint64_t slack_ms = 0;
    std::int64_t last_step_s = 0;  // The clock steps by this much before the last entry.
  };

  void use_history(char cluster, int number) {
    history_ = fmt::format("{}-{:08}", std::string(32, cluster), number);
  }
  std::string add(ObjectKind kind, std::uint64_t first, std::uint64_t last, std::uint64_t part,
                  std::int64_t second, std::string_view body) {
    const std::string name =
        to_string(ObjectName{history_, kind, {first}, {last}, part, {second * 1000}, 7});
    store_.objects["a/" + name] = bytes_[name] = encode_object(name, body);
    return "a/" + name;
  }
  // Returns the key of the part.
  std::string add_base(std::uint64_t index, std::int64_t second, std::uint64_t mark) {
    add(ObjectKind::base, index, index, 1, second, encode_archived_log({marked_state(mark), {}}));
    return add(ObjectKind::part, index, index, 0, second, sql::bytes_of(marked_page(mark)));
  }
  std::string add_base(std::uint64_t index) {
    return add_base(index, static_cast<std::int64_t>(index), index);
  }
  std::string add_log(std::uint64_t first, std::uint64_t last, Times times) {
    ArchivedLog log{marked_state(last), {}};
    std::int64_t second = 0;
    for (std::uint64_t index = first; index <= last; ++index) {
      std::string diff;
      wire::append_diff(marked_page(index - 1), marked_page(index), diff);
      wire::PageEntryWriter writer;
      writer.add(1, diff);
      second = static_cast<std::int64_t>(index) + times.shift_s;
      if (index == last) second += times.last_step_s;
      log.entries.push_back({{2},
                             {second * 1000},
                             Blob(writer.finish({.begins = true,
                                                 .commits = true,
                                                 .pages = 1,
                                                 .hash_before = marked_state(index - 1).page_sum,
                                                 .hash_after = marked_state(index).page_sum}))});
    }
    return add(ObjectKind::log, first, last, log_part(times.slack_ms, true), second,
               encode_archived_log(log));
  }
  std::string add_log(std::uint64_t first, std::uint64_t last) { return add_log(first, last, {}); }
  // Adds the lineage record VERB-FIRST-LINK-SECOND.
  void add_record(std::string_view verb, char first, std::string_view link, char second) {
    store_.objects[fmt::format("a/lineage/{}-{}-{}-{}", verb, std::string(32, first), link,
                               std::string(32, second))] = "";
  }
  void corrupt(const std::string& key) { store_.objects.at(key).remove_suffix(1); }

  // Returns the mark with the range of any doubt, or the error.
  std::string restore(const restore::ArchiveSelection& selection) {
    sim::MemoryFile file;
    result_ = restore::restore_from_archive({.store = store_, .prefix = "a/"}, selection, file);
    if (!result_) return result_.error().text;
    const auto& doubt = result_->database.doubt;
    return std::to_string(file.bytes.at(60)) +
           (doubt ? fmt::format(" of {}-{}", doubt->earliest.value, doubt->latest.value) : "");
  }
  std::string at_ms(std::int64_t ms) { return restore({.point = {.time = WallTime{ms}}}); }
  std::string at_index(std::uint64_t index) {
    return restore({.point = {.index = LogIndex{index}}});
  }
  std::string following() { return restore({.follows_clusters = true}); }
  std::string problems(std::int64_t window_start_s) {
    sim::MemoryFile file;
    const auto verdict = restore::verify_archive({.store = store_, .prefix = "a/"}, "",
                                                 {window_start_s * 1000}, file)
                             .value();
    return verdict.problems.empty() ? "" : verdict.problems[0];
  }

  std::string history_ = std::string(32, 'a') + "-00000001";
  std::map<std::string, std::string> bytes_;
  sim::MemoryStore store_;
  Result<restore::ArchiveRestore> result_;
};

TEST_F(ArchiveRestoreTest, only_an_absent_archive_is_not_found) {
  following();
  EXPECT_EQ(result_.error().code, Errc::not_found);
  add_log(2, 3);
  following();
  EXPECT_EQ(result_.error().code, Errc::corrupt);
  add_base(1);
  for (const Errc code : {Errc::invalid, Errc::refused, Errc::timeout}) {
    store_.read_failure = Error{code, "from the store"};
    EXPECT_EQ(following(), "from the store");
    EXPECT_EQ(result_.error().code, code);
  }
  store_.read_failure.reset();
  EXPECT_EQ(following(), "3");
  EXPECT_EQ(result_->origin.foreign_keys, true);
  EXPECT_EQ(to_string(result_->origin.cluster), std::string(32, 'a'));
}

TEST_F(ArchiveRestoreTest, intact_objects_replace_damaged_ones) {
  add_base(1);
  corrupt(add_base(5));
  add_log(2, 4);
  corrupt(add_log(3, 6));
  add_log(5, 7);
  corrupt(add_log(8, 9));
  EXPECT_EQ(at_index(7), "7");
  EXPECT_EQ(result_->database.notes.size(), 2U);
  EXPECT_EQ(at_ms(7000), "7");
  EXPECT_TRUE(at_ms(7500).contains("Restore index 7"));
  EXPECT_TRUE(restore({}).contains("is corrupt"));
}

TEST_F(ArchiveRestoreTest, incomplete_listings_are_repeated) {
  add_base(1);
  store_.unlisted[add_log(2, 3)] = 2;
  store_.unlisted[add_log(6, 7)] = 1;
  add_log(4, 5);
  EXPECT_EQ(restore({}), "7");
}

TEST_F(ArchiveRestoreTest, times_that_are_only_upper_bounds_are_ambiguous) {
  add_base(1);
  add_log(2, 3);
  add_log(4, 5, {.shift_s = 10, .slack_ms = 5000});
  add_log(6, 7, {.shift_s = 10});
  EXPECT_EQ(at_ms(8999), "3");
  EXPECT_EQ(at_ms(9000), "3 of 3-4");
  EXPECT_EQ(at_ms(13'000), "3 of 3-5");
  EXPECT_EQ(at_ms(15'000), "5");
  EXPECT_TRUE(at_ms(17'001).contains("with index 7"));
}

TEST_F(ArchiveRestoreTest, times_that_go_backwards_are_ambiguous) {
  add_base(1);
  add_log(2, 6);
  add_log(7, 12, {.shift_s = -3});
  EXPECT_EQ(at_ms(3500), "3");
  EXPECT_EQ(at_ms(4500), "4 of 4-7");
  EXPECT_EQ(at_ms(6000), "9");
  add_base(8, 5, 8);
  EXPECT_EQ(at_ms(5000), "8 of 5-8");
}

TEST_F(ArchiveRestoreTest, a_step_of_the_clock_inside_an_object_does_not_hide_its_later_times) {
  add_base(1);
  add_log(2, 3);
  add_log(4, 8, {.last_step_s = -6});
  EXPECT_EQ(at_ms(5500), "5 of 5-8");
  EXPECT_TRUE(at_ms(7001).contains("ends before that time"));
}

TEST_F(ArchiveRestoreTest, a_late_copy_of_early_entries_does_not_hide_a_step_of_the_clock) {
  add_base(1);
  add_log(2, 3);
  add_log(2, 3, {.shift_s = 100});
  for (std::uint64_t index = 4; index < 14; ++index) add_log(index, index, {.shift_s = 100});
  add_log(14, 20);
  add_base(15);
  EXPECT_EQ(at_ms(17'000), "17 of 3-17");
}

TEST_F(ArchiveRestoreTest, a_gap_after_a_late_copy_does_not_hide_the_late_entries_behind_it) {
  add_base(1);
  add_log(2, 3);
  add_log(2, 3, {.shift_s = 100});
  for (std::uint64_t index = 6; index < 14; ++index) add_log(index, index, {.shift_s = 100});
  add_log(14, 20);
  add_base(15);
  EXPECT_EQ(at_ms(17'000), "17 of 5-17");
  switch_bug_on(bug_named("late_entries_hidden_by_gap"));
  EXPECT_EQ(at_ms(17'000), "17 of 10-17");
  switch_bug_on(Bug::none);
}

TEST_F(ArchiveRestoreTest, inexact_times_after_a_distant_step_back_can_precede_the_time) {
  add_base(1);
  add_log(2, 3);
  for (std::uint64_t index = 4; index < 13; ++index) add_log(index, index, {.shift_s = 9000});
  add_log(13, 13, {.shift_s = 9000, .slack_ms = 10'000'000});
  EXPECT_EQ(at_ms(2500), "2");
  add_log(14, 15, {.shift_s = 5000, .slack_ms = 10'000'000});
  EXPECT_EQ(at_ms(2500), "2 of 2-15");
}

TEST_F(ArchiveRestoreTest, many_steps_near_the_time_do_not_hide_distant_late_entries) {
  add_base(1);
  add_log(2, 3);
  add_log(4, 6, {.shift_s = 1'000});
  for (std::uint64_t index = 7; index <= 80; ++index)
    add_log(index, index, {.shift_s = 100 - 2 * static_cast<std::int64_t>(index)});
  add_log(81, 110);
  add_base(100);
  EXPECT_EQ(at_ms(105'000), "105 of 3-105");
}

TEST_F(ArchiveRestoreTest, many_steps_near_the_time_do_not_hide_a_step_inside_a_distant_object) {
  add_base(1);
  add_log(2, 6, {.shift_s = 1'000, .last_step_s = -1'000});
  for (std::uint64_t index = 7; index <= 80; ++index)
    add_log(index, index, {.shift_s = 100 - 2 * static_cast<std::int64_t>(index)});
  add_log(81, 110);
  add_base(100);
  EXPECT_EQ(at_ms(105'000), "105 of 1-105");
}

TEST_F(ArchiveRestoreTest, many_steps_after_the_time_do_not_hide_early_entries_behind_them) {
  add_base(1);
  add_log(2, 10);
  for (std::uint64_t index = 11; index <= 90; ++index)
    add_log(index, index, {.shift_s = 110 - 2 * static_cast<std::int64_t>(index)});
  add_log(91, 91, {.shift_s = 200});
  add_log(92, 94, {.shift_s = -90, .last_step_s = 250});
  EXPECT_EQ(at_ms(5000), "5 of 5-93");
}

TEST_F(ArchiveRestoreTest, late_entries_do_not_hide_upper_bounds_from_a_clock_that_was_set_back) {
  add_base(1);
  add_log(2, 3);
  add_log(4, 5, {.shift_s = 100});
  const std::string in_order = add_log(6, 7, {.shift_s = 110, .slack_ms = 200'000});
  EXPECT_EQ(at_ms(50'000), "3");
  store_.objects.erase(in_order);
  add_log(6, 7, {.shift_s = 50, .slack_ms = 10'000});
  EXPECT_EQ(at_ms(45'000), "3");
  EXPECT_EQ(at_ms(50'000), "3 of 3-7");
}

TEST_F(ArchiveRestoreTest, the_time_between_two_histories_restores_only_if_nothing_changed) {
  add_base(1);
  add_log(2, 3);
  use_history('a', 2);
  add_base(4, 10, 3);
  EXPECT_EQ(at_ms(7000), "3");
  EXPECT_EQ(problems(0), "");
  use_history('a', 3);
  add_base(20);
  EXPECT_TRUE(at_ms(15'000).contains("Restore index 4 (1970-01-01T00:00:10Z) or index 20"));
  EXPECT_TRUE(problems(19).contains("has a gap from"));
  EXPECT_EQ(problems(20), "");
}

TEST_F(ArchiveRestoreTest, histories_with_the_same_content_replace_each_other) {
  add_base(1);
  add_log(2, 5);
  use_history('a', 2);
  const std::string part = add_base(4);
  add_log(5, 8);
  EXPECT_EQ(at_index(5), "5");
  EXPECT_EQ(restore({}), "8");
  corrupt(part);
  EXPECT_EQ(at_index(5), "5");
  EXPECT_EQ(restore({}), "8");
  use_history('a', 3);
  add_base(5, 6, 99);
  EXPECT_TRUE(at_index(5).contains("several histories"));
}

TEST_F(ArchiveRestoreTest, an_empty_or_unfinished_cluster_does_not_hide_the_last_one_with_data) {
  add_base(1);
  use_history('b', 1);
  add_base(2);
  add_log(3, 9);
  use_history('c', 1);
  add_base(1, 20, 0);
  use_history('d', 1);
  add_log(2, 3, {.shift_s = 30});
  EXPECT_TRUE(restore({}).contains("several clusters"));
  EXPECT_EQ(following(), "9");
  EXPECT_EQ(result_->database.notes.size(), 2U);
  use_history('e', 1);
  add_base(1, 5, 0);
  EXPECT_EQ(following(), "9");
  use_history('f', 1);
  add_base(4);
  EXPECT_TRUE(following().contains("at the same time"));
}

TEST_F(ArchiveRestoreTest, a_cluster_that_started_empty_does_not_replace_an_older_one) {
  store_.objects["a/.started-empty-" + std::string(32, 'a')] = "";
  add_base(1);
  use_history('b', 1);
  add_base(5);
  EXPECT_EQ(following(), "5");
  store_.objects["a/.started-empty-" + std::string(32, 'b')] = "";
  EXPECT_TRUE(following().contains("started with an empty database"));
}

TEST_F(ArchiveRestoreTest, a_cluster_that_another_has_noticed_wins_no_restore_or_verification) {
  add_base(1);
  use_history('b', 1);
  add_base(5);
  add_log(6, 7);
  add_record("restored", 'b', "from", 'a');
  EXPECT_EQ(following(), "7");
  EXPECT_EQ(problems(0), "");
  add_record("noticed", 'b', "by", 'a');
  EXPECT_TRUE(following().contains("may be a staging copy"));
  EXPECT_TRUE(restore({.point = {.time = WallTime{6000}}, .follows_clusters = true})
                  .contains("may be a staging copy"));
  EXPECT_TRUE(problems(0).contains("may be a staging copy"));
  EXPECT_EQ(restore({.history = "b", .follows_clusters = true}), "7");
}

TEST_F(ArchiveRestoreTest, production_wins_over_a_copy_that_has_ended_and_over_an_empty_cluster) {
  use_history('b', 1);
  add_base(1);
  use_history('c', 1);
  add_base(1, 2, 0);
  use_history('a', 1);
  add_base(5);
  add_record("restored", 'b', "from", 'a');
  add_record("noticed", 'b', "by", 'a');
  add_record("noticed", 'a', "by", 'b');
  add_record("noticed", 'a', "by", 'c');
  EXPECT_EQ(following(), "5");
}

TEST_F(ArchiveRestoreTest, a_copy_does_not_win_over_the_successor_of_a_deleted_production) {
  use_history('c', 1);
  add_base(1);
  use_history('b', 1);
  add_base(5);
  add_record("restored", 'b', "from", 'a');
  add_record("noticed", 'c', "by", 'b');
  EXPECT_EQ(following(), "5");
  add_record("noticed", 'b', "by", 'a');
  EXPECT_TRUE(following().contains("may be a staging copy"));
}

TEST_F(ArchiveRestoreTest, a_copy_that_outlived_production_does_not_accuse_its_successor) {
  use_history('b', 1);
  add_base(1);
  use_history('c', 1);
  add_base(5);
  add_record("restored", 'b', "from", 'a');
  add_record("restored", 'c', "from", 'a');
  add_record("noticed", 'c', "by", 'b');
  EXPECT_TRUE(following().contains("c may be a staging copy"));
  add_record("noticed", 'b', "by", 'a');
  EXPECT_EQ(following(), "5");
  add_record("noticed", 'a', "by", 'b');
  EXPECT_EQ(following(), "5");
  EXPECT_EQ(problems(0), "");
  use_history('b', 1);
  add_log(2, 7);
  const std::string a(32, 'a');
  EXPECT_TRUE(following().contains(fmt::format(
      "c was restored from cluster {0}. Cluster {1} was restored from cluster {0}, noticed by "
      "cluster {0}, so it may be a staging copy. Choose",
      a, std::string(32, 'b'))));
  EXPECT_TRUE(problems(0).contains("b may be a staging copy"));
}

TEST_F(ArchiveRestoreTest, a_copy_inherits_no_protection_from_the_notices_of_its_ancestors) {
  using Records = std::vector<std::string_view>;
  // Production is 'b' and has noticed the copy 'c'. "c<a" is a restore, and "b?a" a notice by 'a'.
  for (const Records& records :
       {Records{"b<a", "b?a", "c<b"},         // Production has moved.
        Records{"b<a", "b?a", "c<a", "c?a"},  // The copy is older than the move.
        Records{"d<b", "d?b", "b?d", "c<d"},  // It is the copy of a copy.
        Records{"d?b", "b?d", "c<d"},         // The first copy started empty.
        Records{"d?a", "b<a", "b?d", "c<d"},  // Production was recovered since.
        Records{"d<a", "d?a", "b<a", "b?d", "c<d"}}) {
    store_.objects.clear();
    use_history('b', 1);
    add_base(1);
    use_history('c', 1);
    add_base(5);
    add_record("noticed", 'c', "by", 'b');
    for (const std::string_view each : records)
      add_record(each[1] == '<' ? "restored" : "noticed", each[0], each[1] == '<' ? "from" : "by",
                 each[2]);
    EXPECT_TRUE(following().contains("c may be a staging copy"));
  }
}

TEST_F(ArchiveRestoreTest, a_lost_cluster_whose_clock_was_ahead_does_not_win_over_its_successor) {
  add_base(1, 1000, 1);
  use_history('b', 1);
  add_base(5);
  add_record("restored", 'b', "from", 'a');
  EXPECT_TRUE(following().contains("was restored from it later"));
}

TEST_F(ArchiveRestoreTest, the_age_is_that_of_the_last_upload_and_never_in_the_future) {
  add_base(1);
  add_log(2, 3, {.shift_s = 1000});
  add_log(4, 5);
  sim::MemoryFile file;
  const auto verdict =
      restore::verify_archive({.store = store_, .prefix = "a/"}, "", {}, file).value();
  EXPECT_EQ(verdict.last_upload, WallTime{5000});
  EXPECT_TRUE(restore::check_age("it", {5000}, {6000}, seconds(1)));
  EXPECT_FALSE(restore::check_age("it", {5000}, {6001}, seconds(1)));
  EXPECT_TRUE(restore::check_age("it", {65'000}, {5000}, seconds(600)));
  EXPECT_FALSE(restore::check_age("it", {65'001}, {5000}, seconds(600)));
}

TEST_F(ArchiveRestoreTest, a_damaged_cluster_is_not_replaced_by_an_older_one) {
  add_base(1);
  use_history('b', 1);
  corrupt(add_base(5));
  EXPECT_TRUE(following().contains("is corrupt"));
}

TEST_F(ArchiveRestoreTest, verify_finds_damage_that_a_restore_gets_around) {
  add_base(1);
  add_log(2, 4);
  add_base(4);
  add_log(5, 6);
  EXPECT_EQ(problems(0), "");
  corrupt(add_log(3, 3));
  EXPECT_TRUE(problems(0).contains("is corrupt"));
  EXPECT_EQ(problems(4), "");
}

TEST_F(ArchiveRestoreTest, the_newest_cluster_is_restored_whichever_object_three_listings_lack) {
  add_base(1);
  add_log(2, 3);
  use_history('b', 1);
  add_base(10);
  add_log(11, 12);
  for (const auto& [key, bytes] : store_.objects) {
    store_.unlisted[key] = 3;
    EXPECT_EQ(following(), "12") << key;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::node
