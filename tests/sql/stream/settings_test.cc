// The executor switches between the PRAGMAs of its clients on one connection, and none of them
// reaches another client's statements.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include "sql/exec/connection.h"
#include "sql/extensions.h"
#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

int opened_connections = 0;

int count_connection(sqlite3* /*db*/, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  ++opened_connections;
  return SQLITE_OK;
}

int distrust_schema(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  return sqlite3_db_config(db, SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0, nullptr);
}

class ClientSettings : public testing::Test {
 protected:
  void SetUp() override {
    initialise_sqlite();
    sqlite3_auto_extension(reinterpret_cast<void (*)()>(&count_connection));
  }
  void TearDown() override {
    sqlite3_cancel_auto_extension(reinterpret_cast<void (*)()>(&count_connection));
    EXPECT_TRUE(register_extensions({}, ""));
  }
  // Runs an autocommit statement of the stream that has `state_`.
  std::string run(StreamRig& rig, const std::string& sql) {
    StreamWork work = rig.job({.start = state_}, {sql});
    work.expects_transaction = false;
    const StreamProgress progress = rig.run(work);
    state_ = progress.state;
    return show(progress);
  }

  StreamState state_;
};

TEST_F(ClientSettings, none_costs_the_connection_or_outlasts_its_client) {
  StreamRig rig({"CREATE TABLE t(a)"}, true);
  const std::vector<Text> all{
      "SELECT *, 'a' LIKE 'A' FROM pragma_analysis_limit, pragma_automatic_index, "
      "pragma_count_changes, pragma_foreign_keys, pragma_full_column_names, "
      "pragma_ignore_check_constraints, pragma_legacy_alter_table, pragma_query_only, "
      "pragma_recursive_triggers, pragma_reverse_unordered_selects, pragma_short_column_names, "
      "pragma_trusted_schema"};
  const std::string usual = rig.write(all);
  ASSERT_FALSE(usual.contains('!')) << usual;
  for (const std::string setting :
       {"analysis_limit=400", "automatic_index=0", "case_sensitive_like=1", "count_changes=1",
        "foreign_keys=0", "full_column_names=1", "ignore_check_constraints=1",
        "legacy_alter_table=1", "query_only=1", "recursive_triggers=1",
        "reverse_unordered_selects=1", "short_column_names=0", "trusted_schema=0"}) {
    const int before = opened_connections;
    state_ = {};
    run(rig, "PRAGMA " + setting);
    EXPECT_EQ(rig.write(all), usual) << setting;
    const std::string own = run(rig, all.front().sql);
    EXPECT_NE(own, usual) << setting;
    EXPECT_EQ(rig.write(all), usual) << setting;
    EXPECT_EQ(run(rig, all.front().sql), own) << setting;
    rig.write({"SELECT 1; PRAGMA " + setting, "INSERT INTO t VALUES(1)"});
    EXPECT_EQ(rig.write(all), usual) << setting;
    if (can_restore_like()) {
      EXPECT_EQ(opened_connections, before) << setting;
    }
  }
  EXPECT_FALSE(rig.write({"CREATE INDEX matches ON t(a LIKE 'x')"}).contains('!'));
}

TEST_F(ClientSettings, double_quoted_strings_can_be_turned_off_only_from_cluster_version_4) {
  StreamRig rig({"CREATE TABLE t(a)"});
  for (const bool has_version : {false, true}) {
    StreamWork work = rig.job({.begins = true}, {"PRAGMA lockstep_dqs_dml = off", "ROLLBACK"});
    work.has_quoting_pragmas = has_version;
    const StreamProgress progress = rig.run(work);
    state_ = progress.state;
    EXPECT_EQ(std::holds_alternative<Rows>(progress.executed.at(0).outcome.result.outcome),
              has_version);
    EXPECT_EQ(state_.pragmas.empty(), !has_version);
    EXPECT_EQ(run(rig, R"(DELETE FROM t WHERE "b" <> 1)").contains("no such column"), has_version);
    EXPECT_FALSE(rig.write({R"(DELETE FROM t WHERE "b" <> 1)"}).contains('!'));
  }
  // The state shows the version to a node that has not learned of it yet.
  run(rig, "PRAGMA lockstep_dqs_dml = on");
  EXPECT_EQ(state_.pragmas, (PragmaValues{{"lockstep_dqs_dml", "1"}}));
}

constexpr char kIndexWithLike[] = "CREATE INDEX matches ON t(a) WHERE a LIKE 'a%'";

