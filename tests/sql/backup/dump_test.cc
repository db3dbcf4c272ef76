// A dump, loaded into another node, gives what was there; what it cannot give it says. And it costs
// no more than the database is large, and nothing once nobody wants it.
#include "sql/backup/dump.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "sql/util/lane_locks.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string dump_command(const std::vector<std::string>& tables, const char* form = "sql") {
  std::vector<Param> names;
  for (const std::string& table : tables) names.push_back({"", std::string_view(table)});
  return command({Text(form, names)}, {.kind = wire::CommandKind::backup, .transaction = true});
}

// Or the error.
std::string dump(Rig& rig, const std::vector<std::string>& tables = {}, const char* form = "sql") {
  const auto result = rig.reader->query(dump_command(tables, form));
  if (!result) return result.error().text;
  std::string text;
  for (const StatementResult& each : result->statements) {
    const auto* rows = std::get_if<Rows>(&each.outcome);
    if (rows == nullptr) return show(*result);
    for (const Cell& cell : rows->cells) text += std::get<Bytes>(cell).value;
  }
  return text;
}

struct Story {
  const char* name;
  std::vector<Text> setup;
  const char* question;
};

const Story kStories[] = {
    {"fts5_called_housing",
     {"CREATE VIRTUAL TABLE housing USING fts5(t)",
      "INSERT INTO housing(rowid,t) VALUES(7,'hello'),(9,'world')"},
     "SELECT rowid FROM housing WHERE housing MATCH 'world'"},
    {"fts4_language",
     {"CREATE VIRTUAL TABLE f USING fts4(t, languageid=\"lid\")",
      "INSERT INTO f(docid,t,lid) VALUES(5,'hello',3)"},
     "SELECT docid, lid FROM f WHERE f MATCH 'hello' AND lid=3"},
    {"comments_before_options",
     {"CREATE TABLE f_content(id INTEGER PRIMARY KEY, t)",
      "INSERT INTO f_content VALUES(4,'hello')",
      "CREATE VIRTUAL TABLE f USING fts5(t, -- elsewhere\n content=f_content, content_rowid=id)",
      "INSERT INTO f(f) VALUES('rebuild')",
      "CREATE VIRTUAL TABLE g USING fts4(t, /* whose */ languageid=l)",
      "INSERT INTO g(t,l) VALUES('hello',3)"},
     "SELECT f.rowid, f.t, l FROM f('hello'), g WHERE l=3"},
    {"fts4_without_a_name_for_its_ids",
     {"CREATE VIRTUAL TABLE f USING fts4(rowid,_rowid_,oid)",
      "INSERT INTO f(docid,oid) VALUES(7,'x')"},
     "SELECT docid, oid FROM f"},
    {"an_index_of_what_cannot_be_read",
     {"CREATE TABLE z(id INTEGER PRIMARY KEY, j)", "INSERT INTO z VALUES(1,'[1]'),(2,'bad')",
      "CREATE VIEW v AS SELECT id, j->>0 AS t FROM z",
      "CREATE VIRTUAL TABLE f USING fts5(t,content=v,content_rowid=id)"},
     "SELECT * FROM z"},
    {"fts4_automerge",
     {"CREATE VIRTUAL TABLE f USING fts4(t)", "INSERT INTO f(f) VALUES('automerge=5')"},
     "SELECT id, value FROM f_stat WHERE id=2"},
    {"fts5_settings",
     {"CREATE VIRTUAL TABLE f USING fts5(a,b)", "INSERT INTO f VALUES('x','y')",
      "INSERT INTO f(f,rank) VALUES('rank','bm25(10.0,5.0)')",
      "INSERT INTO f(f,rank) VALUES('usermerge',7)"},
     "SELECT k, v FROM f_config ORDER BY k"},
    {"tables_called_as_sqlite_has_its_own",
     {"CREATE TABLE pragma_table_xinfo(a, b)", "CREATE TABLE pragma_user_version(c)",
      "INSERT INTO pragma_table_xinfo VALUES(1,'x')", "PRAGMA user_version=5"},
     "SELECT * FROM pragma_table_xinfo"},
    {"geopoly_row_ids",
     {"CREATE VIRTUAL TABLE g USING geopoly(rowid)",
      "INSERT INTO g(oid,_shape,rowid) VALUES(7,'[[0,0],[1,0],[1,1],[0,0]]','x')"},
     "SELECT oid, rowid, geopoly_json(_shape) FROM g"},
    {"rtree",
     {"CREATE VIRTUAL TABLE r USING rtree(id,x0,x1,+n)", "INSERT INTO r VALUES(7,0.1,0.2,'x')"},
     "SELECT * FROM r"},
    {"fts5_of_a_later_table",
     {"CREATE TABLE z(id INTEGER PRIMARY KEY, t)", "INSERT INTO z VALUES(1,'hello'),(2,'world')",
      "CREATE VIRTUAL TABLE a USING fts5(t, conten=z, content_rowid=id)",
      "INSERT INTO a(a) VALUES('rebuild')", "INSERT INTO a(a,rank) VALUES('rank','bm25(2.0)')"},
     "SELECT a.rowid, v FROM a, a_config WHERE a MATCH 'world' AND k='rank'"},
    {"fts4_of_a_view_without_columns",
     {"CREATE TABLE d(id INTEGER PRIMARY KEY, t)", "INSERT INTO d VALUES(5,'hello')",
      "CREATE VIEW w AS SELECT id AS rowid, upper(t) AS t FROM d",
      "CREATE VIRTUAL TABLE a USING fts4(content='w')", "INSERT INTO a(a) VALUES('rebuild')"},
     "SELECT docid FROM a WHERE a MATCH 'hello'"},
    {"content_called_as_a_shadow",
     {"CREATE TABLE notes_content(id INTEGER PRIMARY KEY, t)",
      "INSERT INTO notes_content VALUES(5,'hello')",
      "CREATE VIRTUAL TABLE notes USING fts5(t, content='notes_content', content_rowid='id')",
      "INSERT INTO notes(notes) VALUES('rebuild')"},
     "SELECT notes.rowid, c.t FROM notes, notes_content c WHERE notes MATCH 'hello'"},
    {"fts5_that_triggers_keep",
     {"CREATE TABLE z(id INTEGER PRIMARY KEY, t)",
      "CREATE VIRTUAL TABLE a USING fts5(t, content='z', content_rowid='id')",
      "CREATE TRIGGER i AFTER INSERT ON z BEGIN INSERT INTO a(rowid,t) VALUES(new.id,new.t); END",
      "INSERT INTO z VALUES(1,'hello'),(2,'world')"},
     "SELECT a.rowid, a.t FROM a WHERE a MATCH 'hello'"},
    {"vocabularies",
     {"CREATE VIRTUAL TABLE z5 USING fts5(t)", "INSERT INTO z5 VALUES('hello')",
      "CREATE VIRTUAL TABLE v5 USING fts5vocab(z5,'row')", "CREATE VIRTUAL TABLE z4 USING fts4(t)",
      "INSERT INTO z4 VALUES('hello')", "CREATE VIRTUAL TABLE v4 USING fts4aux(z4)"},
     "SELECT v5.term, v4.documents FROM v5, v4"},
    {"vocabulary_of_nothing",
     {"CREATE TABLE t(a)", "INSERT INTO t VALUES(1)", "CREATE VIRTUAL TABLE f USING fts5(t)",
      "CREATE VIRTUAL TABLE v USING fts5vocab(f,'row')", "DROP TABLE f"},
     "SELECT t.a, s.name FROM t, sqlite_schema s WHERE s.name='v'"},
    {"counters_of_dropped_tables",
     {"CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT)", "INSERT INTO s VALUES(1)",
      "DROP TABLE s", "CREATE TABLE k(a DEFAULT 'autoincrement')", "INSERT INTO k VALUES(1)"},
     "SELECT a FROM k"},
    {"tables_that_are_named_as_shadows",
     {"CREATE TABLE f_docsize(a)", "INSERT INTO f_docsize VALUES(1)", "CREATE TABLE g_stat(b)",
      "INSERT INTO g_stat VALUES(2)", "CREATE VIRTUAL TABLE f USING fts5(x,columnsize=0)",
      "CREATE VIRTUAL TABLE g USING fts3(x)"},
     "SELECT a, b FROM f_docsize, g_stat"},
    {"ids_that_full_text_is_joined_by",
     {"CREATE TABLE t(x)", "INSERT INTO t(rowid,x) VALUES(5,'b'),(9,'c')",
      "CREATE TABLE g(a, rowid AS (a+1))", "INSERT INTO g VALUES(1)",
      "CREATE TABLE w(k PRIMARY KEY) WITHOUT ROWID", "INSERT INTO w VALUES(1)",
      "CREATE VIRTUAL TABLE f USING fts5(x)", "INSERT INTO f(rowid,x) SELECT rowid,x FROM t"},
     "SELECT t.x, k FROM w, t JOIN f ON t.rowid=f.rowid WHERE f MATCH 'b'"},
    {"reals_far_from_one",
     {"CREATE TABLE t(i, v)",
      "WITH RECURSIVE n(i) AS (SELECT -1074 UNION ALL SELECT i+1 FROM n WHERE i<1022) "
      "INSERT INTO t SELECT i, sin(i)*pow(2,i) FROM n"},
     "SELECT count(*) FROM t WHERE v=sin(i)*pow(2,i)"},
    {"rows_that_violate_a_check",
     {"CREATE TABLE t(a CHECK(a > 0))", "PRAGMA ignore_check_constraints=1",
      "INSERT INTO t VALUES(-1)"},
     "SELECT a FROM t"},
    {"check_of_a_rowid",
     {"CREATE TABLE t(a, CHECK(a = rowid))", "INSERT INTO t(rowid,a) VALUES(7,7)"},
     "SELECT rowid, a FROM t"},
    {"partial_index_on_rowids",
     {"CREATE TABLE t(a)", "INSERT INTO t(rowid,a) VALUES(7,1),(8,1)",
      "CREATE UNIQUE INDEX i ON t(a) WHERE rowid < 5"},
     "SELECT rowid, a FROM t"},
    {"versions",
     {"PRAGMA user_version=-7", "PRAGMA application_id=99"},
     "SELECT user_version, application_id FROM pragma_user_version, pragma_application_id"},
    {"comments_at_the_end",
     {"CREATE TABLE g(a)", "INSERT INTO g VALUES(1)", "CREATE VIEW v AS SELECT a FROM g -- all",
      "CREATE VIEW w AS SELECT a+1 AS b FROM g /* more", "CREATE INDEX i ON g(a) -- fast",
      "CREATE TRIGGER r AFTER INSERT ON g BEGIN DELETE FROM g; END -- odd"},
     "SELECT a, b, (SELECT count(*) FROM sqlite_schema) FROM v, w"},
};

