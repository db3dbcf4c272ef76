// The setting check_vectors in the executor. tests/e2e/transactions/vector_check_test has the
// routes.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/bugs.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr char kRefusal[] = "vector index(insert): ";

std::string checked(const std::vector<Text>& texts, const Options& options = {}) {
  std::string bytes = command(texts, options);
  wire::stamp_command(bytes, {.now = WallTime{options.stamp},
                              .seed = options.seed,
                              .foreign_keys = true,
                              .check_vectors = true});
  return bytes;
}

class VectorCheck : public testing::Test {
 protected:
  VectorCheck() {
    store({"CREATE TABLE docs(id INTEGER PRIMARY KEY, tag UNIQUE, v F32_BLOB(2))",
           "CREATE INDEX near ON docs(libsql_vector_idx(v))",
           "INSERT INTO docs VALUES(1, 'a', vector32('[1, 0]'))"});
  }

  // This writes with the setting off.
  void store(const std::vector<Text>& texts) {
    const std::string shown = rig_.run(texts, {.foreign_keys = true});
    EXPECT_FALSE(shown.contains('!')) << shown;
  }
  std::string run(const std::vector<Text>& texts, const Options& options = {}) {
    return rig_.batch({checked(texts, options)}).at(0);
  }
  void expect_accepted(const std::string& sql) {
    const std::string shown = run({sql});
    EXPECT_FALSE(shown.contains('!') || shown.contains(": ")) << sql << ": " << shown;
  }
  // It must leave nothing behind, however it is run.
  void expect_refused(const std::string& sql) {
    store({"DELETE FROM docs WHERE 0"});  // The content includes changes().
    const std::uint64_t before = rig_.content();
    for (const std::string& shown :
         {run({sql}), run({sql}, {.transaction = true}), run({"BEGIN", sql, "COMMIT"}),
          rig_.batch({checked({sql}), checked({"DELETE FROM docs WHERE 0"})}).at(0)})
      EXPECT_TRUE(shown.contains(kRefusal)) << sql << ": " << shown;
    EXPECT_EQ(rig_.content(), before) << sql;
  }
  std::string rows(const std::string& sql) {
    const std::string shown = rig_.query({sql});
    return shown.contains("] ") ? shown.substr(shown.find("] ") + 2) : shown;
  }

  Rig rig_;
};

TEST_F(VectorCheck, a_value_is_refused_if_a_search_would_fail) {
  for (const std::string value : {"vector32('[1]')", "vector64('[1, 2]')", "'[1, 2, 3]'", "'soon'",
                                  "5", "0.5", "x''", "zeroblob(12)"}) {
    expect_refused("INSERT INTO docs VALUES(2, 'b', " + value + ")");
    expect_refused("UPDATE docs SET v = " + value);
  }
  for (const std::string value : {"NULL", "'[1, 2]'", "zeroblob(8)", "x'0000803F0000803F01'"})
    expect_accepted("INSERT INTO docs(v) VALUES(" + value + ")");
  EXPECT_EQ(rows("SELECT count(*) FROM vector_top_k('near', '[1, 0]', 9)"), "4");
  EXPECT_EQ(run({"INSERT INTO docs VALUES(7, 'b', '[1]')"}),
            "!vector index(insert): dimensions are different: 1 != 2; the row of \"docs\" with "
            "rowid = 7 needs NULL or a vector of the type F32_BLOB(2)");
}

TEST_F(VectorCheck, every_way_to_write_a_row_is_checked) {
  store({"CREATE TABLE twin(id INTEGER PRIMARY KEY, tag UNIQUE, v F32_BLOB(2))",
         "CREATE INDEX twin_near ON twin(libsql_vector_idx(v))",
         "INSERT INTO twin VALUES(5, 'e', 'soon')"});
  for (const std::string sql :
       {"REPLACE INTO DOCS VALUES(1, 'a', 'soon')", "INSERT INTO docs SELECT * FROM twin",
        "INSERT OR IGNORE INTO docs VALUES(2, 'b', '[0, 1]'), (3, 'c', 'soon') RETURNING id",
        "INSERT OR FAIL INTO docs VALUES(2, 'b', 'soon'), (3, 'a', NULL)",
        "INSERT INTO docs(id) VALUES(1) ON CONFLICT DO UPDATE SET v = 'soon'",
        "WITH n(i) AS (VALUES(9)) UPDATE docs SET id = (SELECT i FROM n), v = 'soon'"})
    expect_refused(sql);
  store({"CREATE TABLE inbox(v)"});
  EXPECT_TRUE(run({"CREATE TEMP TRIGGER t AFTER INSERT ON inbox BEGIN UPDATE docs SET v = 1; END",
                   "INSERT INTO inbox VALUES(1)"})
                  .contains(kRefusal));
  store({"CREATE TRIGGER t AFTER INSERT ON inbox BEGIN INSERT INTO docs(v) VALUES(new.v); END"});
  expect_refused("INSERT INTO inbox VALUES('soon')");
  expect_accepted("INSERT INTO inbox VALUES('[1, 1]')");
}

