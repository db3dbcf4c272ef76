// What the executor checks in a concurrent transaction, which is repeated with its old keys and
// times.
#include <gtest/gtest.h>
#include <sqlite3_shim.h>

#include "tests/sql/stream/stream_rig.h"

namespace lockstep::sql {
namespace THIS_FILE {

using Writer = StreamProgress::Writer;

class ConcurrentRepeat : public testing::Test {
 protected:
  void SetUp() override {
    if (lockstep_sqlite3_has_internals == 0) GTEST_SKIP() << "needs SQLite's internals";
  }
  void begin(bool captures = false) {
    rig_.emplace(
        std::vector<Text>{
            "CREATE TABLE stock(id INTEGER PRIMARY KEY, n, twice AS (2*n), seen)",
            "INSERT INTO stock(id,n) VALUES(1,10),(2,10)",
            "CREATE TABLE named(name PRIMARY KEY, n) WITHOUT ROWID",
            "INSERT INTO named VALUES('a',0),('b',0)", "CREATE TABLE tally(name UNIQUE, n)",
            "INSERT INTO tally VALUES('a',0)",
            "CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, token UNIQUE, city TEXT)",
            "CREATE INDEX by_city ON orders(city DESC)",
            "CREATE TABLE items(parent INTEGER REFERENCES orders DEFERRABLE INITIALLY DEFERRED, n)",
            "CREATE INDEX by_parent ON items(parent, n)", "CREATE TABLE log(x)",
            "CREATE TABLE probe(x PRIMARY KEY) WITHOUT ROWID",
            ("CREATE TRIGGER newest AFTER INSERT ON probe BEGIN"
             " UPDATE named SET n=(SELECT max(id)>0 FROM orders); END"),
            "CREATE VIRTUAL TABLE words USING fts5(body)"},
        captures);
    rig_->is_concurrent = true;
    record_ = {.begins = true};
  }
  // Runs the statements, suspends the transaction, and reserves its keys.
  void run(const std::vector<std::string>& statements) {
    for (const ExecutedStatement& executed : rig_->extend(record_, statements).executed) {
      for (const GeneratedKey& key : executed.keys) {
        auto at = std::ranges::lower_bound(reserved_, key.table, {}, &GeneratedKey::table);
        if (at == reserved_.end() || at->table != key.table) at = reserved_.insert(at, key);
        *at = key;
      }
    }
  }
  void meanwhile(const std::vector<Text>& texts) {
    rig_->reserved = reserved_;
    EXPECT_FALSE(rig_->write(texts).contains('!'));
    rig_->reserved.clear();
    reserved_.clear();
  }
  // The own order has key 1, and another one has overtaken it with key 2.
  void place_overtaken_order(const std::vector<std::string>& before_that = {}) {
    begin();
    run({"INSERT INTO orders(token,city) VALUES('own','1')",
         "INSERT INTO items VALUES(1,1),(1,2)"});
    if (!before_that.empty()) run(before_that);
    meanwhile(
        {"INSERT INTO orders(token,city) VALUES('other','2')", "INSERT INTO items VALUES(2,1)"});
  }