class DumpStory : public testing::TestWithParam<Story> {};

TEST_P(DumpStory, is_the_same_when_loaded) {
  const Story& story = GetParam();
  Rig rig;
  const std::string made = rig.run(story.setup);
  ASSERT_EQ(made.find('!'), std::string::npos) << made;
  const std::string text = dump(rig);
  Rig other;
  const std::string loaded = other.run({text});
  EXPECT_EQ(loaded.find('!'), std::string::npos) << loaded << "\n" << text;
  const std::string there = rig.query({story.question});
  EXPECT_NE(there.find("] "), std::string::npos) << there;  // has rows
  EXPECT_EQ(other.query({story.question}), there) << text;
}

INSTANTIATE_TEST_SUITE_P(Dump, DumpStory, testing::ValuesIn(kStories),
                         [](const auto& story) { return std::string(story.param.name); });

constexpr char kBegin[] = "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n";

TEST(Dump, says_what_is_not_in_it) {
  Rig rig;
  rig.run({"CREATE TABLE d(a)", "CREATE VIRTUAL TABLE gone USING fts5(content='d',a)",
           "DROP TABLE d", "CREATE VIRTUAL TABLE \"none\nDROP\" USING fts4(content='',a)",
           "CREATE TABLE e(a)", "CREATE VIRTUAL TABLE bare USING fts4(content='e')", "DROP TABLE e",
           "CREATE VIRTUAL TABLE packed USING fts4(a,compress=zip,uncompress=x)"});
  const std::string text = dump(rig);
  EXPECT_EQ(text,
            std::string(kBegin) +
                "-- \"packed\" is not in this dump: SQL logic error\n"
                "CREATE VIRTUAL TABLE gone USING fts5(content='d',a);\n"
                "-- \"gone\" is empty here, as its text cannot be read: no such table: main.d\n"
                "CREATE VIRTUAL TABLE \"none\nDROP\" USING fts4(content='',a);\n"
                "-- \"none DROP\" is contentless, so its index is not in this dump\n"
                "-- \"bare\" is not in this dump: no such table: main.e\n"
                "COMMIT;\n");
  Rig other;
  EXPECT_EQ(other.run({text}).find('!'), std::string::npos);
}

