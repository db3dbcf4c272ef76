// The options of clients/c/options.txt, static buffers, rollback hooks and backups. These cases are
// a part of lockstep-library-guest. Most run on a file too, which checks their expectations.
#include <gtest/gtest.h>
#include <sqlite3.h>

#include <array>
#include <string>

namespace options_cases {

class Handle {
 public:
  explicit Handle(const std::string& path, int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE) {
    EXPECT_EQ(sqlite3_open_v2(path.c_str(), &db_, flags, nullptr), SQLITE_OK);
  }
  ~Handle() { EXPECT_EQ(sqlite3_close(db_), SQLITE_OK); }
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  operator sqlite3*() const { return db_; }

  // Returns all values, each followed by a space, and then the error if there is one.
  [[nodiscard]] std::string run(const std::string& sql) const {
    std::string output;
    const auto append = [](void* text, int count, char** values, char**) {
      for (int i = 0; i < count; ++i)
        static_cast<std::string*>(text)->append(values[i] != nullptr ? values[i] : "NULL") += ' ';
      return 0;
    };
    if (sqlite3_exec(db_, sql.c_str(), append, &output, nullptr) != SQLITE_OK)
      output += sqlite3_errmsg(db_);
    return output;
  }
  [[nodiscard]] testing::AssertionResult fails(const std::string& sql, const char* words) const {
    const std::string output = run(sql);
    if (sqlite3_errcode(db_) != SQLITE_OK && output.contains(words))
      return testing::AssertionSuccess();
    return testing::AssertionFailure() << sql << " gave: " << output;
  }
  void set(int option, int value) const {
    int result = -1;
    EXPECT_EQ(sqlite3_db_config(db_, option, value, &result), SQLITE_OK);
    EXPECT_EQ(result, value);
  }

 private:
  sqlite3* db_ = nullptr;
};

struct OnBoth : testing::TestWithParam<std::string> {
  void SetUp() override {
    ASSERT_EQ(db.run("DROP VIEW IF EXISTS ov; DROP TABLE IF EXISTS o;"
                     "CREATE TABLE o(a UNIQUE); INSERT INTO o VALUES (1), (2)"),
              "");
  }
  void TearDown() override { EXPECT_EQ(Handle(GetParam()).run("DROP VIEW IF EXISTS ov"), ""); }

