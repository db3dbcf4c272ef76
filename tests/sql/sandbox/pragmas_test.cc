// PRAGMAs, TEMP objects and ATTACH as clients send them: answered as by SQLite, in effect for one
// request, or without effect. None changes a connection for the next request.
#include <gtest/gtest.h>

#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// The result of the last statement.
std::string last_of(const std::string& shown) {
  const std::size_t at = shown.rfind("; ");
  return at == std::string::npos ? shown : shown.substr(at + 2);
}

TEST(Pragmas, reads_and_writes_see_the_released_values) {
  Rig rig({.foreign_keys = true});
  for (const auto& [name, value] : {std::pair<std::string, std::string>("read_uncommitted", "0"),
                                    {"cache_size", "2000"},
                                    {"foreign_keys", "1"},
                                    {"trusted_schema", "1"},
                                    {"journal_mode", "'wal'"},
                                    {"locking_mode", "'normal'"}}) {
    const std::string shown = name + " [] " + value;
    for (const std::string& sql :
         {"PRAGMA " + name, "PRAGMA main." + name, "SELECT * FROM pragma_" + name}) {
      EXPECT_EQ(rig.query({sql}), shown) << sql;
      EXPECT_EQ(rig.request({sql}), shown) << sql;
    }
    EXPECT_EQ(rig.run({"PRAGMA " + name}), "(0,0)") << name;
  }
}

TEST(Pragmas, an_unknown_one_does_nothing) {
  Rig rig;
  for (const char* sql : {"PRAGMA nosuch", "PRAGMA nosuch=1", "PRAGMA main.nosuch('a')"}) {
    EXPECT_EQ(rig.query({sql}), "{}") << sql;
    EXPECT_EQ(rig.run({sql}), "(0,0)") << sql;
    EXPECT_EQ(rig.request({sql}), "{}") << sql;
    EXPECT_TRUE(rig.is_read_only({sql})) << sql;
  }
}

TEST(Pragmas, storage_settings_are_accepted_without_effect) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  for (const auto& [name, value] : {std::pair<std::string, std::string>("page_size", "1024"),
                                    {"auto_vacuum", "1"},
                                    {"encoding", "'UTF-16'"},
                                    {"journal_mode", "off"},
                                    {"locking_mode", "exclusive"},
                                    {"synchronous", "2"},
                                    {"max_page_count", "3"},
                                    {"writable_schema", "1"},
                                    {"secure_delete", "0"},
                                    {"cache_size", "1"},
                                    {"hard_heap_limit", "1000"}}) {
    const std::string get = "PRAGMA " + name;
    const std::string set = get + "(" + value + ")";
    const std::string in_read = rig.query({get});
    const std::string in_write = rig.request({get});
    EXPECT_EQ(rig.query({set, get}), "{}; " + in_read);
    EXPECT_EQ(last_of(rig.request({set, "VACUUM", get})), in_write);
  }
  EXPECT_EQ(last_of(rig.run({"PRAGMA journal_mode(off)", "BEGIN; INSERT INTO t VALUES(1); ROLLBACK",
                             "INSERT INTO t VALUES(2)"})),
            "(1,1)");
  EXPECT_EQ(rig.query({"PRAGMA query_only(0)", "PRAGMA query_only"}), "{}; query_only [] 1");
  EXPECT_EQ(rig.run({"PRAGMA journal_mode=off"}), "error: disallowed pragma");
  EXPECT_EQ(rig.run({"PRAGMA temp_store_directory='x'"}),
            "!disallowed pragma: temp_store_directory");
}

TEST(Pragmas, max_page_count_does_not_lift_the_disk_quota) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  const std::string shown =
      rig.run({"PRAGMA max_page_count=1000000", "INSERT INTO t VALUES(zeroblob(1000000))"},
              {.room = {.pages_max = 50}});
  EXPECT_TRUE(shown.contains("!database or disk is full: the write would make the database"))
      << shown;
}