TEST_F(VectorCheck, every_form_of_table_is_checked) {
  for (const std::string columns :
       {"(id TEXT PRIMARY KEY, n, v F32_BLOB(2)) WITHOUT ROWID",
        "(v F32_BLOB(2), n, id REAL PRIMARY KEY) WITHOUT ROWID",
        "(id PRIMARY KEY, g AS (n + 1), n, v F32_BLOB(2)) WITHOUT ROWID",
        "(g AS (n + 1), id, n, v F32_BLOB(2), rowid)", "(id, n, v, w F32_BLOB(2) AS (v))"}) {
    SCOPED_TRACE(columns);
    const std::string column = columns.contains(" w ") ? "w" : "v";
    store({"DROP TABLE IF EXISTS \"a\"\"b\"", "CREATE TABLE \"a\"\"b\"" + columns,
           "CREATE INDEX i ON [a\"b](libsql_vector_idx(" + column + "))",
           "INSERT INTO [a\"b](id, v) VALUES(1, 'old'), (2, 'old')"});
    expect_refused("INSERT INTO \"a\"\"b\"(id, v) VALUES(3, 'soon')");
    expect_accepted("UPDATE [a\"b] SET n = 1");
    expect_accepted("UPDATE [a\"b] SET v = '[1, 2]' WHERE id = 1");
    expect_refused("UPDATE [a\"b] SET v = '[1]' WHERE id = 1");
  }
  store({"CREATE TABLE late(g AS (1), id PRIMARY KEY, v F32_BLOB(2)) WITHOUT ROWID",
         "CREATE INDEX j ON late(libsql_vector_idx(v))"});
  expect_accepted("INSERT INTO late VALUES(1, '[1, 2]')");
  expect_refused("INSERT INTO late VALUES(2, '[1]')");
}

TEST_F(VectorCheck, only_the_rows_of_an_index_are_checked) {
  store(
      {"CREATE TABLE jobs(id INTEGER PRIMARY KEY)", "INSERT INTO jobs VALUES(1)",
       "CREATE TABLE drafts(job REFERENCES jobs ON DELETE SET NULL, v F32_BLOB(2), w F32_BLOB(2))",
       "CREATE INDEX done ON drafts(libsql_vector_idx(v)) WHERE job IS NULL -- a comment",
       "CREATE INDEX unusable ON drafts(libsql_vector_idx(w, 'metric=dot'))"});
  expect_accepted("INSERT INTO drafts VALUES(1, 'soon', 'soon')");
  expect_refused("UPDATE drafts SET job = NULL");
  expect_refused("DELETE FROM jobs");
  // These are more rows than the check can note.
  const std::string many =
      "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 80000) INSERT INTO drafts ";
  EXPECT_TRUE(run({many + "SELECT iif(i < 80000, 1, NULL), 0, 0 FROM n"}).contains(kRefusal));
  expect_accepted(many + "SELECT 1, 0, 0 FROM n");
}

TEST_F(VectorCheck, stored_wrong_rows_can_be_kept_corrected_and_deleted) {
  store({"INSERT INTO docs VALUES(2, 'b', 'soon'), (3, 'c', 5), (4, 'd', x''), (5, 'e', '[1]')"});
  for (const std::string sql :
       {"VACUUM", "REINDEX", "ANALYZE", "CREATE INDEX other ON docs(libsql_vector_idx(v))",
        "ALTER TABLE docs ADD note", "UPDATE docs SET note = 1, v = v, id = id + 10"})
    expect_accepted(sql);
  EXPECT_EQ(rows("PRAGMA integrity_check"), "'ok'");
  EXPECT_TRUE(rows("SELECT * FROM vector_top_k('near', '[1, 0]', 9)").contains("check_vectors"));
  expect_refused("UPDATE docs SET v = 6 WHERE id = 13");
  for (const std::string sql :
       {"UPDATE docs SET v = '[0, 1]' WHERE id = 12", "UPDATE docs SET v = NULL WHERE id = 13",
        "REPLACE INTO docs(tag) VALUES('d')", "DELETE FROM docs WHERE id = 15"})
    expect_accepted(sql);
  EXPECT_EQ(rows("SELECT * FROM vector_top_k('near', '[1, 0]', 9)"), "11 / 12");
}

TEST_F(VectorCheck, the_check_follows_the_schema) {
  EXPECT_FALSE(
      run({"BEGIN", "DROP INDEX near", "INSERT INTO docs(v) VALUES(1)", "ROLLBACK"}).contains('!'));
  expect_refused("INSERT INTO docs(v) VALUES(1)");
  expect_accepted("ALTER TABLE docs RENAME TO notes");
  EXPECT_TRUE(run({"INSERT INTO notes(v) VALUES(1)"}).contains(kRefusal));
}

