// A file that comes in pieces: what of it is there follows from the log alone, and it takes the
// place of the database whole, or not at all.
#include "sql/restore/staged_pieces.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "tests/sql/support/staged_entries.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

using namespace staged;

class StagedPiecesTest : public testing::Test {
 protected:
  void SetUp() override {
    rig.run({"CREATE TABLE old(v)"});
    rig.run({"INSERT INTO old VALUES(1)"});
  }
  std::string apply(const std::string& command) { return rig.batch({command}).front(); }
  std::string pieces_here() {
    return rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_load"});
  }

  const std::string file = made_by_sqlite(kRows);
  Rig rig;
};

TEST_F(StagedPiecesTest, take_the_place_of_the_database_with_the_last_entry) {
  const auto entries = entries_of(file, "a");
  ASSERT_GT(entries.size(), 5u);
  for (std::size_t i = 0; i + 1 < entries.size(); ++i) {
    EXPECT_EQ(apply(entries[i]), "");
    EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
    EXPECT_EQ(rig.run({"INSERT INTO old VALUES(2)", "DELETE FROM old WHERE v=2"}), "(2,1); (2,1)");
    if (i != 2) continue;
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
  }
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "?!no such table: old");
  EXPECT_EQ(rig.query({"SELECT * FROM sqlite_lockstep_load"}),
            "?!no such table: sqlite_lockstep_load");
  EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
  // Whoever did not hear the answer asks again.
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.reopen();
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
}

