// A reader runs, describes and classifies every statement with the schema that is committed.
#include <gtest/gtest.h>

#include "sql/exec/connection_settings.h"
#include "sql/stream.h"
#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The names of the statement's columns, or its error.
std::string read_on_stream(Rig& rig, const std::string& sql, StreamRead read) {
  EXPECT_TRUE(rig.reader->query(command({sql}, {.kind = wire::CommandKind::request}),
                                {.stream_read = &read}));
  const StatementOutcome& outcome = read.outcome.value();
  if (!outcome.description) return show({.statements = {outcome.result}, .error = {}});
  std::string names;
  for (const Column& column : outcome.description->columns) names += column.name + ";";
  return names;
}

std::string describe(Rig& rig, const std::string& sql, ReadSnapshot* snapshot = nullptr) {
  return read_on_stream(rig, sql, {.state = {}, .snapshot = snapshot, .only_describes = true});
}

TEST(CurrentSchema, a_plan_uses_the_indexes_that_exist) {
  Rig rig;
  rig.run({"CREATE TABLE t(a, b)"});
  const Text plan = "EXPLAIN QUERY PLAN SELECT * FROM t WHERE a = 1";
  EXPECT_TRUE(rig.query({plan}).ends_with("'SCAN t'"));
  rig.run({"CREATE INDEX by_a ON t(a)"});
  EXPECT_TRUE(rig.query({plan}).contains("USING INDEX by_a"));
  rig.run({"DROP INDEX by_a"});
  EXPECT_TRUE(rig.query({plan}, {.transaction = true}).ends_with("'SCAN t'"));
}

TEST(CurrentSchema, a_statement_is_not_rejected_for_the_old_schema) {
  Rig rig;
  rig.run({"CREATE TABLE t(a)", "CREATE TABLE u(a, b)"});
  const Text both = "SELECT * FROM t UNION ALL SELECT * FROM u";
  EXPECT_TRUE(rig.query({both}).starts_with("?!"));
  rig.run({"ALTER TABLE t ADD b"});
  EXPECT_TRUE(rig.is_read_only({both}));
  rig.run({"ALTER TABLE t ADD c", "ALTER TABLE u ADD c"});
  rig.reader->begin_row();
  EXPECT_EQ(rig.query({"SELECT * FROM t JOIN u USING(a, b, c)"}), "a,b,c [,,]");
  ASSERT_TRUE(rig.reader->end_row());
}

TEST(CurrentSchema, a_view_without_tables_has_its_new_definition) {
  Rig rig;
  for (const std::string value : {"1", "2"}) {
    rig.run({"DROP VIEW IF EXISTS v", "CREATE VIEW v AS SELECT " + value + " AS n"});
    EXPECT_EQ(rig.query({"SELECT n FROM v"}), "n [] " + value);
  }
}

TEST(CurrentSchema, a_description_follows_the_foreign_keys_of_its_stream) {
  Rig rig;
  rig.run({"CREATE TABLE child(a REFERENCES missing)"});
  for (const bool is_on : {false, true, false}) {
    StreamRead read{.state = {}, .only_describes = true};
    read.state.foreign_keys = is_on;
    EXPECT_EQ(read_on_stream(rig, "INSERT INTO child VALUES(1)", read).contains("no such table"),
              is_on);
  }
}

TEST(CurrentSchema, a_description_is_not_that_of_a_cached_statement) {
  for (const bool has_snapshot : {false, true}) {
    Rig rig;
    ReadSnapshot snapshot;
    const auto columns = [&] {
      snapshot.end();
      return describe(rig, "SELECT * FROM t", has_snapshot ? &snapshot : nullptr);
    };
    rig.run({"CREATE TABLE t(a, b)"});
    EXPECT_EQ(columns(), "a;b;");
    rig.run({"ALTER TABLE t DROP b"});
    EXPECT_EQ(columns(), "a;");
    rig.run({"DROP TABLE t"});
    EXPECT_EQ(columns(), "?!no such table: t");
  }
}

