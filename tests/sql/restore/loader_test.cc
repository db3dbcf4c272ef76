// A loaded file takes the place of the database, on all replicas alike, or nothing happens.
#include "sql/restore/loader.h"
#include "sql/image.h"

#include <gtest/gtest.h>

#include <string>

#include "sql/space_errors.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kRows[] =
    "CREATE TABLE t(v UNIQUE); INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 "
    "FROM c WHERE x<5000) SELECT x FROM c; PRAGMA user_version=7;";

class Loader : public testing::Test {
 protected:
  void SetUp() override {
    rig.run({"CREATE TABLE old(v)"});
    rig.run({"INSERT INTO old VALUES(1)"});
  }
  std::string load(const std::string& file, Options options = {}) {
    options.kind = wire::CommandKind::load;
    return rig.run({Text("file", {{"", wire::BlobBytes{file}}})}, options);
  }
  Rig rig;
};

TEST_F(Loader, rebuilds_an_index_that_another_sqlite_computed_differently) {
  EXPECT_EQ(load(made_by_sqlite("CREATE TABLE t(v); INSERT INTO t VALUES(1),(2); CREATE INDEX i ON "
                                "t(v+1); PRAGMA writable_schema=1; UPDATE sqlite_schema SET "
                                "sql=replace(sql,'v+1','v+2')")),
            "");
  EXPECT_EQ(rig.query({"SELECT v FROM t INDEXED BY i WHERE v+2=3"}), "v [] 1");
}

TEST_F(Loader, takes_the_place_of_all_there_was) {
  EXPECT_EQ(load(made_by_sqlite(kRows)), "");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c, sum(v) AS s FROM t"}), "c,s [,] 5000,12502500");
  EXPECT_EQ(rig.query({"SELECT * FROM old"}), "?!no such table: old");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1)"}), "!UNIQUE constraint failed: t.v");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(0)"}), "(5001,1)");
  EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.reopen();
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 5001");
}

TEST_F(Loader, pointer_maps_are_left_out) {
  for (const char* odd : {"PRAGMA auto_vacuum=1;", "PRAGMA auto_vacuum=2;"}) {
    EXPECT_EQ(load(made_by_sqlite(odd + std::string(kRows))), "") << odd;
    EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 5000") << odd;
    EXPECT_NE(rig.query({"PRAGMA auto_vacuum"}).find(" 0"), std::string::npos) << odd;
    EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash) << odd;
  }
}

