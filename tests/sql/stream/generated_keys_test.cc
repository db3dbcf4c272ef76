// Rowids that a RequestRunner records, reserves and supplies again.
#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sqlite3_shim.h>

#include <algorithm>
#include <limits>

#include "base/check.h"
#include "sql/exec/request_runner.h"
#include "sql/extensions.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

constexpr std::int64_t kLargest = std::numeric_limits<std::int64_t>::max();
constexpr char kPlain[] = "CREATE TABLE t(id INTEGER PRIMARY KEY, name UNIQUE, n);";
constexpr char kAuto[] = "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, name UNIQUE, n);";

struct Ran {
  std::string shown;  // The rows or the error, and the counters.
  StatementTrace trace;
};

// A runner on a database of its own. Its reserved keys are those of all suspend() calls.
class KeyRig {
 public:
  explicit KeyRig(const std::string& schema, const DatabaseOptions& options = {}) {
    CHECK(disk_.open(kMainName, env::OpenMode::create).has_value());
    files_.guard().open_main(true);
    connection_ = Connection::open(files_, options, Role::importer).value();
    exec("PRAGMA journal_mode=MEMORY");
    CHECK(connection_->use_foreign_keys(true).has_value());
    exec(schema);
    runner_.emplace(*connection_, options.limits);
    runner_->reserve_keys(&reserved);
  }

  void exec(const std::string& sql) {
    const Status done = connection_->exec(sql.c_str());
    EXPECT_TRUE(done) << done.error().text << " in " << sql;
  }
  std::string value(const std::string& sql) { return connection_->value_of(sql.c_str()).value(); }
  std::string plain(const Text& text) {
    const std::string bytes = command({text});
    return show(runner_->run_alone(wire::decode_command(bytes).value()).value());
  }
  Ran run(const Text& text, const GeneratedKeys& keys = {}) {
    Ran ran;
    ran.shown = run_as(text, {.keys = keys, .trace = &ran.trace});
    return ran;
  }
  std::string run_as(const Text& text, RequestRunner::StreamMode mode) {
    const std::string bytes = command({text}, {.kind = wire::CommandKind::request});
    StreamState state;
    sqlite3_set_last_insert_rowid(connection_->handle(), 0);
    const StatementOutcome outcome =
        runner_->run_for_stream(wire::decode_command(bytes).value(), mode, state).value();
    CommandResult result;
    result.statements = {outcome.result, {.outcome = outcome.counters}};
    return show(result);
  }
  Ran suspend(const Text& text) {
    exec("BEGIN");
    Ran ran = run(text);
    exec("ROLLBACK");
    for (const GeneratedKey& key : ran.trace.keys) {
      auto at = std::ranges::lower_bound(reserved, key.table, {}, &GeneratedKey::table);
      if (at == reserved.end() || at->table != key.table) at = reserved.insert(at, key);
      at->rowid = std::max(at->rowid, key.rowid);
    }
    return ran;
  }

  GeneratedKeys reserved;

 private:
  sim::SimDisk disk_{Rng(1)};
  DatabaseFiles files_{disk_};
  std::unique_ptr<Connection> connection_;
  std::optional<RequestRunner> runner_;
};

class GeneratedRowids : public testing::Test {
 protected:
  void SetUp() override {
    if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  }
  void TearDown() override { EXPECT_TRUE(register_extensions({}, "")); }
};

struct InsertForm {
  std::string schema;  // It follows the table t, which has the row 'old'.
  const char* sql;     // ?1 is a text that differs in each transaction.
  std::size_t keys;
};

