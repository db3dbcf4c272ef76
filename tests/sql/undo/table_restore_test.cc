// Table restores, against what plain SQLite holds if the mistake never happens. The scripts run
// through the real loader.
#include "restore/rows/table_restore.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

#include "base/rng.h"
#include "tests/sql/support/plain_sqlite.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

class TableRestoreTest : public testing::Test {
 protected:
  void SetUp() override {
    folder = (std::filesystem::temp_directory_path() / "lockstep-undo.XXXXXX").string();
    ASSERT_NE(::mkdtemp(folder.data()), nullptr);
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  [[nodiscard]] std::string path(const std::string& name) const { return folder + '/' + name; }
  void make(const std::string& name, const std::string& sql) const {
    std::filesystem::remove(path(name));
    ASSERT_EQ(PlainSqlite(path(name))
                  .exec(fmt::format("PRAGMA synchronous=0; PRAGMA foreign_keys={};{}",
                                    foreign_keys ? 1 : 0, sql)),
              "")
        << sql;
  }
  std::string load(const char* form, const std::string& content) {
    return rig.run({Text(form, {{"", wire::BlobBytes{content}}})},
                   {.kind = wire::CommandKind::load, .foreign_keys = foreign_keys});
  }
  void load_file(const std::string& name) {
    std::ifstream file(path(name), std::ios::binary);
    ASSERT_EQ(load("file", {std::istreambuf_iterator<char>(file), {}}), "");
  }
  // Returns the error of the plan or of its script, or "". `racing` runs between the two.
  std::string restore(const std::string& before, const std::string& since,
                      std::vector<std::string> names,
                      restore::ChangedRows changed = restore::ChangedRows::refuse,
                      const std::string& racing = "") {
    make("earlier", before);
    make("before-mistake", before + on_purpose);
    make("current", before + on_purpose + since);
    std::filesystem::copy_file(path("current"), path("result"),
                               std::filesystem::copy_options::overwrite_existing);
    load_file("current");
    std::string script;
    auto planned = restore::plan_table_restore(
        {.earlier = path("earlier"),
         .current = path("current"),
         .result = path("result"),
         .names = std::move(names),
         .changed_rows = changed,
         .foreign_keys = foreign_keys,
         .before_mistake = [this](const auto&) { return path("before-mistake"); }},
        [&script](std::string_view piece) {
          script += piece;
          return Status();
        });
    if (!planned) return planned.error().text;
    plan = std::move(*planned);
    if (!racing.empty()) rig.run({racing});
    const std::string result = load("script", script);
    return result.starts_with('(') || result == "{}" ? "" : result;
  }
  // The rows, without the names and types of the columns.
  std::string rows(const std::string& query) {
    const std::string shown = rig.query({query});
    return shown.contains(']') ? shown.substr(shown.find(']') + 1) : shown;
  }
  [[nodiscard]] bool notes(std::string_view text) const {
    return std::ranges::any_of(plan.notes, [text](auto& note) { return note.contains(text); });
  }

  Rig rig;
  std::string folder;
  bool foreign_keys = true;
  std::string on_purpose;  // Runs between the restored point and the mistake.
  restore::TablePlan plan;
};

constexpr char kShopSchema[] = R"(
CREATE TABLE orders(id INTEGER PRIMARY KEY AUTOINCREMENT, code UNIQUE, v, twice AS (id*2) STORED);
CREATE INDEX by_value ON orders(v);
CREATE TABLE "it""ems"(o REFERENCES orders ON DELETE CASCADE, n TEXT COLLATE NOCASE, v,
  PRIMARY KEY(o, n)) WITHOUT ROWID;
CREATE TABLE parts(o, n, v, id, FOREIGN KEY(o, n) REFERENCES "it""ems" ON DELETE CASCADE);
CREATE TABLE notes(id INT PRIMARY KEY, code REFERENCES orders(code) ON DELETE SET NULL, v);
CREATE TABLE tasks(id INTEGER PRIMARY KEY, o DEFAULT 1 REFERENCES orders ON DELETE SET DEFAULT);
CREATE TABLE replies(id INTEGER PRIMARY KEY, o REFERENCES orders ON DELETE CASCADE,
  up REFERENCES replies ON DELETE CASCADE);
CREATE TABLE audit(id);
CREATE TRIGGER on_order AFTER INSERT ON orders BEGIN INSERT INTO audit VALUES(new.code); END;
CREATE TRIGGER on_part AFTER INSERT ON parts BEGIN INSERT INTO audit VALUES(new.id); END;
INSERT INTO orders(id, code) VALUES(1, 'default');
)";

