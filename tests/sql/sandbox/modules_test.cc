// Modules of SQLite (full text, R-trees, dbstat) and the statements they run of their own: these
// work, and are no way round what the user's own may not do.
#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include "base/bugs.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

TEST(Modules, fts5_writes_and_searches) {
  Rig rig;
  EXPECT_EQ(rig.run({"CREATE VIRTUAL TABLE notes USING fts5(title)"}).find('!'), std::string::npos);
  EXPECT_EQ(rig.run({"INSERT INTO notes(title) VALUES('red panda'),('blue whale')"}), "(2,2)");
  EXPECT_EQ(rig.query({"SELECT rowid, title FROM notes WHERE notes MATCH 'panda'"}),
            "rowid,title [integer,] 1,'red panda'");
  EXPECT_EQ(
      rig.request({"SELECT highlight(notes,0,'<','>') AS h FROM notes('whale') ORDER BY rank"}),
      "h [] 'blue <whale>'");
  EXPECT_EQ(rig.run({"UPDATE notes SET title='brown bear' WHERE rowid=1",
                     "DELETE FROM notes WHERE notes MATCH 'whale'"}),
            "(1,1); (1,1)");
  for (const char* task : {"integrity-check", "optimize", "rebuild"}) {
    const std::string sql = std::string("INSERT INTO notes(notes) VALUES('") + task + "')";
    EXPECT_EQ(rig.run({sql}).find('!'), std::string::npos) << task;
  }
  rig.run({"CREATE VIRTUAL TABLE terms USING fts5vocab(notes,row)"});
  EXPECT_EQ(rig.query({"SELECT term FROM terms"}), "term [] 'bear' / 'brown'");

  // The first to use a table connects to it, which is before a statement runs, whichever it is.
  const std::string columns = "cid,name,type,notnull,dflt_value,pk [,,,,,] 0,'title','',0,null,0";
  for (const char* sql : {"PRAGMA table_info(notes)", "EXPLAIN SELECT * FROM notes",
                          "SELECT count(*) FROM notes", "DELETE FROM notes WHERE rowid=77"}) {
    ASSERT_TRUE(rig.database->durable_point());
    rig.reopen();
    EXPECT_EQ(rig.request({sql}).find('!'), std::string::npos) << sql;
    EXPECT_NE(rig.query({sql}).find(std::string_view(sql).starts_with("D") ? "attempt" : "["),
              std::string::npos)
        << sql;
  }
  EXPECT_EQ(rig.query({"PRAGMA table_info(notes)"}), columns);
  EXPECT_EQ(rig.run({"ALTER TABLE notes RENAME TO other", "DROP TABLE other"}).find('!'),
            std::string::npos);
}

// The best match for a reader that saw the first ranking, after `command` and a second ranking.
std::string best_match_after(const std::string& command) {
  Rig rig;
  const std::string fill = "INSERT INTO f(rowid, a, b) SELECT rowid, a, b FROM t";
  const std::string best = "SELECT rowid FROM f('x') ORDER BY rank LIMIT 1";
  rig.run({"CREATE TABLE t(a, b)", "INSERT INTO t VALUES('x', 'y'), ('y', 'x')",
           "CREATE VIRTUAL TABLE f USING fts5(a, b, content=t)", fill,
           "INSERT INTO f(f, rank) VALUES('rank', 'bm25(10, 1)')"});
  EXPECT_EQ(rig.query({best}), "rowid [integer] 1");
  rig.run({"CREATE TEMP TABLE k(x)"});  // The next write gets a new connection.
  rig.run({"INSERT INTO f(f) VALUES('" + command + "')"});
  if (command == "delete-all") rig.run({fill});
  rig.run({"INSERT INTO f(f, rank) VALUES('rank', 'bm25(1, 10)')"});
  return rig.query({best});
}

TEST(Modules, readers_see_fts5_settings_that_change_after_the_index_was_emptied) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs a SQLite that is compiled in";
  for (const char* command : {"rebuild", "REBUILD", "delete-all"}) {
    EXPECT_EQ(best_match_after(command), "rowid [integer] 2") << command;
    switch_bug_on(bug_named("fts5_cookie_reset"));
    EXPECT_EQ(best_match_after(command), "rowid [integer] 1") << command;
    switch_bug_on(Bug::none);
  }
}

TEST(Modules, an_integrity_check_sees_the_current_fts5_index) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs a SQLite that is compiled in";
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(a)", "INSERT INTO f VALUES('x')"});
  EXPECT_EQ(rig.query({"SELECT rowid FROM f('x')"}), "rowid [integer] 1");
  for (const char* check : {"PRAGMA integrity_check", "PRAGMA quick_check(f)"}) {
    rig.run({"INSERT INTO f VALUES('y')"});
    EXPECT_TRUE(rig.query({check}).ends_with(" 'ok'")) << check;
  }
}

TEST(Modules, an_fts5_index_can_be_emptied_without_its_content_table) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f USING fts5(a, content=gone)",
           "INSERT INTO f(rowid, a) VALUES(1, 'x')"});
  EXPECT_EQ(rig.query({"SELECT rowid FROM f('x')"}), "rowid [integer] 1");
  EXPECT_FALSE(rig.run({"INSERT INTO f(f) VALUES('delete-all')"}).contains('!'));
  EXPECT_EQ(rig.query({"SELECT count(*) AS n FROM f('x')"}), "n [] 0");
}