TEST(Pragmas, a_connection_setting_lasts_for_its_request_only) {
  Rig rig;
  for (const auto& [name, on] : {std::pair<std::string, bool>("automatic_index", true),
                                 {"count_changes", false},
                                 {"foreign_keys", false},
                                 {"full_column_names", false},
                                 {"ignore_check_constraints", false},
                                 {"legacy_alter_table", false},
                                 {"recursive_triggers", false},
                                 {"reverse_unordered_selects", false},
                                 {"short_column_names", true},
                                 {"trusted_schema", true}}) {
    const std::string get = "PRAGMA " + name;
    const std::string set = get + (on ? "=OFF" : "=ON");
    const std::string usual = name + (on ? " [] 1" : " [] 0");
    const std::string changed = "{}; " + name + (on ? " [] 0" : " [] 1");
    EXPECT_EQ(rig.query({set, get}), changed);
    EXPECT_EQ(rig.query({get}), usual);
    EXPECT_EQ(rig.request({set, get}), changed);
    EXPECT_EQ(rig.request({get}), usual);
    // These two only prepare the PRAGMA, which is when it acts.
    EXPECT_TRUE(rig.is_read_only({set}));
    EXPECT_EQ(rig.query({get}), usual);
    rig.request({"EXPLAIN " + set});
    rig.request({"EXPLAIN " + set});
    EXPECT_EQ(rig.request({get}), usual);
  }
}

TEST(Pragmas, a_cached_statement_follows_the_settings_of_each_request) {
  Rig rig;
  rig.run({"CREATE TABLE t(x CHECK(x > 0)); INSERT INTO t VALUES(1),(2)"});
  const std::string read = "SELECT x + 0 AS x FROM t LIMIT 1";
  const std::string write = "INSERT INTO t VALUES(0)";
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(rig.query({read}), "x [] 1");
    EXPECT_EQ(rig.query({"PRAGMA reverse_unordered_selects=1; " + read}), "x [] 2");
  }
  const auto shown = rig.batch(
      {command({write}), command({"PRAGMA ignore_check_constraints=1", write}), command({write})});
  EXPECT_EQ(shown.at(0), "!CHECK constraint failed: x > 0");
  EXPECT_EQ(last_of(shown.at(1)), "(3,1)");
  EXPECT_EQ(shown.at(2), shown.at(0));
}

TEST(Pragmas, a_commit_that_was_prepared_earlier_cannot_end_a_transaction_request) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  // With so short a timeout the statement is prepared but not run.
  for (const int nanos : {1, 30, 100, 300, 1000, 3000}) {
    rig.run({"COMMIT"}, {.timeout = std::chrono::nanoseconds(nanos)});
    EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1)", "COMMIT"}, {.transaction = true}),
              "(1,1); !COMMIT is not allowed in a transaction request");
  }
}

TEST(TempObjects, last_for_their_request_only) {
  Rig rig;
  rig.run({"CREATE TABLE t(x); CREATE TABLE log(x)"});
  for (const char* create :
       {"CREATE TEMP TABLE k(x)", "CREATE TABLE temp.k(x)",
        "CREATE TEMP VIEW k AS SELECT 1 WHERE 0", "CREATE VIRTUAL TABLE temp.k USING fts5(x)",
        "ATTACH '' AS a; CREATE TABLE a.k(x)",
        "ATTACH ':memory:' AS a; ATTACH '' AS b; CREATE TABLE b.k(x); VACUUM"}) {
    const Options mixed{.kind = wire::CommandKind::request};
    const std::string count = "SELECT count(*) AS n FROM k";
    const auto shown = rig.batch({command({create, count}, mixed), command({count}, mixed)});
    EXPECT_EQ(last_of(shown.at(0)), "n [] 0") << create << ": " << shown.at(0);
    EXPECT_EQ(shown.at(1), "!no such table: k") << create;
    EXPECT_FALSE(rig.is_read_only({create})) << create;
    EXPECT_EQ(rig.query({create}), "?!attempt to change database via query operation") << create;
  }
  rig.batch({command({"CREATE TEMP TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES(new.x);"
                      " END; INSERT INTO t VALUES(1)"}),
             command({"INSERT INTO t VALUES(2)"})});
  EXPECT_EQ(rig.query({"SELECT group_concat(x) AS x FROM log"}), "x [] '1'");
  EXPECT_EQ(last_of(rig.request({"PRAGMA temp.user_version=5", "PRAGMA temp.user_version"})),
            "user_version [] 5");
  EXPECT_EQ(rig.request({"PRAGMA temp.user_version"}), "user_version [] 0");
}

TEST(TempObjects, the_temp_schema_can_be_inspected_in_a_read) {
  Rig rig;
  rig.run({"CREATE TABLE t(a UNIQUE REFERENCES t(a))"});
  for (const char* text : {"PRAGMA temp.table_info(t)", "PRAGMA TEMP.index_list('t')",
                           "SELECT name FROM pragma_table_info('t', 'temp')"}) {
    const std::string read = rig.query({text});
    EXPECT_TRUE(read.ends_with("]")) << read;
    EXPECT_TRUE(rig.is_read_only({text})) << text;
    EXPECT_EQ(rig.request({text}, {.transaction = true}), read);
  }
}