constexpr const char* kShopQueries[] = {"SELECT id, code, quote(v), twice FROM orders ORDER BY id",
                                        R"(SELECT o, n, quote(v) FROM "it""ems" ORDER BY o, n)",
                                        "SELECT id, o, n, quote(v) FROM parts ORDER BY id",
                                        "SELECT id, code, quote(v) FROM notes ORDER BY id",
                                        "SELECT * FROM tasks ORDER BY id",
                                        "SELECT * FROM replies ORDER BY id",
                                        "SELECT * FROM audit ORDER BY id",
                                        "SELECT * FROM sqlite_sequence",
                                        "SELECT name, sql FROM sqlite_schema ORDER BY name"};

std::string any_value(Rng& rng) {
  constexpr const char* kValues[] = {"NULL",
                                     "0",
                                     "0.0",
                                     "0.1+0.2",
                                     "1e308*10",
                                     "5e-324",
                                     "x''",
                                     "x'00ff'",
                                     "''",
                                     "'a''b;'",
                                     "'A''B;'",
                                     "char(13,10,0,65)",
                                     "-9223372036854775807-1"};
  return kValues[rng.below(std::size(kValues))];
}

// Random writes that concern only the orders from `first` to `first` + 7. Each row has its own ID.
std::string any_writes(Rng& rng, int first, int& next_id) {
  std::string sql;
  for (int i = 0; i < 60; ++i) {
    const auto order = first + static_cast<int>(rng.below(8));
    constexpr const char* kWrites[] = {
        "INSERT OR IGNORE INTO orders(id, code, v) VALUES({0}, 'c{0}', {2});",
        R"(INSERT INTO "it""ems" SELECT id, 'n{1}', {2} FROM orders WHERE id = {0};)",
        R"(INSERT INTO parts SELECT o, upper(n), {2}, {1} FROM "it""ems" WHERE o = {0} LIMIT 1;)",
        "INSERT INTO notes SELECT {1}, code, {2} FROM orders WHERE id = {0};",
        "INSERT INTO tasks SELECT {1}, id FROM orders WHERE id = {0};",
        "INSERT INTO replies SELECT {1}, id, NULL FROM orders WHERE id = {0};",
        ("INSERT INTO replies SELECT {1}, NULL, id FROM replies WHERE o = {0} OR up IN (SELECT id "
         "FROM replies WHERE o = {0}) ORDER BY id DESC LIMIT 1;")};
    sql += fmt::format(fmt::runtime(kWrites[rng.below(std::size(kWrites))]), order, ++next_id,
                       any_value(rng));
  }
  return sql;
}

TEST_F(TableRestoreTest, gives_the_database_that_never_saw_the_mistake) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    foreign_keys = !rng.chance(1, 4);
    int next_id = 0;
    std::string before = kShopSchema + any_writes(rng, 10, next_id);
    before += any_writes(rng, 20, next_id);
    // On purpose, and to rows that the mistake spares.
    const std::string later =
        any_writes(rng, 30, next_id) +
        "DELETE FROM parts WHERE o BETWEEN 20 AND 24;"
        "UPDATE notes SET code = NULL WHERE code = 'c25'; UPDATE notes SET v = 7;";
    on_purpose =
        "DELETE FROM parts WHERE id % 3 = 0; UPDATE notes SET code = NULL WHERE id % 4 = 0;"
        "DELETE FROM replies WHERE id % 5 = 0;";
    const std::string spared = "id NOT BETWEEN 10 AND 19";
    std::string mistake =
        fmt::format("DELETE FROM orders WHERE NOT {} AND id % {} = 0;", spared, rng.below(3) + 1);
    const bool updates = rng.chance(1, 2);
    if (updates) mistake += fmt::format("UPDATE orders SET v = {} WHERE id < 30;", any_value(rng));
    ASSERT_EQ(restore(before, mistake + later, {"ORDERS"},
                      updates ? restore::ChangedRows::revert : restore::ChangedRows::refuse),
              "");
    std::vector<std::string> restored;
    for (const char* query : kShopQueries) restored.push_back(rows(query));
    make("expected", before + on_purpose + later);
    load_file("expected");
    for (std::size_t i = 0; i < restored.size(); ++i)
      ASSERT_EQ(restored[i], rows(kShopQueries[i])) << kShopQueries[i];
  }
}

