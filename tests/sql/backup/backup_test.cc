// Backups are whole databases of one state, whatever is written meanwhile, and dumps make the same
// rows anew.
#include "sql/backup/backup.h"

#include <gtest/gtest.h>
#include <sqlite3.h>

#include <cstring>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "sql/space_errors.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

using Sqlite = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;

Sqlite open_new() {
  sqlite3* db = nullptr;
  EXPECT_EQ(sqlite3_open(":memory:", &db), SQLITE_OK);
  return {db, sqlite3_close};
}

// Another program's view of a database file.
Sqlite open_copy(std::string bytes) {
  // What is in memory can have no write-ahead file.
  bytes.at(18) = bytes.at(19) = 1;
  Sqlite db = open_new();
  auto* copy = static_cast<unsigned char*>(sqlite3_malloc64(bytes.size()));
  std::memcpy(copy, bytes.data(), bytes.size());
  const auto size = static_cast<sqlite3_int64>(bytes.size());
  EXPECT_EQ(sqlite3_deserialize(db.get(), "main", copy, size, size, SQLITE_DESERIALIZE_FREEONCLOSE),
            SQLITE_OK);
  return db;
}

std::string ask(const Sqlite& db, const std::string& sql) {
  std::string text;
  char* error = nullptr;
  const auto add = [](void* out, int columns, char** values, char**) {
    for (int i = 0; i < columns; ++i)
      *static_cast<std::string*>(out) += std::string(values[i] ? values[i] : "NULL") + "|";
    return 0;
  };
  if (sqlite3_exec(db.get(), sql.c_str(), add, &text, &error) != SQLITE_OK)
    text += std::string("!") + (error ? error : "?");
  sqlite3_free(error);
  return text;
}

// Holds all pieces, and does something between them.
class Collector final : public ResultStream {
 public:
  std::function<void()> between;
  std::string bytes;
  void begin() override { bytes.clear(); }
  bool take(const CommandResult& part, bool, bool) override {
    add(part);
    if (between) between();
    return true;
  }
  void end() override {}
  void add(const CommandResult& part) {
    for (const StatementResult& each : part.statements)
      for (const Cell& cell : std::get<Rows>(each.outcome).cells)
        bytes += std::get<Bytes>(cell).value;
  }
};

class Backup : public testing::Test {
 protected:
  static std::string form(const std::string& name, const std::vector<std::string>& tables = {}) {
    std::vector<Param> names;
    for (const std::string& table : tables) names.push_back({"", std::string_view(table)});
    return command({Text(name, names)},
                   {.kind = wire::CommandKind::backup, .transaction = name != "vacuum"});
  }
  std::string take(const std::string& name, std::function<void()> between = {}) {
    Collector collector;
    collector.between = std::move(between);
    const auto rest = rig.reader->query(form(name), {.stream = &collector});
    EXPECT_TRUE(rest);
    collector.add(*rest);
    return collector.bytes;
  }
  void fill() {
    rig.run({"CREATE TABLE t(id INTEGER PRIMARY KEY, v BLOB)"});
    rig.run(
        {"INSERT INTO t WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x+1 FROM c WHERE "
         "x<3000) SELECT x, zeroblob(100) FROM c"});
  }
  Rig rig{{.part_bytes = 4096}};
};

TEST_F(Backup, is_of_one_state_while_writes_go_on) {
  fill();
  for (const char* name : {"wal", "delete", "vacuum"}) {
    int writes = 0;
    const std::string before = show(rig.reader
                                        ->query(command({"SELECT count(*), sum(length(v)) FROM t"},
                                                        {.kind = wire::CommandKind::query}))
                                        .value());
    const std::string bytes = take(name, [&] {
      rig.run({"UPDATE t SET v = zeroblob(101) WHERE id % 7 = 1",
               "DELETE FROM t WHERE id = " + std::to_string(++writes)});
    });
    EXPECT_GT(writes, 2) << name;
    const Sqlite copy = open_copy(bytes);
    EXPECT_EQ(ask(copy, "PRAGMA integrity_check"), "ok|") << name;
    const std::string found = ask(copy, "SELECT count(*), sum(length(v)) FROM t");
    EXPECT_NE(before.find(found.substr(0, found.find('|'))), std::string::npos) << name;
    EXPECT_EQ(ask(copy, "SELECT count(DISTINCT length(v)) FROM t WHERE id % 7 = 1"), "1|") << name;
    EXPECT_EQ(bytes.size() % 4096, 0U);
    EXPECT_EQ(bytes[18], std::string(name) == "wal" ? 2 : 1) << name;
  }
}

// SQLite does without them, and says nothing; but it has rolled the transaction back, so that what
// follows is of no one state (seeds 290000852 and 290002729).
TEST(ReadInTransaction, fails_where_the_statistics_cannot_be_read) {
  const auto backup = wire::CommandKind::backup;
  for (const auto& [text, kind] : {std::pair("wal", backup), std::pair("sql", backup),
                                   std::pair("SELECT * FROM t", wire::CommandKind::query)}) {
    Rig rig;
    rig.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES(1),(2)", "CREATE INDEX ix ON t(v)"});
    rig.run({"ANALYZE"});
    rig.disk.flip_bit("db.sqlite-wal", rig.disk.contents("db.sqlite-wal")->rfind("tix2 1"), 0);
    const auto result = rig.reader->query(command({text}, {.kind = kind, .transaction = true}));
    ASSERT_FALSE(result) << text;
    EXPECT_EQ(result.error().code, Errc::corrupt);
  }
}

