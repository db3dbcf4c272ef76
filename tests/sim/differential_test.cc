#include "sim/oracles/differential.h"

#include <gtest/gtest.h>
#include <sqlite3_shim.h>

#include "api/json/json_request.h"
#include "base/bugs.h"
#include "sim/clients/any_request.h"
#include "tests/sim/support/lone_leader.h"

namespace lockstep::sim {
namespace THIS_FILE {

// Both databases, without a cluster around them.
class Both {
 public:
  explicit Both(bool foreign_keys) : foreign_keys_(foreign_keys) {}

  // `lie` replaces the result that the leader reports.
  void ask(std::string_view target, std::string_view body,
           const std::optional<sql::CommandResult>& lie = {}) {
    auto command = api::parse_statements(
        body, {.kind = target.contains("execute") ? wire::CommandKind::execute
                                                  : wire::CommandKind::request,
               .transaction = target.contains("transaction"),
               .no_parse = target.contains("noparse"),
               .db_timeout = milliseconds(target.contains("db_timeout") ? 1 : 0)});
    ASSERT_TRUE(command.has_value()) << body;
    last_ = last_.next();
    wire::stamp_command(*command,
                        {{1'700'000'000'123}, {last_.value, ~last_.value}, foreign_keys_});
    ExecutedWrite write = leader_.execute(*command);
    if (lie) write.result = *lie;
    leader_.report(write, differential_);
  }
  // Empty: they agree.
  std::string verdict() {
    EXPECT_TRUE(differential_.compare_rows());
    return violations_.any() ? violations_.first()->rule + ": " + violations_.first()->text : "";
  }

 private:
  bool foreign_keys_;
  LogIndex last_;
  Violations violations_;
  const sql::DatabaseOptions options_{.step_limit = 3'000,
                                      .limits = {.steps_max = 600'000, .write_steps_max = 600'000}};
  LoneLeader leader_{options_};
  Differential differential_{violations_, {}, options_};
};

std::string verdict_on_grammar(std::uint64_t seed) {
  Both both(seed % 2 == 0);
  both.ask("execute?transaction", any_setup());
  Rng rng(seed);
  for (int i = 0; i < 100; ++i) {
    const AnyRequest any = any_request(rng.next(), seconds(1));
    if (any.status == 0) both.ask(any.request.target, any.request.body);
  }
  return both.verdict();
}

TEST(Differential, the_whole_grammar_does_what_it_does_in_plain_sqlite) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed)
    EXPECT_EQ(verdict_on_grammar(seed), "") << "seed " << seed;
}

std::string verdict_on_replaced_parent() {
  Both both(true);
  both.ask("execute", R"j([
      "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE, up UNIQUE REFERENCES t ON DELETE SET NULL)",
      "INSERT INTO t VALUES(1, 1, NULL), (2, 2, 1)", "UPDATE OR REPLACE t SET v = 1 WHERE id = 2"])j");
  return both.verdict();
}

TEST(Differential, finds_a_replace_that_corrupts_an_index) {
  if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  EXPECT_EQ(verdict_on_replaced_parent(), "");
  switch_bug_on(bug_named("replace_corrupts_index"));
  EXPECT_NE(verdict_on_replaced_parent(), "");
  switch_bug_on(Bug::none);
}

TEST(Differential, total_changes_counts_the_rows_of_one_request) {
  Both both(false);
  both.ask("execute", R"j(["CREATE TABLE t(x)", "INSERT INTO t VALUES(1),(2)"])j");
  both.ask("request",
           R"j(["UPDATE t SET x=total_changes()", "SELECT total_changes(), x FROM t"])j");
  EXPECT_EQ(both.verdict(), "");
}

TEST(Differential, a_statement_behind_a_pragma_keeps_its_error) {
  Both both(false);
  both.ask("execute", R"(["PRAGMA foreign_keys=1", "DELETE FROM nowhere"])");
  EXPECT_EQ(both.verdict(), "");
}

TEST(Differential, foreign_keys_can_be_deferred_before_a_transaction_begins) {
  Both both(true);
  both.ask("execute", R"j(["CREATE TABLE buyer(id INTEGER PRIMARY KEY)",
                           "CREATE TABLE note(buyer REFERENCES buyer)"])j");
  both.ask("execute",
           R"j(["PRAGMA defer_foreign_keys=1", "BEGIN", "INSERT INTO note(buyer) VALUES(1)",
                           "INSERT INTO buyer(id) VALUES(1)", "COMMIT"])j");
  EXPECT_EQ(both.verdict(), "");
}