  const Handle db{GetParam()};
};
INSTANTIATE_TEST_SUITE_P(Options, OnBoth, testing::Values("local.db", "main.db"));

TEST_P(OnBoth, a_static_buffer_is_read_at_each_execution) {
  std::array<char, 2> text{};
  std::array<char, 3> terminated{"--"};
  sqlite3_stmt* insert = nullptr;
  sqlite3_prepare_v2(db, "INSERT INTO o VALUES (?1 || typeof(?1) || ?2 || hex(?3) || typeof(?3))",
                     -1, &insert, nullptr);
  sqlite3_bind_text(insert, 1, text.data(), 2, SQLITE_STATIC);
  sqlite3_bind_text(insert, 2, terminated.data(), -1, SQLITE_STATIC);
  sqlite3_bind_blob(insert, 3, text.data(), 1, SQLITE_STATIC);
  for (const char letter : {'A', 'B'}) {
    terminated[0] = text[0] = text[1] = letter;
    EXPECT_EQ(sqlite3_step(insert), SQLITE_DONE);
    sqlite3_reset(insert);
  }
  sqlite3_finalize(insert);
  EXPECT_EQ(db.run("SELECT a FROM o WHERE a > 2"), "AAtextA-41blob BBtextB-42blob ");
}

TEST_P(OnBoth, the_rollback_hook_is_called_once_for_each_transaction_that_is_undone) {
  int calls = 0;
  {
    const Handle own(GetParam());
    sqlite3_rollback_hook(own, [](void* count) { ++*static_cast<int*>(count); }, &calls);
    for (const auto& [sql, expected] : std::to_array<std::pair<const char*, int>>({
             {"BEGIN; INSERT INTO o VALUES (3); COMMIT", 0},
             {"BEGIN; ROLLBACK", 1},
             {"ROLLBACK", 0},
             {"SAVEPOINT s; DELETE FROM o; ROLLBACK TO s; RELEASE s", 0},
             {"BEGIN; INSERT INTO o VALUES (1)", 0},
             {"INSERT OR ROLLBACK INTO o VALUES (1)", 1},
             {"INSERT INTO o VALUES (4), (1)", 1},
             {"INSERT OR FAIL INTO o VALUES (4), (1)", 0},
             {"INSERT INTO o VALUES (json('{'))", 1},
             {"INSERT INTO missing VALUES (1)", 0},
             {"SELECT json('{')", 0},
             {"BEGIN; DELETE FROM o", 0},
         })) {
      calls = 0;
      const std::string output = own.run(sql);
      EXPECT_EQ(calls, expected) << sql << ": " << output;
    }
  }
  EXPECT_EQ(calls, 1);
  EXPECT_EQ(db.run("SELECT sum(a) FROM o"), "10 ");
}

TEST_P(OnBoth, options_with_a_pragma_reach_the_statements) {
  db.set(SQLITE_DBCONFIG_REVERSE_SCANORDER, 1);
  EXPECT_EQ(db.run("SELECT a FROM o"), "2 1 ");
  db.set(SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1);
  db.set(SQLITE_DBCONFIG_TRUSTED_SCHEMA, 0);
  EXPECT_EQ(db.run("PRAGMA legacy_alter_table; PRAGMA trusted_schema"), "1 0 ");
}

// The first connection of a process sends the options at once, and later ones with a statement.
TEST_P(OnBoth, double_quoted_strings_can_be_turned_off_at_any_time) {
  constexpr char kDelete[] = R"(DELETE FROM o WHERE "b" <> 'paid')";
  constexpr char kIndex[] = R"(CREATE INDEX oi ON o("b"))";
  for (const char* const start : {"", "", "BEGIN", "BEGIN IMMEDIATE", "SAVEPOINT s"}) {
    SCOPED_TRACE(start);
    const Handle own(GetParam());
    own.set(SQLITE_DBCONFIG_DQS_DML, 0);
    ASSERT_EQ(own.run(start), "");
    sqlite3_stmt* statement = nullptr;
    EXPECT_EQ(sqlite3_prepare_v2(own, kDelete, -1, &statement, nullptr), SQLITE_ERROR);
    EXPECT_TRUE(own.fails(kDelete, "no such column"));
    EXPECT_EQ(own.run(std::string(kIndex) + "; DROP INDEX oi"), "");
    own.set(SQLITE_DBCONFIG_DQS_DML, 1);
    ASSERT_EQ(sqlite3_prepare_v2(own, kDelete, -1, &statement, nullptr), SQLITE_OK);
    own.set(SQLITE_DBCONFIG_DQS_DML, 0);
    own.set(SQLITE_DBCONFIG_DQS_DDL, 0);
    EXPECT_EQ(sqlite3_step(statement), SQLITE_ERROR);
    sqlite3_finalize(statement);
    EXPECT_EQ(own.run(sqlite3_get_autocommit(own) == 0 ? "ROLLBACK" : ""), "");
    EXPECT_TRUE(own.fails(kIndex, "no such column"));
    EXPECT_TRUE(own.fails(kDelete, "no such column"));
  }
  EXPECT_EQ(db.run(R"(SELECT "b", "a" FROM o)"), "b 1 b 2 ");
}

TEST_P(OnBoth, lower_limits_refuse_a_statement_before_it_runs) {
  struct Case {
    int category;
    int value;
    const char* sql;
    const char* words;
  };
  for (const Case& each : std::to_array<Case>({
           {SQLITE_LIMIT_SQL_LENGTH, 25, "DELETE FROM o WHERE a + a + a > 9", "too "},
           {SQLITE_LIMIT_VARIABLE_NUMBER, 1, "DELETE FROM o WHERE a IN (?, ?)", "too many SQL"},
           {SQLITE_LIMIT_EXPR_DEPTH, 3, "DELETE FROM o WHERE a + a + a + a > 9", "tree is too"},
           {SQLITE_LIMIT_FUNCTION_ARG, 2, "DELETE FROM o WHERE max(a, 1, 1) > 9", "arguments"},
           {SQLITE_LIMIT_COMPOUND_SELECT, 2, "SELECT a FROM o UNION SELECT 1 UNION SELECT 2",
            "compound"},
           {SQLITE_LIMIT_ATTACHED, 0, "ATTACH ':memory:' AS m", "too many attached"},
#ifdef SQLITE_LIMIT_PARSER_DEPTH
           {SQLITE_LIMIT_PARSER_DEPTH, 50,
            "SELECT ((((((((((((((((((((((((((((((((((((((((((((((((((((((((((((a"
            ")))))))))))))))))))))))))))))))))))))))))))))))))))))))))))) FROM o",
            "Recursion limit"},
#endif
       })) {
    const Handle own(GetParam());
    ASSERT_EQ(own.run("SELECT a FROM o"), "1 2 ");
    const int before = sqlite3_limit(own, each.category, each.value);
    EXPECT_TRUE(own.fails(each.sql, each.words));
    EXPECT_EQ(own.run("SELECT a FROM o"), "1 2 ");
    sqlite3_limit(own, each.category, before);
    const std::string output = own.run(each.sql);
    EXPECT_EQ(sqlite3_errcode(own), SQLITE_OK) << output;
  }
}

#ifdef SQLITE_DBCONFIG_ENABLE_COMMENTS
TEST_P(OnBoth, comments_and_writes_to_attached_databases_can_be_turned_off) {
  db.set(SQLITE_DBCONFIG_ENABLE_COMMENTS, 0);
  for (const char* const sql : {"DELETE FROM o -- WHERE 0", "/**/DELETE FROM o", "-- nothing"})
    EXPECT_TRUE(db.fails(sql, "unrecognized token"));
  EXPECT_EQ(db.run("SELECT count(*) - -1, '--', '/*' FROM o"), "3 -- /* ");
  db.set(SQLITE_DBCONFIG_ENABLE_ATTACH_WRITE, 0);
  EXPECT_TRUE(db.fails("ATTACH ':memory:' AS m; CREATE TABLE m.t(a)", "read"));
}
#endif

TEST_P(OnBoth, a_flag_of_prepare_hides_virtual_tables) {
  ASSERT_EQ(db.run("CREATE VIEW ov AS SELECT key FROM json_each('[1]')"), "");
  for (const auto& [sql, expected] : std::to_array<std::pair<const char*, int>>({
           {"; SELECT a, ? FROM o", SQLITE_OK},
           {"DELETE FROM o", SQLITE_OK},
           {"PRAGMA user_version", SQLITE_OK},
           {"SELECT * FROM json_each(?)", SQLITE_ERROR},
           {"DELETE FROM o WHERE a IN ov", SQLITE_ERROR},
       })) {
    sqlite3_stmt* statement = nullptr;
    EXPECT_EQ(sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_NO_VTAB, &statement, nullptr),
              expected)
        << sql << ": " << sqlite3_errmsg(db);
    EXPECT_EQ(statement != nullptr, expected == SQLITE_OK);
    sqlite3_finalize(statement);
  }
  EXPECT_EQ(db.run("SELECT count(*) FROM o"), "2 ");
}