TEST(ReadInTransaction, ends_with_a_statement_that_has_ended_the_transaction) {
  Rig rig({.limits = {.memory_bytes_max = 8u << 20}});
  rig.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES(40000000)"});
  EXPECT_EQ(rig.query({"SELECT nothing", "SELECT v FROM t",
                       "SELECT length(hex(zeroblob(v))) FROM t", "SELECT v FROM t"},
                      {.transaction = true}),
            "?!near \"nothing\": syntax error; v [] 40000000; ?!out of memory; "
            "?!not run: an earlier statement failed and ended the transaction");
}

TEST_F(Backup, vacuum_leaves_out_unused_pages_and_its_file) {
  fill();
  rig.run({"DELETE FROM t WHERE id > 10"});
  EXPECT_LT(take("vacuum").size() * 10, take("wal").size());
  EXPECT_EQ(rig.database->status().temp_bytes, 0U);
  EXPECT_EQ(rig.query({"DELETE FROM t"}).front(), '?');
}

TEST_F(Backup, a_vacuum_that_fails_leaves_no_file) {
  for (std::uint64_t pages = 1; pages <= 4096; pages *= 16) {
    Rig small{{.temp_bytes_max = pages * 4096}};
    small.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES(zeroblob(20000000))"});
    EXPECT_EQ(show(small.reader->query(form("vacuum")).value()),
              "?!" + read_lacks_temporary_space());
    EXPECT_EQ(small.database->status().temp_bytes, 0U) << pages;
  }
}

TEST_F(Backup, vacuum_says_why_there_is_none) {
  Rig small{{.temp_bytes_max = 64 << 10}};
  small.run({"CREATE TABLE t(v)", "INSERT INTO t VALUES(zeroblob(100000))"});
  const auto none = small.reader->query(form("vacuum"));
  ASSERT_TRUE(none);
  EXPECT_EQ(show(*none), "?!" + read_lacks_temporary_space());
}

TEST_F(Backup, dumps_make_the_same_rows_anew) {
  const std::vector<Text> setup = {
      "CREATE TABLE \"odd \"\"name\"(a, \"b c\", g AS (a) STORED)",
      "INSERT INTO \"odd \"\"name\" VALUES(1, 'it''s'), (-0.0, 9e999), (0.1, x'00ff'), "
      "(NULL, CAST(x'610062' AS TEXT)), (1e300/3, -9223372036854775808)",
      "CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, v)",
      "INSERT INTO counted VALUES(41, 'x')",
      "CREATE VIRTUAL TABLE f USING fts5(body)",
      "INSERT INTO f(rowid, body) VALUES(7, 'some words')",
      "CREATE INDEX i ON counted(v)",
      "CREATE TRIGGER made AFTER INSERT ON counted BEGIN INSERT INTO f VALUES(new.v); END",
      "CREATE VIEW w AS SELECT v FROM counted"};
  rig.run(setup, {.key = "a key"});
  const std::string text = take("sql");
  EXPECT_TRUE(text.starts_with("PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n")) << text;
  EXPECT_TRUE(text.ends_with("COMMIT;\n"));
  EXPECT_EQ(text.find("sqlite_lockstep"), std::string::npos);
  const Sqlite made = open_new();
  EXPECT_EQ(ask(made, text), "");
  const Sqlite copy = open_copy(take("wal"));
  for (const char* sql :
       {"SELECT quote(a), typeof(a), hex(\"b c\"), typeof(\"b c\"), g, 1/a FROM \"odd \"\"name\"",
        "SELECT * FROM counted", "SELECT * FROM sqlite_sequence",
        "SELECT rowid, body FROM f WHERE f MATCH 'words'", "SELECT * FROM w",
        "SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite_%' ORDER BY name"}) {
    EXPECT_EQ(ask(made, sql), ask(copy, sql)) << sql;
    EXPECT_EQ(ask(made, sql).find('!'), std::string::npos) << ask(made, sql);
  }
}

TEST_F(Backup, a_dump_of_some_tables_has_what_is_theirs) {
  rig.run({"CREATE TABLE a(x)", "CREATE INDEX ai ON a(x)", "CREATE TABLE b(x)",
           "CREATE INDEX bi ON b(x)", "INSERT INTO a VALUES(1)"});
  const auto some = rig.reader->query(form("sql", {"A"}));
  ASSERT_TRUE(some);
  Collector collector;
  collector.add(*some);
  EXPECT_EQ(collector.bytes,
            "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE a(x);\n"
            "INSERT INTO \"a\" VALUES(1);\nCREATE INDEX ai ON a(x);\nCOMMIT;\n");
  const auto none = rig.reader->query(form("sql", {"a", "nowhere"}));
  ASSERT_TRUE(none);
  EXPECT_EQ(show(*none), "?!no such table: nowhere");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