TEST(Modules, geopoly_writes_and_searches) {
  Rig rig;
  EXPECT_EQ(rig.run({"CREATE VIRTUAL TABLE fields USING geopoly(owner)"}).find('!'),
            std::string::npos);
  EXPECT_EQ(rig.run({"INSERT INTO fields(owner,_shape) VALUES('ann','[[0,0],[2,0],[2,2],[0,0]]'),"
                     "('bob','[[8,8],[9,8],[9,9],[8,8]]')"}),
            "(2,2)");
  EXPECT_EQ(
      rig.query({"SELECT owner, geopoly_area(_shape) AS area FROM fields"
                 " WHERE geopoly_overlap(_shape, geopoly_bbox('[[1,0],[3,0],[3,1],[1,0]]'))"}),
      "owner,area [,] 'ann',2");
  EXPECT_EQ(rig.run({"DELETE FROM fields_rowid"}), "!table fields_rowid may not be modified");
  EXPECT_EQ(rig.run({"DELETE FROM fields WHERE owner='bob'", "DROP TABLE fields"}).find('!'),
            std::string::npos);
}

TEST(Modules, rtreecheck_and_dbstat_read) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE boxes USING rtree(id,x0,x1)", "INSERT INTO boxes VALUES(1,0,10)",
           "CREATE TABLE t(x)"});
  const std::string good = "rtreecheck('boxes') [] 'ok'";
  EXPECT_EQ(rig.query({"SELECT rtreecheck('boxes')"}), good);
  EXPECT_EQ(rig.query({"SELECT rtreecheck('boxes')", "SELECT 1"}, {.transaction = true}),
            good + "; 1 [] 1");
  EXPECT_EQ(rig.request({"SELECT rtreecheck('boxes')"}), good);
  // In a transaction that others share, in its own, in none.
  EXPECT_EQ(rig.run({"INSERT INTO t SELECT rtreecheck('boxes')"}), "(1,1)");
  EXPECT_EQ(rig.run({"INSERT INTO t SELECT rtreecheck('boxes')"}, {.transaction = true}), "(2,1)");
  EXPECT_EQ(rig.run({"PRAGMA foreign_keys=0; INSERT INTO t SELECT rtreecheck('boxes')"}), "(3,1)");
  EXPECT_EQ(rig.query({"SELECT group_concat(x) FROM t"}), "group_concat(x) [] 'ok,ok,ok'");
  EXPECT_EQ(rig.query({"SELECT count(*) FROM dbstat WHERE name='t'"}), "count(*) [] 1");
  EXPECT_EQ(rig.request({"SELECT count(*) FROM dbstat WHERE name='t'"}), "count(*) [] 1");
}

// A full text index that makes no sense fails where its table is flushed, which is between entries.
TEST(Modules, their_shadow_tables_are_theirs_to_write) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE f4 USING fts4(a)", "CREATE VIRTUAL TABLE f5 USING fts5(a)",
           "CREATE VIRTUAL TABLE r USING rtree(id,a,b)", "INSERT INTO r VALUES(1,2,3)"});
  for (int i = 0; i < 16; ++i)
    rig.run({"INSERT INTO f4 VALUES('alpha')", "INSERT INTO f5 VALUES('alpha')"});
  const std::pair<const char*, const char*> writes[] = {
      {"UPDATE f4_segdir SET root=zeroblob(10)", "f4_segdir"},
      {"DELETE FROM f5_data", "f5_data"},
      {"INSERT INTO r_node VALUES(7,zeroblob(3))", "r_node"}};
  for (const auto& [sql, table] : writes) {
    const std::string refused = std::string("!table ") + table + " may not be modified";
    EXPECT_EQ(rig.run({sql}), refused);
    EXPECT_EQ(rig.run({std::string("PRAGMA foreign_keys=0; ") + sql}), refused);
  }
  EXPECT_EQ(rig.run({"DROP TABLE f5_data"}), "!table f5_data may not be dropped");
  EXPECT_EQ(rig.run({"INSERT INTO f4 VALUES('beta')", "INSERT INTO f5 VALUES('beta')",
                     "DELETE FROM r WHERE id=1"}),
            "(17,1); (17,1); (1,1)");
  // They are there to be read, and go with their table.
  EXPECT_EQ(rig.query({"SELECT count(*) FROM f5_content"}), "count(*) [] 17");
  EXPECT_EQ(rig.run({"VACUUM", "DROP TABLE f4", "DROP TABLE f5", "DROP TABLE r"}).find('!'),
            std::string::npos);
}

TEST(Modules, cannot_read_for_a_write_what_it_may_not_read_itself) {
  Rig rig;
  rig.run({"CREATE VIRTUAL TABLE stats USING fts4(sql, content='sqlite_stmt')"});
  EXPECT_EQ(rig.run({"INSERT INTO stats(stats) VALUES('rebuild')"}),
            "!table sqlite_stmt is not allowed in a write");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
