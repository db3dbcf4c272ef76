// A suspended transaction leaves nothing behind, and costs neither the connection nor its cache.
#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include "sql/exec/connection.h"
#include "sql/extensions.h"
#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

using Writer = StreamProgress::Writer;
constexpr char kTable[] = "CREATE TABLE t(id INTEGER PRIMARY KEY, name UNIQUE, n)";

std::string insert_rows(const std::string& name, int count) {
  return "WITH RECURSIVE c(x) AS (VALUES(1) UNION ALL SELECT x+1 FROM c WHERE x<" +
         std::to_string(count) + ") INSERT INTO t(name,n) SELECT '" + name +
         "'||x, printf('%.3000c','" + name + "') FROM c";
}

// The entries of a database with free pages, on which `statements` were suspended between writes.
std::vector<std::string> log_around(const std::vector<std::string>& statements, bool captures) {
  DatabaseOptions options;
  options.cache_pages = 50;
  StreamRig rig({kTable, "CREATE VIRTUAL TABLE f USING fts5(x)",
                 "CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT)", insert_rows("g", 20),
                 "DELETE FROM t WHERE id>2"},
                captures, options);
  for (const char* name : {"p", "q"}) {
    TransactionRecord record{.begins = true};
    if (!statements.empty()) {
      const StreamProgress progress = rig.extend(record, statements);
      EXPECT_FALSE(show(progress).contains('!')) << show(progress);
      rig.extend(record, {});
    }
    rig.write({insert_rows(name, 9), "INSERT INTO f VALUES('word')", "INSERT INTO a DEFAULT VALUES",
               "INSERT INTO t(n) SELECT last_insert_rowid()||changes()||('a' LIKE 'A')||count(*) "
               "FROM sqlite_temp_schema"});
  }
  return rig.payloads;
}

TEST(Suspension, later_entries_are_the_same_as_without_the_transaction) {
  const std::vector<std::vector<std::string>> transactions = {
      {insert_rows("s", 5)},
      {insert_rows("s", 200)},  // It spills from the page cache.
      {"DELETE FROM t", "SAVEPOINT s", insert_rows("s", 5), "ROLLBACK TO s",
       "INSERT INTO a DEFAULT VALUES"},
      {"INSERT INTO f VALUES('secret')", "SELECT * FROM f('secret')",
       "INSERT INTO f VALUES('pending')"},
      {"ALTER TABLE t ADD extra DEFAULT 5", insert_rows("s", 1), "DROP TABLE a",
       "CREATE TABLE b(x)"},
      {"CREATE TEMP TABLE t(x)", "INSERT INTO t VALUES(1)"},
      {"ANALYZE", "PRAGMA user_version=9", "PRAGMA case_sensitive_like=1", "PRAGMA query_only=1"}};
  for (const bool captures : {false, true}) {
    const std::vector<std::string> expected = log_around({}, captures);
    for (const auto& statements : transactions)
      EXPECT_TRUE(log_around(statements, captures) == expected) << statements[0] << captures;
  }
}

TEST(Suspension, a_costly_or_unrepeatable_transaction_keeps_the_writer) {
  StreamRig rig({kTable});
  const auto writer_after = [&rig](const std::string& sql) {
    StreamWork work = rig.job({.begins = true}, {sql});
    work.suspension = {.cost_max = 2000, .worst = Repeatable::freely};
    const Writer writer = rig.run(work).writer;
    rig.executor->abandon_stream();
    return writer;
  };
  EXPECT_EQ(writer_after("SELECT * FROM t"), Writer::suspended);
  for (const std::string& sql : {insert_rows("s", 200), std::string("CREATE TABLE u(x)"),
                                 std::string("ATTACH ':memory:' AS m")})
    EXPECT_EQ(writer_after(sql), Writer::held) << sql;
}

TEST(Suspension, reservations_outlast_a_job_that_only_suspends_and_a_new_connection) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  StreamRig rig({kTable});
  TransactionRecord record{.begins = true};
  rig.reserved = rig.extend(record, {"INSERT INTO t(name) VALUES('a')"}).executed[0].keys;
  rig.write({"CREATE TEMP TABLE e(x)"});
  EXPECT_EQ(rig.write({"INSERT INTO t(name) VALUES('b')"}), "(2,1)");
  EXPECT_EQ(rig.commit(record).writer, Writer::sealing);
  EXPECT_EQ(rig.rows("SELECT id,name FROM t ORDER BY id"), "1,'a' / 2,'b'");
}