TEST_P(OnBoth, a_statement_that_is_switched_to_explain_does_not_run) {
  for (const char* const sql :
       {"; DELETE FROM o WHERE a = ?", "EXPLAIN DELETE FROM o WHERE a = ?"}) {
    sqlite3_stmt* statement = nullptr;
    ASSERT_EQ(sqlite3_prepare_v2(db, sql, -1, &statement, nullptr), SQLITE_OK);
    sqlite3_bind_int(statement, 1, sql[0] == ';' ? 1 : 2);
    for (const auto& [mode, columns] : {std::pair{2, 4}, {1, 8}, {0, 0}}) {
      EXPECT_EQ(sqlite3_stmt_explain(statement, mode), SQLITE_OK);
      EXPECT_EQ(sqlite3_column_count(statement), columns);
      EXPECT_EQ(sqlite3_step(statement), mode == 0 ? SQLITE_DONE : SQLITE_ROW);
      EXPECT_EQ(sqlite3_stmt_explain(statement, (mode + 1) % 3), SQLITE_BUSY);
      sqlite3_reset(statement);
    }
    EXPECT_EQ(sqlite3_changes(db), 1);
    sqlite3_finalize(statement);
  }
}

TEST_P(OnBoth, flags_of_open_apply) {
  constexpr int kWrite = SQLITE_OPEN_READWRITE;
  EXPECT_TRUE(Handle(GetParam(), SQLITE_OPEN_READONLY).fails("DELETE FROM o", "readonly"));
  EXPECT_TRUE(Handle(GetParam(), kWrite | SQLITE_OPEN_MEMORY).fails("DELETE FROM o", "no such"));
  EXPECT_EQ(sqlite3_db_mutex(Handle(GetParam(), kWrite | SQLITE_OPEN_NOMUTEX)), nullptr);
  EXPECT_EQ(sqlite3_exec(Handle(GetParam(), kWrite | SQLITE_OPEN_EXRESCODE),
                         "INSERT INTO o VALUES (1)", nullptr, nullptr, nullptr),
            SQLITE_CONSTRAINT_UNIQUE);
  EXPECT_EQ(Handle(GetParam(), kWrite | SQLITE_OPEN_DELETEONCLOSE).run("SELECT 1"), "1 ");
  EXPECT_EQ(Handle(GetParam(), kWrite).run("SELECT count(*) FROM o"), "2 ");
}