TEST_F(VectorCheck, a_refused_statement_leaves_its_transaction_and_the_counters) {
  const std::string shown =
      run({"BEGIN", "INSERT INTO docs(id) VALUES(2)", "INSERT INTO docs(v) VALUES(NULL), (1)",
           "SELECT last_insert_rowid(), changes(), total_changes()", "COMMIT"},
          {.kind = wire::CommandKind::request});
  EXPECT_TRUE(shown.contains("] 2,0,1;")) << shown;
  EXPECT_EQ(rows("SELECT id FROM docs ORDER BY id"), "1 / 2");
}

// A checked statement runs in a transaction of the node's, which must not show.
TEST_F(VectorCheck, other_errors_have_the_same_effect_as_without_the_setting) {
  const std::vector<Text> schema = {
      "CREATE TABLE docs(id INTEGER PRIMARY KEY, v F32_BLOB(2))",
      "CREATE INDEX near ON docs(libsql_vector_idx(v))",
      "CREATE TABLE child(doc REFERENCES docs DEFERRABLE INITIALLY DEFERRED)",
      "CREATE TABLE typed(n INT, text TEXT) STRICT",
      "INSERT INTO typed VALUES(1, '5'), (2, 'five')",
      ("CREATE TRIGGER t BEFORE INSERT ON docs WHEN new.id = 9 BEGIN "
       "INSERT INTO typed VALUES(9, 'tried'); SELECT RAISE(FAIL, 'nine'); END"),
      // SQLite keeps the first row, and counts it nowhere.
      "CREATE TABLE audit(n UNIQUE)",
      ("CREATE TRIGGER u BEFORE INSERT ON docs WHEN new.id = 8 BEGIN "
       "INSERT OR FAIL INTO audit VALUES(8), (8); END"),
      ("CREATE TRIGGER w AFTER INSERT ON child WHEN new.doc = 78 BEGIN "
       "INSERT INTO audit VALUES(78); END")};
  Rig off;
  Rig on;
  off.run(schema);
  on.run(schema);
  for (const std::string sql :
       {"INSERT INTO docs(id) VALUES(1) RETURNING id", "INSERT INTO docs(id) VALUES(2), (1)",
        "INSERT OR FAIL INTO docs(id) VALUES(3), (1), (4)", "INSERT INTO docs(id) VALUES(9)",
        "INSERT OR ROLLBACK INTO docs(id) VALUES(5), (1)", "INSERT INTO docs(id) VALUES(6), ('x')",
        "INSERT INTO child VALUES(1), (77)", "INSERT INTO child VALUES(77) RETURNING doc",
        "INSERT INTO child VALUES(1), (78)", "INSERT INTO docs(id) VALUES(8)",
        "UPDATE typed SET n = text", "DELETE FROM docs"}) {
    const std::vector<Text> texts = {sql, "SELECT last_insert_rowid(), changes(), total_changes()"};
    const Options options{.kind = wire::CommandKind::request, .foreign_keys = true};
    EXPECT_EQ(on.batch({checked(texts, options)}).at(0), off.run(texts, options)) << sql;
    EXPECT_EQ(on.content(), off.content()) << sql;
  }
}

// The text '9.0' refers to the row 9, but the cascade does not find it. SQLite expects no error
// from such a statement, and so cannot undo it within a transaction.
std::string rows_after_failed_delete() {
  Rig rig;
  rig.run({"CREATE TABLE docs(id INTEGER PRIMARY KEY, v F32_BLOB(2))",
           "CREATE INDEX near ON docs(libsql_vector_idx(v))",
           "CREATE TABLE parent(id INTEGER PRIMARY KEY) WITHOUT ROWID",
           "CREATE TABLE child(id TEXT REFERENCES parent ON DELETE CASCADE)",
           "CREATE TRIGGER t AFTER UPDATE ON child BEGIN DELETE FROM docs; END",
           "INSERT INTO parent VALUES(5), (9)", "INSERT INTO child VALUES('5'), ('9.0')"});
  EXPECT_TRUE(rig.batch({checked({"DELETE FROM parent"})}).at(0).contains("FOREIGN KEY"));
  return rig.query({"SELECT id FROM parent ORDER BY id"});
}

TEST(VectorCheckAlone, a_delete_that_fails_on_a_foreign_key_has_no_effect) {
  const std::string all = "id [integer] 5 / 9";
  EXPECT_EQ(rows_after_failed_delete(), all);
  switch_bug_on(bug_named("vector_check_keeps_failed_delete"));
  EXPECT_NE(rows_after_failed_delete(), all);
  switch_bug_on(Bug::none);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