TEST(Suspension, statements_on_a_table_that_was_rolled_back_fail_as_on_a_new_connection) {
  StreamRig rig({kTable}, true);
  const char* const insert = "INSERT INTO u VALUES(1) RETURNING x";
  const std::string expected = rig.write({insert});
  for (const char* end : {"SELECT 1", "ROLLBACK", "INSERT OR ROLLBACK INTO t(id) VALUES(1),(1)"}) {
    StreamWork work = rig.job({.begins = true}, {"CREATE TABLE u(x)", insert, end});
    work.suspension = {.cost_max = UINT64_MAX, .worst = Repeatable::after_fault};
    EXPECT_EQ(rig.run(work).executed.size(), 3U);
    EXPECT_EQ(rig.write({insert}), expected) << end;
  }
  EXPECT_TRUE(rig.write({"BEGIN", "SAVEPOINT s", "CREATE TABLE u(x)", insert, "ROLLBACK TO s",
                         insert, "COMMIT"})
                  .contains("; " + expected));
}

TEST(Suspension, a_streams_pragmas_apply_to_it_alone) {
  StreamRig rig({"CREATE TABLE k(x CHECK(x>0))"}, true);
  const char* const insert = "INSERT INTO k VALUES(0)";
  const char* const refused = "!CHECK constraint failed: x>0";
  for (const char* other : {"recursive_triggers", "case_sensitive_like", "count_changes"}) {
    TransactionRecord lax{.start = {.pragmas = {{"ignore_check_constraints", "1"}, {other, "1"}}},
                          .begins = true};
    TransactionRecord strict{.start = {.pragmas = {{other, "1"}}}, .begins = true};
    EXPECT_FALSE(show(rig.extend(lax, {insert})).contains('!'));
    EXPECT_TRUE(show(rig.extend(strict, {insert})).ends_with(refused));
    rig.extend(lax, {});
    EXPECT_EQ(rig.write({insert}), refused);
    EXPECT_EQ(rig.commit(lax).writer, Writer::sealing);
    EXPECT_EQ(rig.write({insert}), refused);
    EXPECT_EQ(rig.write({"PRAGMA recursive_triggers"}), "recursive_triggers [] 0");
  }
  EXPECT_EQ(rig.changes(), "I k 1; I k 2; I k 3; ");
}

// runs() returns how often its statement has run since it was prepared.
void count_runs(sqlite3_context* context, int /*count*/, sqlite3_value** /*values*/) {
  sqlite3* const db = sqlite3_context_db_handle(context);
  for (sqlite3_stmt* each = sqlite3_next_stmt(db, nullptr); each != nullptr;
       each = sqlite3_next_stmt(db, each)) {
    if (sqlite3_stmt_busy(each) == 0) continue;
    const bool is_renewed = sqlite3_stmt_status(each, SQLITE_STMTSTATUS_REPREPARE, 0) > 0;
    sqlite3_result_int(context,
                       is_renewed ? 0 : sqlite3_stmt_status(each, SQLITE_STMTSTATUS_RUN, 0));
  }
}

int add_runs(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  return sqlite3_create_function(db, "runs", 0, SQLITE_UTF8, nullptr, count_runs, nullptr, nullptr);
}

class SuspensionWithFunction : public testing::Test {
 protected:
  void TearDown() override {
    sqlite3_cancel_auto_extension(reinterpret_cast<void (*)()>(&add_runs));
    EXPECT_TRUE(register_extensions({}, ""));
  }
};

TEST_F(SuspensionWithFunction, statements_stay_prepared_across_suspensions_and_commits) {
  initialise_sqlite();
  sqlite3_auto_extension(reinterpret_cast<void (*)()>(&add_runs));
  for (const bool captures : {false, true}) {
    StreamRig rig({kTable}, captures);
    TransactionRecord record{.start = {.pragmas = {{"legacy_alter_table", "OFF"}}}};
    rig.extend(record,
               {"BEGIN IMMEDIATE", "SAVEPOINT s", "INSERT INTO t(n) VALUES(runs())", "RELEASE s"});
    rig.extend(record, {});
    rig.commit(record);
    record.statements.clear();
    rig.run(rig.job(record, {"BEGIN", "INSERT INTO t(n) VALUES(runs())", "COMMIT"}));
    EXPECT_EQ(rig.rows("SELECT n FROM t"), "3 / 4");
  }
}

TEST_F(SuspensionWithFunction, a_nondeterministic_function_of_an_extension_keeps_the_writer) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  ASSERT_TRUE(register_extensions({{.name = "runs", .init = &add_runs}}, ""));
  StreamRig rig({kTable});
  TransactionRecord record{.begins = true};
  rig.extend(record, {"INSERT INTO t(n) VALUES(random())"});
  StreamWork work = rig.job(record, {"INSERT INTO t(n) VALUES(runs())"});
  work.suspension = {.cost_max = UINT64_MAX, .worst = Repeatable::after_fault};
  const StreamProgress progress = rig.run(work);
  EXPECT_EQ(progress.writer, Writer::held);
  EXPECT_EQ(progress.repeatable, Repeatable::never);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