TEST_F(TableRestoreTest, a_dropped_table_returns_with_all_that_belonged_to_it) {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Rng rng(seed);
    foreign_keys = seed % 3 != 0;
    int next_id = 0;
    const std::string before =
        kShopSchema + any_writes(rng, 10, next_id) +
        "DROP TABLE tasks; CREATE TABLE tasks(id); CREATE VIEW v AS SELECT 1;"
        "INSERT INTO orders(id) VALUES(99); DELETE FROM orders WHERE id = 99;";
    ASSERT_EQ(restore(before, "DROP TABLE orders; DROP VIEW v;", {"orders", "v"}), "");
    std::vector<std::string> restored;
    for (const char* query : kShopQueries) restored.push_back(rows(query));
    load_file("earlier");
    for (std::size_t i = 0; i < restored.size(); ++i)
      ASSERT_EQ(restored[i], rows(kShopQueries[i])) << seed << kShopQueries[i];
  }
}

constexpr char kTwoRows[] =
    "CREATE TABLE t(id INTEGER PRIMARY KEY, v UNIQUE ON CONFLICT REPLACE); INSERT INTO t "
    "VALUES(1,'a'),(2,'b');";

TEST_F(TableRestoreTest, leaves_out_a_cascaded_row_whose_key_is_taken_only_when_told_to) {
  const std::string before = std::string(kTwoRows) +
                             "CREATE TABLE c(id INTEGER PRIMARY KEY, t REFERENCES t ON DELETE "
                             "CASCADE); INSERT INTO c VALUES(1,1),(2,2);";
  const std::string since =
      "DELETE FROM t; INSERT INTO t VALUES(3,'c'); INSERT INTO c(t) VALUES(3);";
  EXPECT_TRUE(restore(before, since, {"t"}).contains("cannot get back 1 row"));
  EXPECT_EQ(restore(before, since, {"t"}, restore::ChangedRows::keep), "");
  EXPECT_TRUE(notes("cannot get back 1 row"));
  EXPECT_EQ(rows("SELECT * FROM c ORDER BY id"), " 1,3 / 2,2");
}

TEST_F(TableRestoreTest, a_dropped_column_returns_after_it_is_added_again) {
  const std::string before =
      "CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); INSERT INTO t VALUES(1,2,3);";
  const std::string since = "ALTER TABLE t DROP a;";
  EXPECT_TRUE(restore(before, since, {"t"}).contains("add that again"));
  EXPECT_EQ(restore(before, since + "ALTER TABLE t ADD a;", {"t"}, restore::ChangedRows::revert),
            "");
  EXPECT_EQ(rows("SELECT id, a, b FROM t"), " 1,2,3");
}

TEST_F(TableRestoreTest, overwrites_a_changed_row_only_when_told_to) {
  const std::string since = "DELETE FROM t; INSERT INTO t(v) VALUES('new');";
  EXPECT_TRUE(restore(kTwoRows, since, {"t"}).contains("1 row with other values"));
  EXPECT_EQ(restore(kTwoRows, since, {"t"}, restore::ChangedRows::keep), "");
  EXPECT_EQ(rows("SELECT * FROM t ORDER BY id"), " 1,'new' / 2,'b'");
  EXPECT_EQ(
      restore(
          kTwoRows,
          "DELETE FROM t; ALTER TABLE t ADD w DEFAULT 0; INSERT INTO t VALUES(1,'b',5),(3,'c',6);",
          {"t"}, restore::ChangedRows::revert),
      "");
  EXPECT_EQ(rows("SELECT * FROM t ORDER BY id"), " 1,'a',5 / 2,'b',0 / 3,'c',6");
}