TEST(TempObjects, no_file_can_be_attached) {
  Rig rig;
  for (const char* name : {"'other.db'", "'other' || '.db'", "'file::memory:'", "other"})
    EXPECT_TRUE(rig.run({"ATTACH " + std::string(name) + " AS a"})
                    .starts_with("!ATTACH is not allowed for a file"))
        << name;
  EXPECT_EQ(rig.run({"VACUUM INTO 'other.db'"}), "!VACUUM INTO is not allowed");
}

TEST(Pragmas, their_tables_and_dbstat_can_be_used_in_a_write) {
  Rig rig;
  for (const char* sql :
       {"CREATE TABLE a AS SELECT * FROM pragma_table_list", "CREATE VIRTUAL TABLE s USING dbstat",
        "CREATE TABLE b AS SELECT * FROM pragma_foreign_key_check",
        "CREATE TABLE c AS SELECT name FROM dbstat", "INSERT INTO c SELECT name FROM s",
        "INSERT INTO c SELECT * FROM pragma_integrity_check", "ANALYZE", "DELETE FROM sqlite_stat1",
        "DROP TABLE sqlite_stat1"}) {
    const std::string shown = rig.run({sql});
    EXPECT_TRUE(shown.starts_with("(")) << sql << ": " << shown;
  }
  const std::string refused = "!no such table: sqlite_dbpage";
  EXPECT_EQ(rig.query({"SELECT count(*) FROM sqlite_dbpage"}), "?" + refused);
  EXPECT_EQ(rig.run({"INSERT INTO c SELECT data FROM sqlite_dbpage"}), refused);
}

class ForeignKeys : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    rig_.run({"CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(id REFERENCES p(id))"});
  }
  // Whether the last statement failed for its foreign key.
  bool is_enforced(const std::vector<Text>& texts, const Options& options = {}) {
    const std::string shown = rig_.run(texts, options);
    const bool enforced = shown.ends_with("!FOREIGN KEY constraint failed");
    EXPECT_EQ(std::ranges::count(shown, '!'), enforced ? 1 : 0) << shown;
    return enforced;
  }
  Rig rig_{{.foreign_keys = GetParam()}};
  const std::string flip_ = GetParam() ? "PRAGMA foreign_keys=off" : "PRAGMA foreign_keys=1";
  const std::string insert_ = "INSERT INTO c VALUES(7)";
};

TEST_P(ForeignKeys, set_on_their_own_succeed_and_leave_nothing_behind) {
  EXPECT_EQ(rig_.run({flip_}), "(0,0)");
  EXPECT_EQ(rig_.query({flip_}), "{}");
  EXPECT_EQ(is_enforced({insert_}), GetParam());
  EXPECT_EQ(rig_.query({"PRAGMA foreign_keys"}),
            std::string("foreign_keys [] ") + (GetParam() ? "1" : "0"));
}

TEST_P(ForeignKeys, hold_for_the_statements_that_follow) {
  EXPECT_NE(is_enforced({flip_, insert_}), GetParam());
  EXPECT_NE(is_enforced({flip_ + "; " + insert_}), GetParam());
  EXPECT_EQ(is_enforced({insert_}), GetParam());
}

TEST_P(ForeignKeys, set_inside_a_transaction_do_nothing) {
  EXPECT_EQ(is_enforced({flip_, insert_}, {.transaction = true}), GetParam());
  EXPECT_EQ(is_enforced({"BEGIN; " + flip_ + "; COMMIT", insert_}), GetParam());
}

INSTANTIATE_TEST_SUITE_P(Pragmas, ForeignKeys, testing::Bool());

TEST(Pragmas, case_sensitive_like_lasts_for_its_request) {
  Rig rig;
  const Text like = "SELECT 'a' LIKE 'A' AS v";
  EXPECT_TRUE(rig.query({"PRAGMA case_sensitive_like=1", like}).ends_with("v [] 0"));
  EXPECT_EQ(rig.query({like}), "v [] 1");
  EXPECT_TRUE(rig.request({"PRAGMA case_sensitive_like=1", like}).ends_with("v [] 0"));
  EXPECT_EQ(rig.request({like}), "v [] 1");
}

TEST(Pragmas, a_check_sees_the_newest_schema) {
  Rig rig;
  rig.query({"SELECT * FROM sqlite_schema"});
  rig.run({"CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(p REFERENCES p)",
           "INSERT INTO c VALUES(9)"});
  EXPECT_TRUE(rig.query({"PRAGMA foreign_key_check"}).ends_with("'c',1,'p',0"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