TEST_F(StagedPiecesTest, may_come_twice_but_not_too_early) {
  const auto entries = entries_of(file, "a");
  EXPECT_EQ(apply(entries[1]), std::string("error: ") + kPieceMissing);
  EXPECT_EQ(apply(entries[0]), "");
  EXPECT_EQ(apply(entries[2]), std::string("error: ") + kPieceMissing);
  for (std::size_t i = 0; i + 1 < entries.size(); ++i)
    for (int times = 0; times < 2; ++times) EXPECT_EQ(apply(entries[i]), "");
  EXPECT_EQ(apply(entries[0]), "");
  EXPECT_EQ(apply(entries.back()), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
}

TEST_F(StagedPiecesTest, are_loaded_complete_or_not_at_all) {
  const auto entries = entries_of(file, "a");
  EXPECT_EQ(apply(entries_of(file, "z").back()),
            "error: cannot load the file: it was given up before it was complete");
  apply(entries[0]);
  EXPECT_EQ(apply(entries.back()), "error: cannot load the file: it is not what was sent");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  apply(stamped(wire::StagedDrop{"a"}));
  std::string damaged = file;
  for (std::size_t page = 4096 * 3; page + 4096 < file.size(); page += 8192)
    damaged[page + 5] ^= 31;
  std::string last;
  for (const std::string& each : entries_of(damaged, "b")) last = apply(each);
  EXPECT_TRUE(last.starts_with("error: cannot load the file: ")) << last;
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

TEST_F(StagedPiecesTest, of_one_file_at_a_time_until_nothing_is_heard_of_it) {
  const auto first = entries_of(file, "a");
  const auto second = entries_of(file, "b");
  apply(first[0]);
  EXPECT_EQ(apply(second[0]), "error: another file is being loaded; try again later");
  apply(stamped(wire::StagedDrop{"b"}));
  EXPECT_EQ(pieces_here(), "c [] 1");
  apply(stamped(wire::StagedDrop{"a"}));
  EXPECT_EQ(pieces_here(), "c [] 0");
  EXPECT_EQ(apply(second[0]), "");
  rig.run({"INSERT INTO old VALUES(3)"}, {.stamp = kNow + StagedPieces::kPatienceMs - 1});
  EXPECT_EQ(pieces_here(), "c [] 1");
  rig.run({"INSERT INTO old VALUES(4)"}, {.stamp = kNow + StagedPieces::kPatienceMs});
  EXPECT_EQ(pieces_here(), "c [] 0");
  EXPECT_EQ(apply(second[1]), std::string("error: ") + kPieceMissing);
  EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
}

// The leader that took the first piece had a clock that was a day ahead.
TEST_F(StagedPiecesTest, from_the_future_keep_nobody_away) {
  const std::string dead = entries_of(file, "a")[0];
  std::string ahead = dead;
  wire::stamp_command(ahead, {WallTime{kNow + 86'400'000}, 7, std::nullopt, {}});
  EXPECT_EQ(apply(ahead), "");
  EXPECT_EQ(apply(entries_of(file, "b")[0]), "");
}

TEST_F(StagedPiecesTest, without_room_are_refused) {
  const auto pages = rig.database->status().pages;
  const auto tight = entries_of(file, "a", 100'000, {.pages_max = pages + 10});
  EXPECT_EQ(apply(tight[0]), "error: database or disk is full: no room for the file");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

// What a statement may add to the database is no bound for a file.
TEST_F(StagedPiecesTest, may_be_of_a_file_that_is_much_longer_than_the_database) {
  const std::string zeros = made_by_sqlite(
      "CREATE TABLE t(v); INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM "
      "c WHERE x<3000) SELECT zeroblob(1000) FROM c;");
  Rig small({.limits = {.growth_bytes_max = 1 << 20}});
  ASSERT_GT(zeros.size(), 2u << 20);
  std::string last;
  for (const std::string& each : entries_of(zeros, "a")) last = small.batch({each}).front();
  EXPECT_EQ(last, "");
  EXPECT_EQ(small.query({"SELECT count(*) AS c FROM t"}), "c [] 3000");
}

// The first key's table takes pages that the pieces give back, whether its entry runs in a batch or
// outgrows it.
TEST_F(StagedPiecesTest, go_before_an_entry_does_anything_wherever_that_runs) {
  const auto entries = entries_of(file, "a");
  const auto hash_with = [&](std::uint64_t steps_max) {
    Rig replica({.limits = {.steps_max = steps_max}});
    replica.run({"CREATE TABLE old(v)"});
    replica.batch({entries[0], entries[1]});
    replica.run({"INSERT INTO old WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c "
                 "WHERE x<8000) SELECT max(x) FROM c"},
                {.stamp = kNow + StagedPieces::kPatienceMs, .key = "first"});
    EXPECT_EQ(replica.query({"SELECT v FROM old"}), "v [] 8000");
    return replica.database->status().hash;
  };
  EXPECT_EQ(hash_with(150'000'000), hash_with(800'000));
}

// Seed 160025554: they went with the entry before, on replicas that got both in one batch.
TEST_F(StagedPiecesTest, are_not_ended_by_an_entry_that_is_left_to_the_next_batch) {
  apply(entries_of(file, "a")[0]);
  const std::uint64_t applied = rig.database->status().applied.value;
  const std::vector<raft::Entry> both{
      entry(applied + 1, command({"INSERT INTO old VALUES(2)"}, {.stamp = kNow})),
      entry(applied + 2, stamped(wire::StagedFile{.load = "a", .bytes = file.size()},
                                 kNow + StagedPieces::kPatienceMs))};
  ASSERT_EQ(rig.database->apply(both).value().size(), 1u);
  EXPECT_EQ(pieces_here(), "c [] 1");
}

// Whatever came just before it, nothing of it is done before there is room for all.
TEST_F(StagedPiecesTest, wait_for_room_on_a_disk_that_becomes_full) {
  const auto entries = entries_of(file, "a");
  for (std::size_t i = 0; i + 1 < entries.size(); ++i) apply(entries[i]);
  const std::uint64_t applied = rig.database->status().applied.value;
  const std::vector<raft::Entry> last{entry(applied + 1, command({"INSERT INTO old VALUES(2)"})),
                                      entry(applied + 2, entries.back())};
  ASSERT_EQ(rig.database->apply(last).value().size(), 1u);
  bool is_late = false;
  rig.disk.observe(
      [&](std::string_view op, std::string_view name, std::uint64_t, std::string_view) {
        // What is written there first is in place; the file itself is not.
        if (op == "write" && name == "db.sqlite-wal" && std::exchange(is_late, true))
          rig.disk.set_full(true);
      });
  const auto refused = rig.database->apply(std::span(last).subspan(1));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::no_space);
  rig.disk.observe(nullptr);
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1 / 2");
  rig.disk.set_full(false);
  ASSERT_TRUE(rig.database->apply(std::span(last).subspan(1)));
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 20000");
  EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
}

// A copy that was made while a file was coming has pieces of it.
TEST_F(StagedPiecesTest, of_another_load_are_no_part_of_a_file) {
  apply(entries_of(file, "a")[0]);
  const auto copy = rig.reader->query(
      command({"delete"}, {.kind = wire::CommandKind::backup, .transaction = true}));
  std::string bytes;
  for (const StatementResult& piece : copy.value().statements)
    for (const Cell& cell : std::get<Rows>(piece.outcome).cells)
      bytes += std::get<Bytes>(cell).value;
  Rig other;
  EXPECT_EQ(
      other.run({Text("file", {{"", wire::BlobBytes{bytes}}})}, {.kind = wire::CommandKind::load}),
      "");
  EXPECT_EQ(other.query({"SELECT v FROM old"}), "v [] 1");
  EXPECT_EQ(other.query({"SELECT count(*) AS c FROM sqlite_lockstep_load"}), "c [] 0");
}

// Replicas put entries into transactions as they arrive, and may have to take one back.
std::uint64_t lived(const std::vector<std::string>& story, std::size_t at_once) {
  Rig replica;
  for (std::size_t at = 0; at < story.size(); at += at_once) {
    const auto end = std::min(at + at_once, story.size());
    replica.batch({story.begin() + static_cast<std::ptrdiff_t>(at),
                   story.begin() + static_cast<std::ptrdiff_t>(end)});
  }
  return replica.database->status().hash;
}

std::vector<std::string> story_with_trouble(const std::string& file) {
  std::vector<std::string> story = {command({"CREATE TABLE a(v)"})};
  const std::string trouble =
      command({"CREATE TABLE IF NOT EXISTS u(v UNIQUE ON CONFLICT ROLLBACK)",
               "INSERT INTO u VALUES(1)", "INSERT INTO u VALUES(1)"});
  for (std::string& each : entries_of(file, "a")) {
    story.push_back(std::move(each));
    story.push_back(trouble);
  }
  return story;
}

TEST_F(StagedPiecesTest, are_equal_however_entries_are_batched) {
  const auto story = story_with_trouble(file);
  EXPECT_EQ(lived(story, 1), lived(story, story.size()));
  EXPECT_EQ(lived(story, 1), lived(story, 3));
}

TEST_F(StagedPiecesTest, that_were_undone_are_not_there) {
  const auto story = story_with_trouble(file);
  const std::uint64_t right = lived(story, 1);
  switch_bug_on(Bug::staged_file_remembered);
  const std::uint64_t wrong = lived(story, 5);
  switch_bug_on(Bug::none);
  EXPECT_NE(right, wrong);
}

// fuzz/corpus/load/index_of_another_table: DROP TABLE t left its row, and no schema could be read.
TEST_F(StagedPiecesTest, of_a_file_whose_index_names_another_table_are_refused) {
  const std::string sound =
      "CREATE TABLE t(a UNIQUE); CREATE TABLE u(a UNIQUE); ALTER TABLE u RENAME TO T_1;";
  const auto load = [this](const std::string& sql, const std::string& name) {
    std::string answer;
    for (const std::string& each : entries_of(made_by_sqlite(sql), name)) answer = apply(each);
    return answer;
  };
  EXPECT_EQ(load(sound, "a"), "");
  EXPECT_EQ(
      load(
          sound +
              "PRAGMA writable_schema=1; UPDATE sqlite_schema SET tbl_name='T_1' WHERE sql IS NULL",
          "b"),
      "error: cannot load the file: its schema has a row for sqlite_autoindex_t_1 that SQLite does "
      "not write");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