// SQLite calls that index malformed if it loads the schema under case_sensitive_like.
TEST_F(ClientSettings, a_stream_with_temp_objects_loads_a_changed_schema_without_them) {
  if (!can_restore_like()) GTEST_SKIP() << "only the shim can undo case_sensitive_like";
  StreamRig rig({"CREATE TABLE t(a)", kIndexWithLike, "INSERT INTO t VALUES('ab')"});
  run(rig, "PRAGMA case_sensitive_like=1");
  run(rig, "CREATE TEMP TABLE own(a)");
  const std::string query = "SELECT count(*) AS n FROM t LEFT JOIN own WHERE t.a NOT LIKE 'A%'";
  ASSERT_EQ(run(rig, query), "n [] 1");
  rig.write({"CREATE TABLE other(a)"});
  EXPECT_EQ(run(rig, query), "n [] 1");
  run(rig, "ALTER TABLE other ADD COLUMN b");
  EXPECT_EQ(run(rig, query), "n [] 1");
  rig.run(rig.job({.start = state_}, {"CREATE TABLE undone(a)", "ROLLBACK"}));
  EXPECT_EQ(run(rig, query), "n [] 1");
}

TEST_F(ClientSettings, a_schema_that_they_make_sqlite_reject_is_no_damage) {
  StreamRig rig({"CREATE TABLE t(a)", kIndexWithLike});
  run(rig, "PRAGMA case_sensitive_like=1");
  const StreamProgress open =
      rig.run(rig.job({.start = state_}, {"SAVEPOINT s", "DROP TABLE t", "ROLLBACK TO s"}));
  ASSERT_EQ(open.writer, StreamProgress::Writer::held);
  // The lookup of this key is the first statement that needs the schema again.
  StreamWork commit = rig.job({.start = open.state}, {"COMMIT"});
  commit.repeat.reset();
  commit.key_command = command({}, {.key = "key"});
  const auto refused =
      rig.executor->execute_stream(commit, nullptr, rig.rig.database->status().applied.next(), {});
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::invalid);
  EXPECT_TRUE(refused.error().text.contains("case_sensitive_like")) << refused.error().text;
  EXPECT_FALSE(rig.write({"INSERT INTO t VALUES('ab')"}).contains('!'));
}

TEST_F(ClientSettings, a_stream_carries_the_value_that_sqlite_reports) {
  StreamRig rig({"CREATE TABLE t(a)"});
  for (const char* setting : {"recursive_triggers='Yes'", "automatic_index=junk",
                              "analysis_limit=0x10", "case_sensitive_like=true"})
    run(rig, std::string("PRAGMA ") + setting);
  EXPECT_EQ(state_.pragmas, (PragmaValues{{"analysis_limit", "16"},
                                          {"automatic_index", "0"},
                                          {"case_sensitive_like", "1"},
                                          {"recursive_triggers", "1"}}));
}

TEST_F(ClientSettings, deferred_foreign_keys_end_with_the_next_statement_that_uses_the_database) {
  StreamRig rig({"CREATE TABLE p(id INTEGER PRIMARY KEY)",
                 "CREATE TABLE c(p REFERENCES p ON DELETE RESTRICT)", "INSERT INTO p VALUES(1)",
                 "INSERT INTO c VALUES(1)"});
  const std::string replace = "REPLACE INTO p VALUES(1)";
  const std::string refused = "!FOREIGN KEY constraint failed";
  run(rig, "PRAGMA defer_foreign_keys=ON");
  run(rig, "SELECT 1");
  EXPECT_EQ(rig.write({replace}), refused);
  EXPECT_EQ(run(rig, replace), "{}");
  EXPECT_TRUE(state_.pragmas.empty());
  EXPECT_EQ(run(rig, replace), refused);
}

TEST_F(ClientSettings, the_default_is_what_an_extension_has_set) {
  ASSERT_TRUE(register_extensions({{.name = "distrust", .init = &distrust_schema}}, ""));
  StreamRig rig({"CREATE TABLE t(a)"});
  const std::string get = "PRAGMA trusted_schema";
  EXPECT_EQ(rig.write({get + "=1", get}), "{}; trusted_schema [] 1");
  EXPECT_EQ(rig.write({get}), "trusted_schema [] 0");
  EXPECT_EQ(rig.rig.query({get + "=1", get}), "{}; trusted_schema [] 1");
  EXPECT_EQ(rig.rig.query({get}), "trusted_schema [] 0");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