  std::optional<StreamRig> rig_;
  TransactionRecord record_;
  GeneratedKeys reserved_;
};

TEST_F(ConcurrentRepeat, a_key_or_a_time_makes_the_earlier_changes_final) {
  struct Case {
    const char* change;
    const char* other;
  };
  for (const bool captures : {false, true}) {
    for (const char* const draw : {"INSERT INTO log VALUES(1)", "SELECT unixepoch()>0",
                                   "UPDATE stock SET seen=CURRENT_TIMESTAMP WHERE id=2"}) {
      for (const Case& each : std::initializer_list<Case>{
               {"UPDATE stock SET n=n-1 WHERE id=1", "UPDATE stock SET n=5 WHERE id=1"},
               {"UPDATE stock SET n=7 WHERE id=1", "UPDATE stock SET n=10.0 WHERE id=1"},
               {"UPDATE named SET n=n+1 WHERE name='a'", "UPDATE named SET n=5"},
               {"DELETE FROM stock WHERE id=1", "UPDATE stock SET n=5 WHERE id=1"},
               {"DELETE FROM tally", "UPDATE tally SET n=5"}}) {
        SCOPED_TRACE(std::string(each.change) + "; " + draw);
        begin(captures);
        run({each.change, draw});
        run({"SELECT 1"});
        meanwhile({each.other});
        EXPECT_EQ(rig_->commit(record_).conflict, 1U);
      }
    }
  }
}

TEST_F(ConcurrentRepeat, changes_without_a_later_key_or_time_apply_to_the_newest_rows) {
  begin(true);
  const char* const upsert = "INSERT INTO tally VALUES('a',1) ON CONFLICT DO UPDATE SET n=n+1";
  run({"INSERT INTO log VALUES(random())", "UPDATE stock SET n=n-1 WHERE id=1", upsert});
  meanwhile({"UPDATE stock SET n=n-1", "INSERT INTO log VALUES(2)", upsert});
  EXPECT_EQ(rig_->commit(record_).writer, Writer::sealing);
  EXPECT_EQ(rig_->rows("SELECT stock.n, tally.n FROM stock, tally WHERE id=1"), "8,2");
  EXPECT_TRUE(rig_->changes().ends_with("I log 1; U stock 1; U tally 1; "));
}

TEST_F(ConcurrentRepeat, the_index_of_a_full_text_table_is_no_change_of_its_own) {
  begin();
  run({"INSERT INTO words(rowid,body) VALUES(1,'own')", "INSERT INTO log VALUES(1)"});
  meanwhile({"INSERT INTO words(rowid,body) VALUES(2,'other')"});
  EXPECT_EQ(rig_->commit(record_).writer, Writer::sealing);
}

TEST_F(ConcurrentRepeat, a_scan_of_an_overtaken_table_is_a_conflict_of_the_insert) {
  for (const char* const scan : {
           "SELECT max(id)>0 FROM orders",
           "SELECT count(*) FROM orders WHERE id<1",
           "SELECT count(*)>0 FROM orders",
           "SELECT token FROM orders ORDER BY id LIMIT 1",
           "SELECT count(*)>0 FROM orders WHERE city>='1'",
           "SELECT count(*)>0 FROM orders WHERE city BETWEEN '1' AND '2'",
           "SELECT count(*)>0 FROM orders WHERE city IN ('1','2')",
           "SELECT count(*)>=0 FROM orders WHERE city='2'",
           "SELECT count(*)>=0 FROM orders WHERE city=2",
           "SELECT count(*)>=0 FROM orders WHERE city=CASE WHEN random() THEN '2' ELSE '1' END",
           "SELECT token FROM orders WHERE token IN ('own','other') ORDER BY id LIMIT 1",
           "SELECT token FROM orders WHERE token='own' OR token='other' ORDER BY id LIMIT 1",
           "SELECT ifnull((SELECT id FROM orders WHERE token='other'),9)>1",
           "SELECT count(*)>0 FROM named JOIN orders ON city=name",
           "SELECT seq>0 FROM sqlite_sequence",
           "INSERT INTO probe VALUES(1)",
       }) {
    SCOPED_TRACE(scan);
    place_overtaken_order({scan});
    const StreamProgress repeated = rig_->commit(record_);
    EXPECT_TRUE(repeated.is_overtaken);
    EXPECT_EQ(repeated.conflict, 0U);
    place_overtaken_order();
    const StreamProgress added = rig_->run(rig_->job(record_, {scan, "COMMIT"}));
    EXPECT_EQ(added.conflict, 0U);
    EXPECT_EQ(added.writer, Writer::released);
    EXPECT_EQ(rig_->rows("SELECT token FROM orders"), "'other'");
  }
}

TEST_F(ConcurrentRepeat, a_lookup_that_finds_an_overtaking_row_is_a_conflict) {
  for (const char* const lookup :
       {"DELETE FROM items WHERE parent=2", "SELECT rowid FROM items WHERE parent=2 AND n=1",
        "SELECT n FROM orders LEFT JOIN items ON parent=id WHERE id=2"}) {
    place_overtaken_order();
    EXPECT_EQ(rig_->run(rig_->job(record_, {lookup})).conflict, 1U) << lookup;
  }
}

TEST_F(ConcurrentRepeat, lookups_that_cannot_find_an_overtaking_row_do_not_conflict) {
  const std::vector<std::string> lookups = {
      "SELECT n FROM items WHERE parent=1 ORDER BY rowid",
      "SELECT max(n) FROM items WHERE parent='1'",
      "SELECT n FROM items WHERE parent=1 AND n>1",
      "SELECT n FROM items WHERE parent=7",
      "UPDATE items SET n=n+1 WHERE parent=1",
      "SELECT id FROM orders WHERE city='1'",
      "SELECT id FROM orders WHERE token='own'",
      "SELECT token FROM orders WHERE id=1",
      "SELECT city FROM orders WHERE token IN ('own','none')",
      "SELECT count(n) FROM orders LEFT JOIN items ON parent=id WHERE id=1",
      "SELECT token FROM items JOIN orders ON parent=id WHERE parent=1",
      "SELECT rowid FROM items WHERE parent=2 AND n=7",
      "SELECT count(*) FROM stock"};
  place_overtaken_order(lookups);
  run({"INSERT INTO orders(token,city) VALUES('second','1')", "INSERT INTO items VALUES(1,9)"});
  run(lookups);
  EXPECT_EQ(rig_->commit(record_).writer, Writer::sealing);
  EXPECT_EQ(rig_->rows("SELECT group_concat(token) FROM (SELECT token FROM orders ORDER BY id)"),
            "'own,other,second'");
}

TEST_F(ConcurrentRepeat, a_lookup_is_judged_by_the_value_of_its_parameter) {
  for (const std::int64_t parent : {1, 2}) {
    place_overtaken_order();
    StreamWork work = rig_->job(record_, {});
    wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
    writer.statement("SELECT n FROM items WHERE parent=?");
    writer.parameter("", parent);
    work.statements.push_back({Blob(writer.take()), work.stamp});
    EXPECT_EQ(rig_->run(work).is_overtaken, parent == 2);
  }
}

TEST_F(ConcurrentRepeat, a_job_that_changes_a_locked_row_is_undone) {
  for (const char* const update :
       {"UPDATE stock SET n=n+1 WHERE id=1", "UPDATE named SET n=n+1 WHERE name='a'"}) {
    for (const bool begins : {true, false}) {
      SCOPED_TRACE(update);
      begin(true);
      const std::vector<ChangedRow> rows = rig_->extend(record_, {update}).rows;
      ASSERT_EQ(rows.size(), 1U);
      const std::string changes = rig_->changes();
      StreamWork work = rig_->job({.begins = begins}, {update, "COMMIT"});
      work.locked = {.rows = {rows.front().row}, .cost_max = 10'000};
      const StreamProgress undone = rig_->run(work);
      EXPECT_EQ(undone.writer, Writer::suspended);
      EXPECT_EQ(undone.locked_row, rows.front().row);
      work.repeat->begins = true;
      work.statements = rig_->job({}, {"UPDATE stock SET n=n+1 WHERE id=2",
                                       "UPDATE named SET n=n+1 WHERE name='b'", "COMMIT"})
                            .statements;
      EXPECT_EQ(rig_->run(work).writer, Writer::sealing);
      EXPECT_EQ(rig_->rows("SELECT stock.n, named.n FROM stock, named WHERE id=1 AND name='a'"),
                "10,0");
      EXPECT_EQ(rig_->changes(), changes + "U stock 2; U named 0; ");
    }
  }
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