TEST_F(TableRestoreTest, never_replaces_a_newer_row) {
  EXPECT_TRUE(restore(kTwoRows, "INSERT INTO t VALUES(3,'a');", {"t"})
                  .contains("UNIQUE constraint failed: t.v"));
  EXPECT_TRUE(restore(kTwoRows, "DELETE FROM t;", {"t"}, restore::ChangedRows::keep,
                      "INSERT INTO t VALUES(3,'b')")
                  .contains("UNIQUE"));
  EXPECT_EQ(rows("SELECT * FROM t"), " 3,'b'");
  for (const char* racing : {"UPDATE t SET v='B!' WHERE id=2",
                             "CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT 1; END"}) {
    EXPECT_TRUE(
        restore(kTwoRows, "UPDATE t SET v=v||'!';", {"t"}, restore::ChangedRows::revert, racing)
            .contains(restore::kChangedSincePreview));
    EXPECT_EQ(rows("SELECT v FROM t WHERE id=1"), " 'a!'");
  }
}

TEST_F(TableRestoreTest, a_row_stays_deleted_if_its_other_parent_does) {
  const std::string before = std::string(kTwoRows) + R"(
      CREATE TABLE u(id INTEGER PRIMARY KEY); INSERT INTO u VALUES(1),(2),(3);
      CREATE TABLE c(t REFERENCES t ON DELETE CASCADE, u REFERENCES u ON DELETE CASCADE,
                     w REFERENCES u ON DELETE SET NULL);
      INSERT INTO c VALUES(1,1,NULL),(2,2,1);)";
  const std::string since = "DELETE FROM t; DELETE FROM u WHERE id=1;";
  EXPECT_EQ(restore(before, since, {"t"}), "");
  EXPECT_EQ(rows("SELECT * FROM c"), " 2,2,null");
  EXPECT_TRUE(notes("does not get back 1 row"));
  EXPECT_TRUE(restore(before, since, {"t"}, restore::ChangedRows::keep, "DELETE FROM u WHERE id=2")
                  .contains(restore::kChangedSincePreview));
  EXPECT_TRUE(restore(before, "DROP TABLE t;", {"c"}).contains("Choose that table too"));
}

TEST_F(TableRestoreTest, orphans_show_that_a_missing_row_did_not_cascade) {
  foreign_keys = false;
  const std::string before =
      std::string(kTwoRows) +
      "CREATE TABLE c(t REFERENCES t ON DELETE CASCADE); INSERT INTO c VALUES(1),(2);";
  EXPECT_EQ(restore(before, "DELETE FROM c WHERE t=1; DROP TABLE t;", {"t"}), "");
  EXPECT_EQ(rows("SELECT * FROM c"), " 2");
}

TEST_F(TableRestoreTest, keeps_rowids_and_never_lowers_a_counter) {
  EXPECT_EQ(
      restore("CREATE TABLE k(rowid TEXT PRIMARY KEY); INSERT INTO k(oid, rowid) "
              "VALUES(5,'a'),(9,NULL),(11,NULL);"
              "CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO s VALUES(3);",
              "DELETE FROM k WHERE oid<10; INSERT INTO k(oid, rowid) VALUES(5,'b'); INSERT INTO s "
              "VALUES(8); DELETE FROM s;",
              {"k", "s"}),
      "");
  EXPECT_EQ(rows("SELECT oid, * FROM k ORDER BY oid"), " 5,'b' / 9,null / 11,null / 12,'a'");
  EXPECT_EQ(rows("SELECT id, seq FROM s, sqlite_sequence"), " 3,8");
}