TEST(Dump, names_ids_only_where_no_column_is_the_id) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(x)", "CREATE TABLE a(k INTEGER PRIMARY KEY)",
           "CREATE TABLE b(k TEXT PRIMARY KEY)", "INSERT INTO a VALUES(7)",
           "INSERT INTO b VALUES('x')"});
  const std::string text = dump(rig);
  EXPECT_TRUE(text.contains("INSERT INTO \"a\" VALUES(7);")) << text;
  EXPECT_TRUE(text.contains("INSERT INTO \"b\"(rowid,\"k\") VALUES(1,'x');")) << text;
}

TEST(Dump, keeps_rowids_on_request) {
  Rig rig;
  rig.run({"CREATE TABLE a(v)", "CREATE TABLE w(k PRIMARY KEY) WITHOUT ROWID",
           "INSERT INTO a(rowid, v) VALUES(7, 'x')", "INSERT INTO w VALUES(1)"});
  EXPECT_TRUE(dump(rig).contains("INSERT INTO \"a\" VALUES('x');"));
  const std::string text = dump(rig, {}, "rowids");
  EXPECT_TRUE(text.contains("INSERT INTO \"a\"(rowid,\"v\") VALUES(7,'x');")) << text;
  EXPECT_TRUE(text.contains("INSERT INTO \"w\" VALUES(1);")) << text;
}

TEST(Dump, has_the_widest_table_and_says_which_are_nobodys) {
  Rig rig;
  std::string columns = "c0";
  for (int i = 1; i < 2000; ++i) columns += ",c" + std::to_string(i);
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(x)", "CREATE TABLE w(" + columns + ")",
           "INSERT INTO w(c0) VALUES(7)"});
  EXPECT_TRUE(dump(rig).contains("INSERT INTO \"w\" VALUES(7,NULL,"));
  EXPECT_TRUE(dump(rig, {"f_content"}).contains("-- \"f_content\" is not in this dump"));
}

TEST(Dump, of_some_tables_has_their_counters) {
  Rig rig;
  rig.run({"CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT)", "INSERT INTO a VALUES(41)",
           "DELETE FROM a", "CREATE TABLE b(id INTEGER PRIMARY KEY AUTOINCREMENT)",
           "INSERT INTO b VALUES(7)"});
  const std::string text = dump(rig, {"A"});
  EXPECT_EQ(text, std::string(kBegin) +
                      "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT);\n"
                      "DELETE FROM \"sqlite_sequence\" WHERE name='a';\n"
                      "INSERT INTO \"sqlite_sequence\" VALUES('a',41);\n"
                      "COMMIT;\n");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