std::vector<InsertForm> insert_forms() {
  const std::string log =
      "CREATE TABLE log(id INTEGER PRIMARY KEY AUTOINCREMENT, what);CREATE INDEX i ON log(what);";
  const std::string audit = " BEGIN INSERT INTO log(what) VALUES(new.name); END;";
  return {
      {"", "INSERT INTO t(name) VALUES(?1)", 1},
      {"", "INSERT INTO t(name) VALUES(?1),(?1||2) RETURNING id", 2},
      {"", "INSERT INTO t VALUES(NULL,?1,0)", 1},
      {"", "INSERT INTO t VALUES(nullif(?1,?1),?1,0),(1,'old',0) ON CONFLICT DO NOTHING", 1},
      {"", "INSERT INTO t(n) VALUES(?1) RETURNING *", 1},
      {"", "INSERT OR IGNORE INTO t(name) VALUES(?1),('old'),(?1||2) RETURNING id", 3},
      {"",
       "INSERT INTO t(name) VALUES('old'),(?1) ON CONFLICT(name) DO UPDATE SET n=1 RETURNING id",
       2},
      {"", "REPLACE INTO t(name) VALUES(?1),(?1) RETURNING id", 2},
      {"", "INSERT INTO t(name) SELECT ?1||name FROM t WHERE id=1 RETURNING id", 1},
      {"",
       "WITH RECURSIVE c(x) AS (VALUES(1) UNION ALL SELECT x+1 FROM c WHERE x<200) "
       "INSERT INTO t(name,n) SELECT ?1||x,zeroblob(300) FROM c ORDER BY -x",
       200},
      {"CREATE TABLE h(a TEXT PRIMARY KEY)", "INSERT INTO h VALUES(?1),(?1||2)", 2},
      {"CREATE TABLE w(a PRIMARY KEY) WITHOUT ROWID", "INSERT INTO w VALUES(?1)", 0},
      {"CREATE TABLE g(id INTEGER PRIMARY KEY,a,b AS (id*2) UNIQUE)",
       "INSERT INTO g(a) VALUES(?1) RETURNING b", 1},
      {log + "CREATE TRIGGER a AFTER INSERT ON t" + audit + "CREATE TRIGGER b BEFORE INSERT ON t" +
           audit,
       "INSERT INTO t(name) VALUES(?1),(?1||2) RETURNING id", 6},
      {log +
           "CREATE VIEW v AS SELECT name FROM t;CREATE TRIGGER a INSTEAD OF INSERT ON v BEGIN "
           "INSERT INTO t(name) "
           "VALUES(new.name); END;CREATE TRIGGER b AFTER INSERT ON t" +
           audit,
       "INSERT INTO v VALUES(?1)", 2},
      {log +
           "CREATE TABLE c(name REFERENCES t(name) ON UPDATE CASCADE);INSERT INTO c VALUES('old');"
           "CREATE TRIGGER a AFTER UPDATE ON c" +
           audit,
       "UPDATE t SET name=?1 WHERE id=1", 1},
      {"CREATE VIRTUAL TABLE f USING fts5(name);CREATE TRIGGER a AFTER INSERT ON t BEGIN "
       "INSERT INTO f(rowid,name) VALUES(new.id,new.name); END",
       "INSERT INTO t(name) VALUES(?1)", 1},
  };
}

Text with_name(const char* sql, const std::string& name) {
  return {sql, {{.name = "", .value = wire::Value(std::string_view(name))}}};
}

TEST_F(GeneratedRowids, suspended_inserts_get_their_keys_again_in_any_order) {
  const std::vector<std::string> names = {"a", "b", "c", "plain"};
  for (const char* table : {kPlain, kAuto}) {
    for (const InsertForm& form : insert_forms()) {
      SCOPED_TRACE(std::string(table) + form.sql);
      KeyRig rig(std::string(table) + "INSERT INTO t(name) VALUES('old');" + form.schema);
      std::vector<Ran> first;
      for (std::size_t i = 0; i < 3; ++i) {
        first.push_back(rig.suspend(with_name(form.sql, names[i])));
        EXPECT_FALSE(first[i].shown.contains('!')) << first[i].shown;
        EXPECT_EQ(first[i].trace.keys.size(), form.keys);
        EXPECT_EQ(first[i].trace.repeatable, Repeatable::freely);
      }
      EXPECT_FALSE(rig.plain(with_name(form.sql, names[3])).contains('!'));
      for (const std::size_t i : {2U, 0U, 1U}) {
        const Ran again = rig.run(with_name(form.sql, names[i]), first[i].trace.keys);
        EXPECT_EQ(again.shown, first[i].shown);
        EXPECT_EQ(again.trace.keys, first[i].trace.keys);
      }
      EXPECT_EQ(rig.value("PRAGMA integrity_check"), "ok");
      if (table == kAuto) {
        EXPECT_EQ(
            rig.value("SELECT seq>=(SELECT max(id) FROM t) FROM sqlite_sequence WHERE name='t'"),
            "1");
      }
    }
  }
}