TEST_F(TableRestoreTest, a_dropped_table_gets_the_counter_that_it_had_last) {
  on_purpose = "INSERT INTO s VALUES(8);";
  EXPECT_EQ(
      restore("CREATE TABLE s(id INTEGER PRIMARY KEY AUTOINCREMENT);", "DROP TABLE s;", {"s"}), "");
  EXPECT_EQ(rows("SELECT seq FROM sqlite_sequence"), " 8");
}

TEST_F(TableRestoreTest, restores_virtual_tables_or_says_why_not) {
  const std::string before = std::string(kTwoRows) + R"(
      CREATE VIRTUAL TABLE f USING fts5(v); INSERT INTO f(rowid, v) VALUES(7,'green tea');
      INSERT INTO f(f, rank) VALUES('rank', 'bm25(2.0)');
      CREATE VIRTUAL TABLE g USING fts4(v); INSERT INTO g VALUES('jam'),('cake');
      CREATE VIRTUAL TABLE r USING rtree(id, a, b); INSERT INTO r VALUES(4, 0.1, 0.7),(5, 1, 2);
      CREATE VIRTUAL TABLE x USING fts5(v, content='t'); INSERT INTO x(x) VALUES('rebuild');
      CREATE VIRTUAL TABLE e USING fts5(v, content='');)";
  EXPECT_EQ(restore(before,
                    "DROP TABLE f; DELETE FROM g WHERE v='jam'; UPDATE r SET b=9 WHERE id=4; "
                    "DELETE FROM t; INSERT INTO x(x) VALUES('rebuild');",
                    {"f", "g", "r", "t"}, restore::ChangedRows::revert),
            "");
  EXPECT_EQ(rows("SELECT rowid, (SELECT v FROM f_config WHERE k='rank') FROM f('tea')"),
            " 7,'bm25(2.0)'");
  EXPECT_EQ(rows("SELECT rowid FROM g WHERE g MATCH 'jam'"), " 1");
  EXPECT_EQ(rows("SELECT id FROM r WHERE b < 0.8"), " 4");
  EXPECT_EQ(rows("SELECT rowid FROM x('b')"), " 2");
  EXPECT_TRUE(restore(before, "DROP TABLE e;", {"e"}).contains("contentless"));
  EXPECT_TRUE(restore(before, "", {"f_data"}).contains("no such table or view"));
  EXPECT_TRUE(
      restore(before, "ALTER TABLE t RENAME v TO w;", {"t"}).contains("no longer has the column"));
}

TEST_F(TableRestoreTest, a_comparison_counts_rows_and_names_schema_objects) {
  std::string wide = "CREATE TABLE w(c0";
  for (int i = 1; i < 1999; ++i) wide += fmt::format(",c{}", i);
  const std::string before =
      kTwoRows + wide +
      "); INSERT INTO w(c0) VALUES(1); CREATE TABLE gone(v); INSERT INTO gone VALUES(1);";
  const std::string since =
      "UPDATE t SET v='A' WHERE id=1; DELETE FROM t WHERE id=2; INSERT INTO t VALUES(3,3),(4,4);"
      "UPDATE w SET c0=1.0; DROP TABLE gone; CREATE INDEX i ON t(v);";
  EXPECT_EQ(restore(before, since, {"w"}, restore::ChangedRows::revert), "");
  EXPECT_EQ(rows("SELECT typeof(c0) FROM w"), " 'integer'");
  const restore::Difference difference =
      restore::compare_files(path("earlier"), path("current"), {}).value();
  std::string shown;
  for (const restore::SchemaDifference& each : difference.schema)
    shown += fmt::format("{} {} {}; ", each.type, each.name, static_cast<int>(each.kind));
  for (const restore::TableDifference& each : difference.tables)
    shown += fmt::format("{} +{} -{} ~{}{}; ", each.name, each.added, each.removed, each.changed,
                         each.problem);
  EXPECT_EQ(shown, "table gone 1; index i 0; gone +0 -1 ~0; t +2 -1 ~1; w +0 -0 ~1; ");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