// With a view in the schema, integrity_check may skip the list of free pages.
TEST_F(Loader, a_wrong_count_of_free_pages_is_refused) {
  std::string file =
      made_by_sqlite("CREATE TABLE t(v); CREATE INDEX i ON t(v); CREATE VIEW w AS SELECT v FROM t");
  file[39] = 1;
  EXPECT_TRUE(load(file).starts_with("error: cannot load the file: "));
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

TEST_F(Loader, bad_files_change_nothing) {
  const std::string good = made_by_sqlite(kRows);
  std::string torn = good;
  torn.resize(good.size() / 2);
  std::string mixed = good;
  for (std::size_t page = 4096 * 3; page + 4096 < mixed.size(); page += 8192) mixed[page + 5] ^= 31;
  // In the middle of a value, where zeros would be as good.
  std::string cut =
      made_by_sqlite("CREATE TABLE t(v); INSERT INTO t VALUES(printf('%.3000c','x'))");
  cut.resize(cut.size() - 1'000);
  std::string odd = good;
  odd[16] = 3;  // pages of 768 bytes
  for (const std::string& bad : {std::string(), std::string("SQLite format 3"), torn, mixed, odd,
                                 cut, good.substr(0, 100) + std::string(8092, '\x7f')}) {
    EXPECT_TRUE(load(bad).starts_with("error: cannot load the file: ")) << bad.size();
    EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  }
  EXPECT_EQ(load(good, {.room = {.pages_max = 10}}).substr(0, 6), "error:");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(2)"}), "(2,1)");
}

TEST_F(Loader, pages_of_any_size_become_ours) {
  for (const int bytes : {512, 1024, 8192, 65536}) {
    const std::string number = std::to_string(bytes);
    const std::string file = made_by_sqlite("PRAGMA page_size=" + number + ";" + kRows +
                                            "; CREATE TABLE size AS SELECT " + number + " AS n");
    EXPECT_EQ(load(file.substr(0, file.size() - 256)).substr(0, 6), "error:");
    ASSERT_EQ(load(file), "");
    EXPECT_EQ(rig.query({"SELECT n FROM size"}), "n [] " + number);
    EXPECT_EQ(rig.database->counted_hash().value(), rig.database->status().hash);
    ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
    rig.reopen();
    EXPECT_EQ(rig.query({"PRAGMA integrity_check"}), "integrity_check [] 'ok'");
  }
}

// Each key of this length takes a page of its own beside its tree.
TEST_F(Loader, a_file_grows_by_other_pages_no_further_than_there_is_room) {
  const std::string file = made_by_sqlite(
      "PRAGMA page_size=65536; CREATE TABLE t(k PRIMARY KEY) WITHOUT ROWID; INSERT INTO t WITH "
      "RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE x<4000) SELECT "
      "printf('%01005d',x) FROM c");
  const auto pages = static_cast<std::uint32_t>(file.size() / 4096);
  EXPECT_EQ(load(file, {.room = {.pages_max = pages + 20}}),
            "error: cannot load the file: " + database_cannot_grow());
  EXPECT_LT(rig.database->status().temp_bytes_most, 2 * (pages + 20) * 4096);
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  EXPECT_EQ(load(file, {.room = {.pages_max = 5 * pages}}), "");
  EXPECT_GT(rig.database->status().pages, 3 * pages);
}

// UPDATEs of the schema table make what no statement would.
std::string forged(const std::string& sql) {
  return made_by_sqlite(
      "CREATE TABLE t(a INTEGER PRIMARY KEY, b); INSERT INTO t VALUES(1,1);"
      "CREATE INDEX i ON t((a*0)); CREATE VIEW v AS SELECT 1 AS n;"
      "PRAGMA writable_schema=1; UPDATE sqlite_schema SET sql=" +
      sql);
}

// Each was taken, and ended every replica, or held them up for minutes, at once or a little later.
TEST_F(Loader, files_that_a_node_would_suffer_from_are_refused) {
  std::string utf16 = made_by_sqlite(kRows);
  utf16[59] = '\x82';
  const std::pair<std::string, std::string_view> files[] = {
      {utf16, "invalid text encoding"},
      {forged("'create/**/table t(a,b)' WHERE name='t'"),
       "its schema has a CREATE statement for t"},
      {forged("'CREATE INDEX i ON t((a*0*length(hex(zeroblob(400000000+a)))))' WHERE name='i'"),
       "string or blob too big"},
      {forged("'CREATE INDEX i ON t((a*0*length(max(zeroblob(60000000+a)||1,"
              "zeroblob(60000000+a)||2,zeroblob(60000000+a)||3,zeroblob(60000000+a)||4))))' WHERE "
              "name='i'"),
       "out of memory"}};
  for (const auto& [file, why] : files) {
    const std::string answer = load(file);
    EXPECT_TRUE(answer.starts_with("error: cannot load the file: ") &&
                answer.find(why) != std::string::npos)
        << why << ": " << answer;
    EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
  }
}

// An index whose expression takes long for each row.
TEST_F(Loader, a_check_without_end_ends) {
  const std::string file = made_by_sqlite(
      "CREATE TABLE t(a INTEGER PRIMARY KEY); INSERT INTO t WITH RECURSIVE r(i) AS (SELECT 1 UNION "
      "ALL SELECT i+1 FROM r WHERE i<3000) SELECT i FROM r; CREATE INDEX i ON t((a*0)); PRAGMA "
      "writable_schema=1; UPDATE sqlite_schema SET sql='CREATE INDEX i ON "
      "t((a*0*length(hex(zeroblob(30000+a)))))' WHERE name='i'");
  rig.options.limits.write_steps_max = 1'000;
  rig.reopen();
  EXPECT_EQ(load(file), "error: cannot load the file: execute timeout");
}

// Full text indexes of a text that is elsewhere may know less than there is, or stand alone.
TEST_F(Loader, indexes_without_their_text_are_no_damage) {
  EXPECT_EQ(
      load(made_by_sqlite(
          "CREATE VIRTUAL TABLE alone USING fts4(c, content=''); INSERT INTO alone(docid, c) "
          "VALUES(1,'a'); CREATE TABLE texts(c); CREATE VIRTUAL TABLE behind USING fts4(c, "
          "content='texts'); INSERT INTO texts VALUES('b'); CREATE VIRTUAL TABLE orphan USING "
          "fts4(c, content='gone')")),
      "");
  const std::string damaged = made_by_sqlite(
      "CREATE VIRTUAL TABLE whole USING fts4(c); INSERT INTO whole VALUES('a b');"
      "UPDATE whole_content SET c0c='other'; CREATE VIRTUAL TABLE alone USING fts4(c, content='')");
  EXPECT_EQ(load(damaged),
            "error: cannot load the file: malformed inverted index for FTS4 table main.whole");
}

// What the file shows of itself changes with time and random numbers: those of the entry.
TEST_F(Loader, replicas_decide_alike_about_a_file_that_is_another_each_time) {
  const std::string file = made_by_sqlite(
      "CREATE VIRTUAL TABLE ft USING fts5(c); INSERT INTO ft VALUES('a'); DROP TABLE ft_content;"
      "CREATE VIEW ft_content AS SELECT 1 AS id, 1 AS rowid, iif(random()%2,'a','b') AS c0;");
  int taken = 0;
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const std::string answer = load(file, {.seed = seed});
    Rig other;
    EXPECT_EQ(other.run({Text("file", {{"", wire::BlobBytes{file}}})},
                        {.kind = wire::CommandKind::load, .seed = seed}),
              answer);
    taken += answer.empty() ? 1 : 0;
  }
  EXPECT_TRUE(taken > 0 && taken < 12) << taken;
}

std::string backup_of(Rig& rig) {
  const auto copy = rig.reader->query(
      command({"delete"}, {.kind = wire::CommandKind::backup, .transaction = true}));
  std::string bytes;
  for (const StatementResult& piece : copy.value().statements)
    for (const Cell& cell : std::get<Rows>(piece.outcome).cells)
      bytes += std::get<Bytes>(cell).value;
  return bytes;
}

// Its rows are what they were answered for: to carry that out again would be twice.
TEST_F(Loader, a_files_own_answers_are_given_again) {
  Rig other;
  other.run({"CREATE TABLE old(v)"});
  other.run({"INSERT INTO old VALUES(7)"}, {.key = "theirs"});
  other.run({"INSERT INTO old VALUES(8)"}, {.key = "both"});
  rig.run({"INSERT INTO old VALUES(9)"}, {.key = "both"});
  EXPECT_EQ(load(backup_of(other)), "");
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(7)"}, {.key = "theirs"}), "(1,1)");
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(9)"}, {.key = "both"}), "(2,1)");
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 7 / 8");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_keys"}), "c [] 2");
}

