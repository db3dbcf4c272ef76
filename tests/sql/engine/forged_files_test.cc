// Files that somebody has made by hand, so that a node would suffer from them after they are
// loaded.
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>

#include "tests/sql/support/support.h"
#include "wire/joined_command.h"

namespace lockstep::sql {
namespace THIS_FILE {

class ForgedFiles : public testing::Test {
 protected:
  void SetUp() override { rig.run({"CREATE TABLE old(v)"}); }
  std::string load(const std::string& file) {
    return rig.run({Text("file", {{"", wire::BlobBytes{file}}})},
                   {.kind = wire::CommandKind::load});
  }
  Rig rig;
};

// Half of what SQLite looks for it left out where the table it began with was a view: so the list
// of unused pages may have led into a table, and the first batch behind it ended every replica.
TEST_F(ForgedFiles, a_list_of_unused_pages_that_are_in_use_is_found_behind_a_view) {
  std::string file = made_by_sqlite(
      "CREATE TABLE gone(v); CREATE TABLE t(v); INSERT INTO t VALUES(1); DROP TABLE gone; "
      "CREATE VIEW v AS SELECT 1");
  EXPECT_EQ(load(file), "");
  file[35] = 3;  // the first one; it was 2
  EXPECT_TRUE(load(file).starts_with("error: cannot load the file: ")) << load(file);
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(2)"}), "(2,1)");
}

TEST_F(ForgedFiles, rows_of_the_schema_are_as_sqlite_writes_them) {
  const std::string rows =
      "CREATE TABLE t(a UNIQUE, b); CREATE INDEX i ON t(b); "
      "CREATE VIEW v AS SELECT 1; CREATE VIRTUAL TABLE f USING fts5(x); "
      "PRAGMA writable_schema=1; ";
  const std::pair<std::string_view, std::string_view> changes[] = {
      {"UPDATE sqlite_schema SET name='T', tbl_name='T' WHERE name='t'", "T"},
      {"UPDATE sqlite_schema SET tbl_name='T' WHERE name='i'", "i"},
      {"UPDATE sqlite_schema SET name='I' WHERE name='i'", "I"},
      {"UPDATE sqlite_schema SET name='V', tbl_name='V' WHERE name='v'", "V"},
      {"UPDATE sqlite_schema SET tbl_name=tbl_name||char(0) WHERE name='i'", "i"},
      {"UPDATE sqlite_schema SET name='sqlite_autoindex_u_1', sql='CREATE INDEX "
       "sqlite_autoindex_u_1 "
       "ON t(b)' WHERE name='i'",
       "sqlite_autoindex_u_1"},
      {"UPDATE sqlite_schema SET rowid=9223372036854775807 WHERE name='v'", "v"},
      {"UPDATE sqlite_schema SET rootpage=3 WHERE name='f'", "f"}};
  for (const auto& [change, name] : changes)
    EXPECT_EQ(load(made_by_sqlite(rows + std::string(change))),
              "error: cannot load the file: its schema has a row for " + std::string(name) +
                  " that SQLite would not have written; sqlite_schema was edited or is corrupt");
}

// It is the first that is found, and its name was taken for nothing found.
TEST_F(ForgedFiles, what_has_no_name_hides_nothing) {
  const std::string rows =
      "CREATE TABLE \"\"(a REFERENCES x); CREATE TABLE t(a); PRAGMA writable_schema=1; ";
  const std::string nameless = "UPDATE sqlite_schema SET rowid=-1 WHERE name='';";
  EXPECT_EQ(load(made_by_sqlite(rows)), "");
  EXPECT_EQ(load(made_by_sqlite(rows + nameless +
                                "UPDATE sqlite_schema SET name='T', tbl_name='T' WHERE name='t'")),
            "error: cannot load the file: its schema has a row for "
            " that SQLite would not have written; sqlite_schema was edited or is corrupt");
  EXPECT_EQ(load(made_by_sqlite(rows + "INSERT INTO sqlite_schema VALUES('table',char(0),char(0),0,"
                                       "'CREATE VIRTUAL TABLE \"\" USING sqlite_stmt')"))
                .substr(0, 6),
            "error:");
}

TEST_F(ForgedFiles, names_in_any_quotes_are_taken) {
  EXPECT_EQ(
      load(made_by_sqlite(
          "CREATE TABLE main.\"a\"\"b\"(v UNIQUE); CREATE TABLE 'c''d'(v); CREATE TABLE [e f](v);"
          "CREATE TABLE `g``h`(v); CREATE UNIQUE INDEX IF NOT EXISTS \"i\" ON \"A\"\"B\"(v);"
          "CREATE TABLE /**/ Mixed(v UNIQUE, w AS (v)); ALTER TABLE mixed RENAME TO u; ALTER TABLE "
          "u RENAME TO MIXED;"
          "CREATE TABLE x AS SELECT 1 AS \"table\"; CREATE VIEW \"view \" AS SELECT 1;"
          "CREATE TRIGGER \"t r\" AFTER INSERT ON mixed BEGIN SELECT 1; END;"
          "CREATE TABLE s(a INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE w(a PRIMARY KEY) "
          "WITHOUT ROWID; CREATE VIRTUAL TABLE IF NOT EXISTS main.\"f t\" USING fts4(a);"
          "CREATE VIRTUAL TABLE r USING rtree(a,b,c); INSERT INTO x VALUES(1); ANALYZE")),
      "");
}

// They show what one node has done.
TEST_F(ForgedFiles, tables_of_modules_that_have_none_are_refused) {
  for (const std::string module : {"sqlite_stmt", "\"SQLite_Stmt\"", "pragma_user_version"})
    EXPECT_EQ(load(made_by_sqlite("CREATE TABLE t(a); PRAGMA writable_schema=1; INSERT INTO "
                                  "sqlite_schema VALUES('table','s','s',0,'CREATE VIRTUAL TABLE s "
                                  "USING " +
                                  module + "')")),
              "error: cannot load the file: its schema has table s of an unsupported virtual table "
              "module. Drop it")
        << module;
}

TEST_F(ForgedFiles, tables_that_hide_what_is_asked_of_sqlite_are_refused) {
  EXPECT_EQ(load(made_by_sqlite("CREATE VIRTUAL TABLE Pragma_module_list USING fts5(name)")),
            "error: cannot load the file: its table Pragma_module_list has the name of a built-in "
            "table. Rename it");
}

// They are read with the schema, after each change of it.
TEST_F(ForgedFiles, statistics_are_not_computed) {
  const std::string name =
      "PRAGMA writable_schema=1; UPDATE sqlite_schema SET name='sqlite_stat1', "
      "tbl_name='sqlite_stat1', sql=replace(sql,'x(','sqlite_stat1(')";
  EXPECT_EQ(
      load(made_by_sqlite("CREATE TABLE x(tbl, idx, stat AS (hex(tbl)));" + name)),
      "error: cannot load the file: its sqlite_stat1 table has a non-standard definition. Drop it");
}

// Each is looked for among all of its hash: of a million that somebody has given the same one, the
// next file would have each compared with each.
TEST_F(ForgedFiles, remembered_keys_are_as_they_are_written_here) {
  rig.run({"INSERT INTO old VALUES(1)"}, {.key = "ours"});
  const std::string keys =
      "CREATE TABLE sqlite_lockstep_keys(id INTEGER PRIMARY KEY,hash INTEGER,key BLOB,request "
      "INTEGER,stamp INTEGER,entry INTEGER,answer BLOB,UNIQUE(hash,id))";
  std::string forged = keys;
  forged.replace(forged.find("sqlite"), 6, "x");
  std::string batches;  // of one sender, of which one is remembered at a time
  for (std::uint64_t number = 1; number <= 3; ++number) {
    batches += ",(7,x'";
    for (const char c : wire::numbered_key("queue", number)) {
      constexpr char kDigits[] = "0123456789abcdef";
      batches += {kDigits[(c >> 4) & 15], kDigits[c & 15]};
    }
    batches += "')";
  }
  const std::string file = made_by_sqlite(
      forged + "; INSERT INTO x_lockstep_keys(hash,key) VALUES(7,x'61'),(7,x'62'),(7,x'61')," +
      "(7,'a text'),(7,zeroblob(300))" + batches +
      "; UPDATE x_lockstep_keys SET answer=zeroblob(2000000) WHERE key=x'62'; "
      "UPDATE x_lockstep_keys SET answer=CAST(zeroblob(2000000) AS TEXT) WHERE key=x'61'; "
      "PRAGMA writable_schema=1; UPDATE sqlite_schema SET name=replace(name,'x_','sqlite_'), "
      "tbl_name='sqlite_lockstep_keys', sql='" +
      keys +
      "' WHERE type='table'; UPDATE sqlite_schema SET name="
      "'sqlite_autoindex_sqlite_lockstep_keys_1', tbl_name='sqlite_lockstep_keys' WHERE "
      "type='index'");
  EXPECT_EQ(load(file), "");
  EXPECT_EQ(
      rig.query({"SELECT count(*) AS n, count(DISTINCT hash) AS h FROM sqlite_lockstep_keys"}),
      "n,h [,] 4,4");
  // What it takes in memory is a hundred times as long.
  EXPECT_EQ(rig.query({"SELECT count(answer) AS n FROM sqlite_lockstep_keys WHERE key<x'63'"}),
            "n [] 0");
  EXPECT_EQ(rig.run({"INSERT INTO old VALUES(1)"}, {.key = "ours"}), "(1,1)");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
