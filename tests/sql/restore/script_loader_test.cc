// SQL text is loaded into the existing database, or builds one that replaces it.
#include <gtest/gtest.h>

#include <string>

#include "sql/load_errors.h"
#include "sql/space_errors.h"
#include "tests/sql/support/support.h"
#include "wire/staged_file.h"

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

std::string load(Rig& rig, std::string_view text, wire::LoadForm form = wire::LoadForm::script,
                 wire::Room room = {}) {
  std::string bytes = wire::encode_load({.form = form}, text);
  wire::stamp_command(bytes, {WallTime{86'400'000}, 7, std::nullopt, room});
  return rig.batch({bytes}).front();
}

// The error of a script that is to replace a database, or "".
std::string error_of(const std::string& script) {
  Rig rig({.limits = {.write_steps_max = 1'000'000}});
  const std::string shown = load(rig, script, wire::LoadForm::replacing_script);
  return shown.empty() ? ""
                       : shown.substr(std::string_view("error: ").size() + kTextRefused.size());
}

TEST(ScratchDatabase, a_dump_with_virtual_tables_replaces_the_database) {
  Rig rig;
  rig.run({"CREATE TABLE old(v)"});
  EXPECT_EQ(load(rig, kDump, wire::LoadForm::replacing_script), "");
  EXPECT_EQ(rig.query({"SELECT body FROM s('rent')"}), "body [] 'pay rent'");
  EXPECT_EQ(rig.query({"SELECT * FROM old"}), "?!no such table: old");
}

TEST(ScratchDatabase, a_dump_with_virtual_tables_is_added_to_the_database) {
  Rig rig;
  rig.run({"CREATE TABLE old AS SELECT 1 AS v"});
  load(rig, kDump);
  EXPECT_EQ(rig.query({"SELECT body, v FROM s('rent'), old"}), "body,v [,] 'pay rent',1");
  const std::string again = load(rig, kDump);
  EXPECT_TRUE(again.contains("already exists (line 2: CREATE TABLE notes")) << again;
}

TEST(ScratchDatabase, a_contentless_index_is_never_dropped_silently) {
  std::string dump = kDump;
  dump.replace(dump.find("content=notes"), 13, "content=''''");
  EXPECT_EQ(error_of(dump), "");
  Rig rig;
  EXPECT_TRUE(load(rig, dump).contains("?replace"));
}

TEST(ScratchDatabase, errors_name_the_line_and_the_statement) {
  EXPECT_EQ(error_of("CREATE TABLE t(v UNIQUE);\n-- ;\nINSERT INTO t\nVALUES(1),(1);"),
            "UNIQUE constraint failed: t.v (line 3: INSERT INTO t VALUES(1),(1);)");
  EXPECT_TRUE(error_of("ATTACH 'file' AS other").contains("ATTACH"));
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

TEST(ScratchDatabase, an_endless_script_is_interrupted) {
  EXPECT_TRUE(
      error_of("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x FROM c) SELECT count(*) FROM c")
          .contains("execute timeout"));
}

TEST(ScratchDatabase, the_time_is_the_requests) {
  Rig rig;
  load(rig, "CREATE TABLE t AS SELECT date('now') AS d", wire::LoadForm::replacing_script);
  EXPECT_EQ(rig.query({"SELECT d FROM t"}), "d [] '1970-01-02'");
}

TEST(ScriptLoader, an_error_names_its_line_and_is_the_only_result) {
  Rig rig;
  EXPECT_TRUE(load(rig, "CREATE TABLE t(v);;\nDROP TABLE u;")
                  .starts_with("!no such table: u (line 2: DROP TABLE u;); the statements before"));
  EXPECT_EQ(load(rig, "BEGIN;\nDROP TABLE t;\nDROP TABLE u;\nCOMMIT;"),
            "!no such table: u (line 3: DROP TABLE u;)");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 0");
}

TEST(ScriptLoader, a_dump_beyond_the_disk_quota_changes_nothing) {
  Rig rig({.cache_pages = 5});
  std::string dump = "CREATE TABLE t(v);";
  for (int i = 0; i < 100; ++i) dump += "INSERT INTO t VALUES(randomblob(4000));";
  EXPECT_EQ(load(rig, dump, wire::LoadForm::script, {.writes_max = 50}),
            "!" + write_exceeds_free_space(50));
  EXPECT_EQ(rig.query({"SELECT * FROM t"}), "?!no such table: t");
  EXPECT_EQ(load(rig, dump), "(100,1)");
}

TEST(ScriptLoader, the_output_of_dot_schema_loads_in_both_forms) {
  constexpr char kSchema[] = R"(CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT);
CREATE TABLE sqlite_sequence(name,seq);
CREATE TABLE sqlite_stat1(tbl,idx,stat);
CREATE VIRTUAL TABLE s USING fts5(body)
/* s(body) */;
CREATE TABLE IF NOT EXISTS 's_data'(id INTEGER PRIMARY KEY, block BLOB);
CREATE TABLE last(v);)";
  for (const auto form : {wire::LoadForm::script, wire::LoadForm::replacing_script}) {
    Rig rig;
    const std::string shown = load(rig, kSchema, form);
    EXPECT_EQ(rig.query({"SELECT count(*) AS n FROM t, s, last"}), "n [] 0") << shown;
  }
}

TEST(ScriptLoader, an_export_that_defers_its_keys_loads_whole_or_not_at_all) {
  const std::string text =
      "PRAGMA journal_mode=WAL;\n"
      "PRAGMA defer_foreign_keys=TRUE;\nCREATE TABLE child(p REFERENCES parent(id));\n"
      "INSERT INTO child VALUES(1);\nCREATE TABLE parent(id INTEGER PRIMARY KEY);\n";
  Rig rig({.foreign_keys = true});
  const std::string refusal = load(rig, text);
  EXPECT_TRUE(refusal.contains("nothing was loaded")) << refusal;
  EXPECT_EQ(rig.query({"SELECT p FROM child"}), "?!no such table: child");
  load(rig, text + "INSERT INTO parent VALUES(1);");
  EXPECT_EQ(rig.query({"SELECT p FROM child, parent"}), "p [] 1");
  EXPECT_TRUE(rig.run({"INSERT INTO child VALUES(2)"}).contains("FOREIGN KEY"));
}

TEST(ScriptLoader, a_load_that_stops_says_what_it_kept) {
  Rig rig;
  EXPECT_FALSE(load(rig, "BEGIN;\nCREATE TABLE a(v);\nwrong;\nCOMMIT;").contains("were kept"));
  EXPECT_TRUE(load(rig, "CREATE TABLE a(v);\nwrong;").contains("were kept"));
  EXPECT_EQ(rig.query({"SELECT count(*) AS n FROM a"}), "n [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