TEST_F(GeneratedRowids, tracing_alone_changes_no_result) {
  const std::string largest = std::to_string(kLargest);
  for (const char* table : {kPlain, kAuto}) {
    for (const std::string& id :
         {std::string("1"), std::string("-5"), std::to_string(kLargest - 1), largest}) {
      for (const InsertForm& form : insert_forms()) {
        SCOPED_TRACE(table + id + form.sql);
        const auto outcome = [&](bool is_traced) {
          KeyRig rig(table + ("INSERT INTO t VALUES(" + id + ",'old',0);") + form.schema);
          seed_sqlite_generator(5);
          const std::string name = "a";
          const Text text = with_name(form.sql, name);
          const std::string shown = is_traced ? rig.run(text).shown : rig.run_as(text, {});
          return shown + rig.value("SELECT group_concat(id||name) FROM t") +
                 (table == kAuto
                      ? rig.value("SELECT group_concat(rowid||name||seq) FROM sqlite_sequence")
                      : "");
        };
        EXPECT_EQ(outcome(true), outcome(false));
      }
    }
  }
}

TEST_F(GeneratedRowids, a_supplied_key_that_is_taken_or_for_another_table_is_replaced) {
  KeyRig rig("CREATE TABLE t(name UNIQUE);INSERT INTO t VALUES('old')");
  const std::uint32_t t = table_id("t");
  const Ran ran =
      rig.run("INSERT INTO t VALUES('a'),('b'),('c'),('d')", {{t + 1, 50}, {t, 9}, {t, 1}, {t, 5}});
  EXPECT_EQ(ran.trace.keys, (GeneratedKeys{{t, 2}, {t, 9}, {t, 10}, {t, 11}}));
  EXPECT_EQ(rig.value("SELECT name FROM t WHERE rowid=1"), "old");
  EXPECT_EQ(rig.value("PRAGMA integrity_check"), "ok");
}

TEST_F(GeneratedRowids, a_supplied_key_does_not_lower_the_sequence) {
  KeyRig rig(std::string(kAuto) + "INSERT INTO t(id) VALUES(7);DELETE FROM t");
  EXPECT_EQ(rig.run("INSERT INTO t DEFAULT VALUES", {{table_id("t"), 6}}).shown, "{}; (6,1)");
  EXPECT_EQ(rig.value("SELECT seq FROM sqlite_sequence"), "7");
}

TEST_F(GeneratedRowids, a_cached_statement_skips_keys_only_while_they_are_reserved) {
  KeyRig rig(kPlain);
  const char* const insert = "INSERT INTO t DEFAULT VALUES";
  EXPECT_EQ(rig.plain(insert), "(1,1)");
  rig.reserved = {{table_id("t"), 10}};
  EXPECT_EQ(rig.plain(insert), "(11,1)");
  rig.exec("DELETE FROM t");
  rig.reserved.clear();
  EXPECT_EQ(rig.plain(insert), "(1,1)");
  rig.reserved = {{table_id("t"), kLargest}};
  EXPECT_EQ(rig.plain(insert), "(2,1)");
}

TEST_F(GeneratedRowids, a_statement_that_sqlite_prepares_again_keeps_the_hook) {
  KeyRig rig(kPlain);
  const char* const insert = "INSERT INTO t DEFAULT VALUES";
  const std::uint32_t t = table_id("t");
  rig.run(insert);
  rig.exec(
      "CREATE TABLE log(x);CREATE TRIGGER a AFTER INSERT ON t BEGIN INSERT INTO log VALUES(1); "
      "END");
  const GeneratedKeys keys = {{t, 20}, {table_id("log"), 30}};
  EXPECT_EQ(rig.run(insert, keys).trace.keys, keys);
  rig.exec("DROP TABLE t");
  EXPECT_TRUE(rig.run(insert).shown.starts_with("!no such table: t;"));
}

