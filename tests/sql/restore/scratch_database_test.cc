// A script builds a database before anything is proposed, and can do nothing else.
#include "sql/restore/scratch_database.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <string>

#include "sql/restore/loader.h"
#include "sql/util/script.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// Shaped like a dump of the sqlite3 shell. The index is stale, as it is once rows were renumbered.
constexpr char kDump[] = R"(BEGIN TRANSACTION;
CREATE TABLE notes(body);
INSERT INTO notes VALUES('buy apples');
INSERT INTO notes VALUES('pay rent');
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','s','s',0,
  'CREATE VIRTUAL TABLE s USING fts5(body, content=notes)');
CREATE TABLE IF NOT EXISTS 's_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO s_data VALUES(1,X'');
INSERT INTO s_data VALUES(10,X'00000000000000');
CREATE TABLE IF NOT EXISTS 's_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS 's_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
CREATE TABLE IF NOT EXISTS 's_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO s_config VALUES('version',4);
COMMIT;)";

std::string error_of(const std::string& script) {
  const auto file = file_from_script(script, {});
  return file ? "" : file.error().text;
}

TEST(ScratchDatabase, a_dump_with_virtual_tables_replaces_the_database) {
  const auto file = file_from_script(kDump, {});
  ASSERT_TRUE(file) << file.error().text;
  Rig rig;
  rig.run({"CREATE TABLE old(v)"});
  EXPECT_EQ(rig.run({Text(std::string(kFileV2), {{"", wire::BlobBytes{*file}}})},
                    {.kind = wire::CommandKind::load}),
            "");
  EXPECT_EQ(rig.query({"SELECT body FROM s('rent')"}), "body [] 'pay rent'");
  EXPECT_EQ(rig.query({"SELECT * FROM old"}), "?!no such table: old");
}

TEST(ScratchDatabase, a_dump_with_virtual_tables_is_added_to_the_database) {
  const auto dump = dump_from_script(kDump, {});
  ASSERT_TRUE(dump) << dump.error().text;
  Rig rig;
  rig.run({"CREATE TABLE old AS SELECT 1 AS v"});
  rig.run({*dump});
  EXPECT_EQ(rig.query({"SELECT body, v FROM s('rent'), old"}), "body,v [,] 'pay rent',1");
}

TEST(ScratchDatabase, a_contentless_index_is_never_dropped_silently) {
  constexpr char kScript[] = "CREATE VIRTUAL TABLE s USING fts5(a, content='')";
  EXPECT_EQ(error_of(kScript), "");
  EXPECT_TRUE(dump_from_script(kScript, {}).error().text.contains("?replace"));
}

TEST(ScratchDatabase, errors_name_the_line_and_the_statement) {
  EXPECT_EQ(error_of("CREATE TABLE t(v UNIQUE);\n-- ;\nINSERT INTO t\nVALUES(1),(1);"),
            "UNIQUE constraint failed: t.v (line 3: INSERT INTO t VALUES(1),(1);)");
  EXPECT_TRUE(error_of("ATTACH ':memory:' AS other").contains("ATTACH"));
  EXPECT_TRUE(error_of("SAVEPOINT s; CREATE TABLE t(v)").contains("transaction open"));
}

TEST(ScratchDatabase, deep_sql_is_refused_even_inside_a_schema_row) {
  std::string deep = "SELECT 1";
  for (int i = 0; i < 200'000; ++i) deep += " COLLATE nocase";
  EXPECT_TRUE(error_of("SELECT 1;\n" + deep).contains("line 2 is nested too deeply"));
  EXPECT_TRUE(error_of("INSERT INTO sqlite_schema VALUES('view','v','v',0,'CREATE VIEW v AS " +
                       deep + "'); SELECT * FROM v")
                  .contains("deep"));
}

TEST(ScratchDatabase, an_error_of_a_marked_request_names_its_line) {
  Rig rig;
  EXPECT_EQ(rig.run({std::string(kScriptMark) + "CREATE TABLE t(v);;\nDROP TABLE u;"}),
            "!no such table: u (line 2: DROP TABLE u;)");
}

TEST(ScratchDatabase, work_is_bounded) {
  EXPECT_TRUE(error_of("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT length(hex(zeroblob("
                       "9000000+x))) % 7 FROM c) SELECT count(*) FROM c")
                  .contains("work limit"));
}

TEST(ScratchDatabase, the_time_is_the_callers) {
  const auto dump = dump_from_script("CREATE TABLE t AS SELECT date('now')",
                                     {.now = WallTime{86'400'000}, .seed = 1});
  EXPECT_TRUE(dump.value().contains("'1970-01-02'"));
}

TEST(Script, only_a_marked_text_gets_the_place_of_its_error) {
  const std::string text = ";CREATE TRIGGER x DELETE ON t BEGIN SELECT 1; END;\n\nDROP TABLE u";
  std::string error = "failed";
  add_place(error, text, 2);
  EXPECT_EQ(error, "failed");
  add_place(error, std::string(kScriptMark) + text, 2);
  EXPECT_EQ(error, "failed (line 3: DROP TABLE u)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