TEST(Differential, returning_flushes_a_full_text_table_before_the_release) {
  Both both(false);
  both.ask("execute", R"j(["CREATE TABLE t(x)", "CREATE VIRTUAL TABLE f USING fts5(w)",
      "CREATE TRIGGER i AFTER INSERT ON t BEGIN INSERT INTO f VALUES(new.x); END"])j");
  both.ask("execute", R"j(["SAVEPOINT s; INSERT INTO t VALUES('a'),('b') RETURNING x; RELEASE s",
                           "SAVEPOINT s; INSERT INTO t VALUES('c'),('d'); RELEASE s"])j");
  EXPECT_EQ(both.verdict(), "");
}

TEST(Differential, a_rollback_undoes_schema_changes_from_before_a_change_of_indexes) {
  for (const std::string rollback :
       {"INSERT OR ROLLBACK INTO t(u) VALUES(1)", "ROLLBACK", "ROLLBACK TO s"}) {
    Both both(false);
    both.ask("execute", R"j(["CREATE TABLE t(u UNIQUE)", "CREATE INDEX i ON t(u)"])j");
    both.ask("execute", R"j(["INSERT INTO t VALUES(1)", "SAVEPOINT s", "ALTER TABLE t ADD a",
                             "DROP INDEX i", ")j" +
                            rollback + R"j(", "ALTER TABLE t ADD a", "COMMIT"])j");
    EXPECT_EQ(both.verdict(), "") << rollback;
  }
}

// With the statistics of one row, SQLite would scan u in the order of k, and not use its index.
TEST(Differential, statistics_that_were_rolled_back_do_not_affect_later_plans) {
  Both both(false);
  both.ask("execute", R"j(["CREATE TABLE u(k PRIMARY KEY, v, n UNIQUE) WITHOUT ROWID",
                           "CREATE TABLE t(k, v)", "ANALYZE", "INSERT INTO u VALUES('a', 0, 2)"])j");
  both.ask("execute?transaction", R"j(["ANALYZE", "INSERT INTO u VALUES('b', 0, 2)"])j");
  both.ask("execute", R"j(["INSERT INTO u VALUES('b', 0, 1)",
                           "INSERT INTO t SELECT k, v FROM u WHERE n < 3 RETURNING k"])j");
  EXPECT_EQ(both.verdict(), "");
}

// ATTACH gives only the node a new connection. ANALYZE also makes plain SQLite reconnect to f.
TEST(Differential, a_rebuilt_full_text_index_does_not_depend_on_the_age_of_the_connection) {
  for (const char* between : {R"(["ATTACH ':memory:' AS side"])", R"(["ANALYZE"])"}) {
    Both both(false);
    both.ask("execute", R"j(["CREATE VIRTUAL TABLE f USING fts5(w)",
                             "INSERT INTO f(f, rank) VALUES('automerge', 4)"])j");
    both.ask("execute", between);
    both.ask("request", R"j(["INSERT INTO f(f) VALUES('rebuild')",
                             "SELECT quote(block) FROM f_data"])j");
    EXPECT_EQ(both.verdict(), "") << between;
  }
}

std::string verdict_with(Bug bug, std::string_view body) {
  Both both(false);
  both.ask("execute", R"j(["CREATE TABLE t(a NOT NULL)"])j");
  switch_bug_on(bug);
  both.ask("execute?transaction", body);
  switch_bug_on(Bug::none);
  return both.verdict();
}

TEST(Differential, a_wrong_answer_is_seen) {
  Both both(false);
  both.ask("execute", R"j(["CREATE TABLE t(a)"])j", sql::whole_error("something else"));
  EXPECT_TRUE(both.verdict().starts_with("write result differs from plain SQLite"));
}

TEST(Differential, wrong_rows_behind_a_right_answer_are_seen) {
  EXPECT_TRUE(verdict_with(bug_named("failed_transaction_kept"),
                           R"j(["INSERT INTO t VALUES(1)", "INSERT INTO t VALUES(NULL)"])j")
                  .starts_with("rows differ from plain SQLite"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