TEST_F(GeneratedRowids, the_transfer_optimisation_uses_supplied_keys) {
  KeyRig rig(
      "CREATE TABLE t(x);CREATE TABLE s(x);INSERT INTO s VALUES(1),(2);INSERT INTO t(rowid) "
      "VALUES(50)");
  rig.run("INSERT INTO t SELECT * FROM s", {{table_id("t"), 9}, {table_id("t"), 4}});
  EXPECT_EQ(rig.value("SELECT group_concat(rowid||':'||x) FROM t"), "4:2,9:1");
  EXPECT_EQ(rig.value("PRAGMA integrity_check"), "ok");
}

TEST_F(GeneratedRowids, other_databases_and_sqlites_own_tables_are_left_alone) {
  KeyRig rig(std::string(kAuto) +
             "CREATE TEMP TABLE e(x);ATTACH ':memory:' AS m;CREATE TABLE m.a(x)");
  const std::string listing = rig.run_as("EXPLAIN INSERT INTO t DEFAULT VALUES", {});
  for (const char* name : {"t", "e", "a", "c", "sqlite_sequence", "sqlite_stat1", "sqlite_master"})
    rig.reserved.push_back({table_id(name), 100});
  std::ranges::sort(rig.reserved, {}, &GeneratedKey::table);
  EXPECT_EQ(rig.run("EXPLAIN INSERT INTO t DEFAULT VALUES").shown, listing);
  EXPECT_EQ(rig.run("INSERT INTO t DEFAULT VALUES").trace.keys,
            (GeneratedKeys{{table_id("t"), 101}}));
  for (const char* sql : {"INSERT INTO e VALUES(1)", "INSERT INTO a VALUES(1)",
                          "CREATE TABLE c AS SELECT 1", "ANALYZE", "VACUUM"}) {
    const Ran ran = rig.run(sql);
    EXPECT_FALSE(ran.shown.contains('!')) << ran.shown;
    EXPECT_EQ(ran.trace.keys, GeneratedKeys{}) << sql;
  }
  for (const std::string table :
       {"e", "a", "c", "sqlite_sequence", "sqlite_stat1", "sqlite_schema"})
    EXPECT_EQ(rig.value("SELECT max(rowid)=count(*) FROM " + table), "1") << table;
}

TEST_F(GeneratedRowids, many_transactions_that_commit_out_of_order_leave_a_sound_tree) {
  KeyRig rig(kAuto);
  Rng rng(3);
  std::vector<std::pair<std::string, Ran>> open;
  for (int i = 0; i < 600; ++i) {
    const std::string sql = "INSERT INTO t(name,n) VALUES(" + std::to_string(i) +
                            ",zeroblob(900)),(NULL,0) RETURNING id";
    open.emplace_back(sql, rig.suspend(sql));
    if (open.size() < 64) continue;
    std::swap(open[rng.below(open.size())], open.back());
    const auto& [text, first] = open.back();
    ASSERT_EQ(rig.run(text, first.trace.keys).shown, first.shown);
    open.pop_back();
  }
  EXPECT_EQ(rig.value("SELECT count(*) FROM t"), std::to_string(2 * (600 - 63)));
  EXPECT_EQ(rig.value("PRAGMA integrity_check"), "ok");
}

int add_chance(sqlite3* db, char** /*error*/, const sqlite3_api_routines* /*api*/) {
  const auto one = [](sqlite3_context* context, int, sqlite3_value**) {
    sqlite3_result_int(context, 1);
  };
  sqlite3_create_function(db, "Chance", 0, SQLITE_UTF8, nullptr, one, nullptr, nullptr);
  return sqlite3_create_function(db, "fixed", 0, SQLITE_UTF8 | SQLITE_DETERMINISTIC, nullptr, one,
                                 nullptr, nullptr);
}

