// Leaders agree: the same requests give the same results and the same rows, whatever the seed of
// the process, the cache, the batch boundaries, restarts and time zone.
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/sql/support/generate.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// Executes `commands` in batches drawn from `rng`; restarts and checkpoints in between if asked.
std::vector<std::string> write_all(Rig& rig, const std::vector<std::string>& commands, Rng rng,
                                   std::uint64_t batch_max, bool restarts) {
  std::vector<std::string> shown;
  while (shown.size() < commands.size()) {
    const std::uint64_t count =
        std::min<std::uint64_t>(rng.between(1, batch_max), commands.size() - shown.size());
    const auto first = commands.begin() + static_cast<std::ptrdiff_t>(shown.size());
    const auto part = rig.batch({first, first + static_cast<std::ptrdiff_t>(count)});
    shown.insert(shown.end(), part.begin(), part.end());
    if (!restarts) continue;
    if (rng.chance(1, 3)) {
      EXPECT_TRUE(rig.database->checkpoint(Checkpoint::beside_writer));
    }
    if (rng.chance(1, 4)) {
      EXPECT_TRUE(rig.database->durable_point());
      rig.options.seed = rng.next();
      rig.reopen();
    }
  }
  return shown;
}

class Determinism : public testing::TestWithParam<int> {};

TEST_P(Determinism, batches_restarts_caches_and_seeds_do_not_matter) {
  Rng rng(static_cast<std::uint64_t>(GetParam()));
  std::vector<std::string> commands = schema_commands();
  for (int i = 0; i < 150; ++i) commands.push_back(random_command(rng));
  const bool foreign_keys = GetParam() % 2 == 0;

  ASSERT_EQ(setenv("TZ", "UTC", 1), 0);
  Rig one({.seed = 1, .foreign_keys = foreign_keys}, 1);
  const auto expected = write_all(one, commands, Rng(0), 1, false);
  ASSERT_EQ(setenv("TZ", "America/New_York", 1), 0);
  Rig batched({.seed = 2, .foreign_keys = foreign_keys, .cache_pages = 10}, 2);
  const auto in_batches = write_all(batched, commands, Rng(3), 20, false);
  Rig restarted({.seed = 3, .foreign_keys = foreign_keys, .cache_pages = 50}, 3);
  const auto with_restarts = write_all(restarted, commands, Rng(4), 6, true);

  for (std::size_t i = 0; i < commands.size(); ++i) {
    ASSERT_EQ(in_batches[i], expected[i]) << "entry " << i + 1;
    ASSERT_EQ(with_restarts[i], expected[i]) << "entry " << i + 1;
    // Statements that fail alike would agree on nothing.
    if (i < schema_commands().size()) {
      ASSERT_EQ(expected[i].find('!'), std::string::npos) << expected[i];
    }
    ASSERT_EQ(expected[i].find("allowed"), std::string::npos) << expected[i];
  }
  EXPECT_EQ(batched.content(), one.content());
  EXPECT_EQ(restarted.content(), one.content());
  EXPECT_EQ(one.request({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
}

INSTANTIATE_TEST_SUITE_P(Seeds, Determinism, testing::Range(1, 13));

TEST(Determinism, local_time_is_utc_everywhere) {
  ASSERT_EQ(setenv("TZ", "America/New_York", 1), 0);
  Rig rig;
  EXPECT_EQ(rig.query({"SELECT datetime('2020-01-01 00:00:00','localtime')"}),
            "datetime('2020-01-01 00:00:00','localtime') [] '2020-01-01 00:00:00'");
}

TEST(Determinism, time_is_the_entrys) {
  Rig rig;
  rig.run({"CREATE TABLE t(a DEFAULT CURRENT_TIMESTAMP, b)"});
  rig.run({"INSERT INTO t(b) VALUES(unixepoch())"}, {.stamp = 1'000'000'000'000});
  EXPECT_EQ(rig.query({"SELECT * FROM t"}), "a,b [,] '2001-09-09 01:46:40',1000000000");
}

TEST(Determinism, the_same_process_seed_gives_the_same_bytes_on_disk) {
  std::vector<std::string> images;
  for (int run = 0; run < 2; ++run) {
    Rig rig({.seed = 5});
    Rng rng(8);
    for (const auto& one : schema_commands()) rig.batch({one});
    for (int i = 0; i < 30; ++i) rig.batch({random_command(rng)});
    ASSERT_TRUE(rig.database->durable_point());
    images.push_back(*rig.disk.contents("db.sqlite-wal") + *rig.disk.contents("manifest"));
  }
  EXPECT_EQ(images[0], images[1]);
}

TEST(Determinism, wal_salts_differ_per_start) {
  std::vector<std::uint32_t> salts;
  for (std::uint64_t seed : {1, 2}) {
    Rig rig({.seed = seed});
    rig.run({"CREATE TABLE t(x)"});
    ASSERT_TRUE(rig.database->durable_point());
    salts.push_back(rig.database->durable().wal_salt1);
  }
  EXPECT_NE(salts[0], salts[1]);
}

TEST(Determinism, random_numbers_follow_the_command_and_not_the_process) {
  const auto content = [](std::uint64_t process_seed, std::uint64_t command_seed) {
    Rig rig({.seed = process_seed});
    rig.run({"CREATE TABLE t(x)", "INSERT INTO t VALUES(random())"}, {.seed = command_seed});
    return rig.content();
  };
  EXPECT_EQ(content(1, 7), content(2, 7));
  EXPECT_NE(content(1, 7), content(1, 8));
}

// SQLite draws row ids from its own generator once the largest is taken.
TEST(Determinism, replicas_agree_on_random_row_ids) {
  Rig leader({.seed = 1});
  leader.keeps_log = true;
  leader.run({"CREATE TABLE big(id INTEGER PRIMARY KEY)",
              "INSERT INTO big VALUES(9223372036854775807),(NULL),(NULL)"});
  Rig follower({.seed = 2});
  ASSERT_TRUE(follower.apply(leader.log));
  EXPECT_EQ(follower.query({"SELECT count(*) AS c FROM big"}), "c [] 3");
  EXPECT_EQ(follower.content(), leader.content());
}

// Full text tables write what they hold back when the next entry of the batch begins, or when the
// batch ends.
TEST(Determinism, what_full_text_holds_back_changes_no_counter) {
  for (const char* module : {"fts4", "fts5"}) {
    const std::vector<std::string> commands{
        command({std::string("CREATE VIRTUAL TABLE f USING ") + module + "(x)", "CREATE TABLE t(x)",
                 "CREATE TABLE u(id INTEGER PRIMARY KEY)"}),
        command({"INSERT INTO f VALUES('one'),('two'),('three')", "INSERT INTO u VALUES(77)"}),
        command({"DROP INDEX IF EXISTS none"}),
        command({"INSERT INTO t VALUES(last_insert_rowid()||' '||changes())"}),
        command({"UPDATE f SET x='four' WHERE rowid=2"}),
        command({"INSERT INTO t VALUES(last_insert_rowid()||' '||changes())"})};
    Rig together;
    const auto shown = together.batch(commands);
    EXPECT_EQ(shown[2], "(77,1)") << module;
    EXPECT_EQ(together.query({"SELECT x FROM t LIMIT 1"}), "x [] '77 1'") << module;
    Rig apart;
    for (std::size_t i = 0; i < commands.size(); ++i)
      EXPECT_EQ(apart.batch({commands[i]})[0], shown[i]) << module << i;
    EXPECT_EQ(apart.content(), together.content()) << module;
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