TEST(CurrentSchema, a_loaded_file_with_the_same_cookie_is_noticed) {
  Rig rig;
  rig.run({"CREATE TABLE t(a)"});
  ASSERT_EQ(rig.query({"PRAGMA schema_version"}), "schema_version [] 1");
  EXPECT_EQ(describe(rig, "SELECT * FROM t"), "a;");
  const std::string file = made_by_sqlite("CREATE TABLE t(b, c); PRAGMA schema_version=1");
  ASSERT_EQ(
      rig.run({Text("file", {{"", wire::BlobBytes{file}}})}, {.kind = wire::CommandKind::load}),
      "");
  EXPECT_EQ(describe(rig, "SELECT * FROM t"), "b;c;");
}

TEST(CurrentSchema, a_connection_with_temp_tables_forgets_a_change_that_was_undone) {
  StreamRig rig({"CREATE TABLE t(a)"});
  StreamState state;
  const auto run = [&](const std::vector<std::string>& statements, bool keeps_writer = false) {
    StreamWork work = rig.job({}, statements);
    work.repeat.reset();
    work.state = state;
    work.expects_transaction = false;
    work.keeps_writer = keeps_writer;
    const StreamProgress progress = rig.run(work);
    state = progress.state;
    return show(progress);
  };
  run({"CREATE TEMP TABLE mine(x)"});
  // The rollback takes the earlier commit with it, because that has not been sealed.
  run({"CREATE TABLE u(undone)", "BEGIN"}, true);
  run({"ROLLBACK"});
  rig.write({"CREATE TABLE u(kept)"});
  EXPECT_EQ(run({"SELECT * FROM u"}), "kept []");
}

TEST(CurrentSchema, a_schema_statement_is_a_write_even_if_it_would_do_nothing_now) {
  Rig rig;
  const std::string create = "CREATE TRIGGER IF NOT EXISTS g AFTER INSERT ON t BEGIN SELECT 1; END";
  rig.run({"CREATE TABLE t(a)", create});
  EXPECT_FALSE(rig.is_read_only({create}));
  EXPECT_FALSE(rig.is_read_only({"DROP TRIGGER IF EXISTS other"}));
  EXPECT_TRUE(rig.is_read_only({"EXPLAIN DROP TRIGGER g"}));
}

TEST(CurrentSchema, it_is_loaded_without_the_settings_of_a_stream) {
  Rig rig;
  const StreamState state{.pragmas = {{"case_sensitive_like", "1"}}};
  const std::string like = "SELECT 'a' LIKE 'A' AS v";
  EXPECT_EQ(read_on_stream(rig, like, {.state = state}), "v [] 0");
  rig.run({"CREATE TABLE t(a, b AS (a LIKE 'x'))"});
  if (!can_restore_like()) GTEST_SKIP() << "needs SQLite's internals";
  EXPECT_EQ(read_on_stream(rig, "SELECT a FROM t", {.state = state}), "a []");
  EXPECT_EQ(read_on_stream(rig, like, {.state = state}), "v [] 0");
  EXPECT_EQ(rig.query({like}), "v [] 1");
}

TEST(CurrentSchema, a_pin_does_not_let_case_sensitive_like_reach_other_connections) {
  Rig rig;
  rig.run({"CREATE TABLE t(a TEXT)", "CREATE INDEX by_a ON t(a)", "INSERT INTO t VALUES('Ab')"});
  ReadSnapshot snapshot;
  describe(rig, "PRAGMA case_sensitive_like=1", &snapshot);
  EXPECT_EQ(rig.request({"SELECT a FROM t WHERE a LIKE 'a%'"}), "a [text] 'Ab'");
  EXPECT_EQ(rig.query({"SELECT 1; PRAGMA main.case_sensitive_like=1; SELECT 'a' LIKE 'A' AS v"}),
            "v [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