TEST_F(GeneratedRowids, the_trace_says_whether_a_statement_can_be_repeated) {
  ASSERT_TRUE(register_extensions({{.name = "chance", .init = &add_chance}}, ""));
  DatabaseOptions options;
  options.limits.result_bytes_max = 1000;
  options.limits.write_steps_max = 100'000;
  KeyRig rig(std::string(kPlain) +
                 "CREATE VIRTUAL TABLE f USING fts5(x);CREATE VIRTUAL TABLE r USING rtree(id,a,b);"
                 "CREATE TABLE d(y,x DEFAULT (chance()));CREATE TABLE u(x);"
                 "CREATE TRIGGER a AFTER INSERT ON u BEGIN INSERT INTO d(y) VALUES(1); END",
             options);
  const auto expect = [&rig](Repeatable wanted, std::initializer_list<const char*> statements) {
    for (const char* sql : statements) EXPECT_EQ(rig.run(sql).trace.repeatable, wanted) << sql;
  };
  expect(Repeatable::freely,
         {"BEGIN IMMEDIATE", "SAVEPOINT s", "INSERT INTO t VALUES(1,random(),datetime())",
          "INSERT INTO t(id) VALUES(1)", "SELECT fixed(), changes(), total_changes()",
          "SELECT nothing", "INSERT INTO f(rowid,x) VALUES(5,'a')", "SELECT bm25(f) FROM f('a')",
          "INSERT INTO r VALUES(3,0,1)", "ROLLBACK TO s", "COMMIT"});
  expect(Repeatable::after_fault, {"CREATE TABLE n(x)", "ANALYZE", "PRAGMA user_version=1",
                                   "INSERT INTO f VALUES('a')", "INSERT INTO r VALUES(NULL,0,1)"});
  expect(Repeatable::never,
         {"SELECT chance()", "INSERT INTO u VALUES(1)", "SELECT zeroblob(2000)",
          "WITH RECURSIVE c(x) AS (VALUES(1) UNION ALL SELECT x FROM c) SELECT count(*) FROM c"});
}

TEST_F(GeneratedRowids, a_virtual_table_keeps_its_errors_and_conflict_handling) {
  KeyRig rig("CREATE VIRTUAL TABLE r USING rtree(id,a,b);INSERT INTO r VALUES(1,0,1)");
  EXPECT_EQ(rig.run("INSERT INTO r VALUES(1,0,1)").shown, "!UNIQUE constraint failed: r.id; (0,0)");
  EXPECT_EQ(rig.run("INSERT OR IGNORE INTO r VALUES(1,0,1),(2,0,1)").shown, "{}; (2,1)");
}

TEST_F(GeneratedRowids, the_cost_is_that_of_one_run) {
  KeyRig rig(kPlain);
  const char* const count =
      "WITH RECURSIVE c(x) AS (VALUES(1) UNION ALL SELECT x+1 FROM c WHERE x<1000) SELECT x FROM c";
  const std::uint64_t cost = rig.run(count).trace.cost;
  EXPECT_GT(cost, 5000U);
  EXPECT_EQ(rig.run(count).trace.cost, cost);
  EXPECT_LT(rig.run("SELECT 1").trace.cost, 20U);
}

TEST_F(GeneratedRowids, a_reservation_stays_with_its_table_when_root_pages_change) {
  KeyRig rig("CREATE TABLE old(x);CREATE TABLE t(x);INSERT INTO old(rowid) VALUES(1000)");
  rig.suspend("INSERT INTO old DEFAULT VALUES");
  const Ran first = rig.suspend("INSERT INTO t DEFAULT VALUES");
  rig.exec("DROP TABLE old;CREATE TABLE role(x)");
  EXPECT_EQ(rig.plain("INSERT INTO role DEFAULT VALUES"), "(1,1)");
  rig.run("VACUUM");
  ASSERT_EQ(rig.value("SELECT name FROM sqlite_schema WHERE rootpage=2"), "t");
  EXPECT_EQ(rig.plain("INSERT INTO t DEFAULT VALUES"), "(2,1)");
  EXPECT_EQ(rig.run("INSERT INTO t DEFAULT VALUES", first.trace.keys).shown, first.shown);
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