// Somebody has edited them: one that nobody can read, and an id that no other can follow.
TEST_F(Loader, forged_answers_end_nobody) {
  Rig other;
  other.run({"CREATE TABLE old(v)"});
  other.run({"INSERT INTO old VALUES(7)"}, {.key = "k"});
  sqlite3* db = nullptr;
  ASSERT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  std::string file = backup_of(other);
  file[18] = file[19] = 1;
  auto* const copy = static_cast<unsigned char*>(sqlite3_malloc64(file.size()));
  std::memcpy(copy, file.data(), file.size());
  const auto size = static_cast<sqlite3_int64>(file.size());
  sqlite3_deserialize(db, "main", copy, size, size, SQLITE_DESERIALIZE_FREEONCLOSE);
  EXPECT_EQ(
      sqlite3_exec(db, "UPDATE sqlite_lockstep_keys SET id=9223372036854775807, answer=x'ff00'",
                   nullptr, nullptr, nullptr),
      SQLITE_OK);
  sqlite3_int64 bytes = 0;
  unsigned char* const forged = sqlite3_serialize(db, "main", &bytes, 0);
  EXPECT_EQ(load({reinterpret_cast<char*>(forged), static_cast<std::size_t>(bytes)}), "");
  sqlite3_free(forged);
  sqlite3_close(db);
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(7)"}, {.key = "k"}),
            "error: this request was carried out before, by entry 3; its answer cannot be read");
  rig.run({"INSERT INTO old VALUES(8)"}, {.key = "l"});
  EXPECT_EQ(rig.query({"SELECT id FROM sqlite_lockstep_keys"}), "id [integer] 1 / 2");
}

// Of a damaged page this replica alone would forget the answers, and carry requests out again.
TEST_F(Loader, what_cannot_be_read_of_our_own_answers_is_damage) {
  const std::string marker(200, 'm');
  for (int i = 0; i < 60; ++i)
    rig.run({"INSERT INTO old VALUES(1)"}, {.key = std::to_string(i) + marker});
  ASSERT_TRUE(rig.database->checkpoint(Checkpoint::restart_wal));
  rig.reopen();
  const std::size_t last = rig.disk.contents(kMainName)->rfind("59mmmm");
  ASSERT_NE(last, std::string::npos);
  rig.disk.flip_bit(kMainName, last, 0);
  EXPECT_TRUE(load(made_by_sqlite(kRows)).starts_with("failed: "));
}

TEST_F(Loader, answers_to_keys_are_kept) {
  rig.run({"INSERT INTO old VALUES(2)"}, {.key = "a"});
  EXPECT_EQ(load(made_by_sqlite(kRows)), "");
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(2)"}, {.key = "a"}), "(2,1)");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM sqlite_lockstep_keys"}), "c [] 1");
}

// Its table of answers to keys would be believed, and the first write with a key end every replica.
TEST_F(Loader, a_table_of_keys_that_is_no_such_table_is_refused) {
  const std::string file = made_by_sqlite(
      "CREATE TABLE other(a, b); PRAGMA writable_schema=1; UPDATE sqlite_schema SET "
      "name='sqlite_lockstep_keys', tbl_name='sqlite_lockstep_keys', "
      "sql='CREATE TABLE sqlite_lockstep_keys(a, b)';");
  EXPECT_TRUE(load(file).starts_with("error: cannot load the file: it has an object"))
      << load(file);
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 1");
}

TEST_F(Loader, keeps_all_keys_but_only_the_newest_64_mib_of_their_responses) {
  const auto update = [this](int key) {
    return rig.run({"UPDATE old SET v = v + 1 RETURNING zeroblob(1000000)"},
                   {.key = std::to_string(key)});
  };
  for (int key = 0; key < 70; ++key) update(key);
  ASSERT_EQ(load(made_by_sqlite("CREATE TABLE old(v); INSERT INTO old VALUES(0)")), "");
  EXPECT_TRUE(update(0).contains("was carried out before"));
  EXPECT_GT(update(3).size(), 1'000'000U);
  EXPECT_EQ(rig.query({"SELECT v FROM old"}), "v [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