TEST_P(OnBoth, a_backup_copies_the_database_in_steps) {
  const Handle copy(":memory:");
  ASSERT_EQ(copy.run("CREATE TABLE replaced(a)"), "");
  sqlite3_backup* const backup = sqlite3_backup_init(copy, "main", db, "main");
  ASSERT_NE(backup, nullptr) << sqlite3_errmsg(copy);
  EXPECT_EQ(sqlite3_backup_step(backup, 1), SQLITE_OK);
  EXPECT_EQ(sqlite3_backup_remaining(backup), sqlite3_backup_pagecount(backup) - 1);
  EXPECT_EQ(sqlite3_backup_step(backup, -1), SQLITE_DONE);
  EXPECT_EQ(sqlite3_backup_finish(backup), SQLITE_OK);
  EXPECT_EQ(copy.run("SELECT a FROM o; PRAGMA integrity_check"), "1 2 ok ");
  EXPECT_TRUE(copy.fails("SELECT * FROM replaced", "no such table"));
}

TEST(Options, a_backup_of_anything_but_the_committed_main_database_is_refused) {
  const Handle db("main.db");
  const Handle copy(":memory:");
  EXPECT_EQ(sqlite3_backup_init(copy, "main", db, "temp"), nullptr);
  EXPECT_EQ(sqlite3_backup_init(copy, "missing", db, "main"), nullptr);
  EXPECT_STREQ(sqlite3_errmsg(copy), "unknown database missing");
  ASSERT_EQ(db.run("BEGIN; CREATE TABLE uncommitted(a)"), "");
  EXPECT_EQ(sqlite3_backup_init(copy, "main", db, "main"), nullptr);
  EXPECT_TRUE(std::string(sqlite3_errmsg(copy)).contains("open transaction"));
}

TEST(Options, what_needs_a_looser_option_than_the_servers_fails) {
  const Handle db("main.db");
  EXPECT_EQ(sqlite3_db_config(db, SQLITE_DBCONFIG_MAINDBNAME, "other"), SQLITE_ERROR);
  db.set(SQLITE_DBCONFIG_DEFENSIVE, 0);
  for (const int option : {SQLITE_DBCONFIG_WRITABLE_SCHEMA, SQLITE_DBCONFIG_ENABLE_FTS3_TOKENIZER,
                           SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION})
    db.set(option, 1);
  for (const char* const sql :
       {"UPDATE sqlite_master SET sql = sql", "SELECT fts3_tokenizer('a', x'0000000000000000')",
        "SELECT load_extension('none')", "ATTACH 'local.db' AS file"})
    EXPECT_TRUE(db.fails(sql, ""));
}

TEST(Options, a_limit_that_the_server_cannot_apply_warns_once) {
  for (const int category :
       {SQLITE_LIMIT_LENGTH, SQLITE_LIMIT_COLUMN, SQLITE_LIMIT_VDBE_OP, SQLITE_LIMIT_ATTACHED,
        SQLITE_LIMIT_LIKE_PATTERN_LENGTH, SQLITE_LIMIT_TRIGGER_DEPTH}) {
    const Handle db("main.db");
    const int before = sqlite3_limit(db, category, -1);
    for (const auto& [value, warns] : {std::pair{before, false}, {before / 2, true}, {5, false}}) {
      testing::internal::CaptureStderr();
      sqlite3_limit(db, category, value);
      EXPECT_EQ(testing::internal::GetCapturedStderr().contains("SQLITE_LIMIT_"), warns);
      EXPECT_EQ(sqlite3_limit(db, category, -1) < before, value < before);
    }
  }
}

#if defined(SQLITE_DBCONFIG_FP_DIGITS) && defined(SQLITE_PREPARE_FROM_DDL)
TEST(Options, other_options_that_the_server_cannot_apply_warn) {
  const Handle db("main.db");
  testing::internal::CaptureStderr();
  db.set(SQLITE_DBCONFIG_FP_DIGITS, 17);
  sqlite3_stmt* statement = nullptr;
  sqlite3_prepare_v3(db, "SELECT 1", -1, SQLITE_PREPARE_FROM_DDL, &statement, nullptr);
  sqlite3_finalize(statement);
  const std::string warnings = testing::internal::GetCapturedStderr();
  EXPECT_TRUE(warnings.contains("FP_DIGITS") && warnings.contains("FROM_DDL")) << warnings;
  EXPECT_EQ(db.run("SELECT 0.1 + 0.2"), "0.30000000000000004 ");
}
#endif

}  // namespace options_cases
