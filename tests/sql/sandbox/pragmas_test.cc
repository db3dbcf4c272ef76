// PRAGMAs as clients send them: answered as SQLite does, without effect, for one request, or
// refused with the reason. None changes a connection for the next request.
#include <gtest/gtest.h>

#include "sql/sandbox/authorizer.h"
#include "sql/util/sql_text.h"
#include "sql/util/temp_pragmas.h"
#include "tests/sql/support/support.h"

namespace lockstep::sql {
namespace THIS_FILE {

// A PRAGMA that a new SQLite brings has to be judged.
TEST(Pragmas, each_that_sqlite_knows_is_known) {
  Rig rig;
  const auto result = rig.reader->query(
      command({"SELECT name FROM pragma_pragma_list"}, {.kind = wire::CommandKind::query}));
  const auto& rows = std::get<Rows>(result.value().statements.at(0).outcome);
  EXPECT_GT(rows.cells.size(), 50u);
  for (const Cell& name : rows.cells)
    EXPECT_TRUE(knows_pragma(to_lower(std::get<std::string>(name)))) << std::get<std::string>(name);
}

TEST(Pragmas, what_drivers_ask_is_answered) {
  Rig rig({.foreign_keys = true});
  for (const auto& [name, value] : {std::pair("read_uncommitted", "0"),
                                    {"cache_size", "2000"},
                                    {"busy_timeout", "5000"},
                                    {"foreign_keys", "1"},
                                    {"trusted_schema", "1"},
                                    {"threads", "0"}}) {
    const bool renamed = name == std::string("busy_timeout");
    const std::string shown = (renamed ? "timeout" : std::string(name)) + " [] " + value;
    EXPECT_EQ(rig.query({"PRAGMA " + std::string(name)}), shown);
    EXPECT_EQ(rig.request({"PRAGMA " + std::string(name)}), shown);
    EXPECT_EQ(rig.run({"PRAGMA " + std::string(name)}), "(0,0)") << name;
  }
  EXPECT_EQ(rig.query({"PRAGMA main.journal_mode"}), "journal_mode [] 'wal'");
  EXPECT_TRUE(rig.query({"PRAGMA data_version"}).starts_with("data_version [] "));
  EXPECT_TRUE(rig.query({"PRAGMA soft_heap_limit"}).starts_with("soft_heap_limit [] "));
  EXPECT_EQ(rig.request({"PRAGMA data_version"}), "!disallowed pragma: data_version");
}

TEST(Pragmas, the_temp_schema_can_be_read_and_is_empty) {
  Rig rig;
  rig.run({"CREATE TABLE t(a UNIQUE REFERENCES t(a))"});
  for (const char* text :
       {"PRAGMA temp.table_info(t)", "PRAGMA TEMP.table_xinfo('t')", "PRAGMA temp.index_list(t)",
        "PRAGMA \"temp\".index_info(sqlite_autoindex_t_1)", "PRAGMA temp.foreign_key_list(t)",
        "PRAGMA temp.index_xinfo(sqlite_autoindex_t_1)", "PRAGMA temp.foreign_key_check",
        "SELECT name FROM pragma_table_info('t', 'temp')"}) {
    EXPECT_TRUE(has_temp_pragma(text)) << text;
    const std::string read = rig.query({text});
    EXPECT_TRUE(read.ends_with("]")) << read;
    EXPECT_TRUE(rig.is_read_only({text})) << text;
    EXPECT_EQ(rig.request({std::string(kTempPragmaMark) + text}, {.transaction = true}), read);
  }
  for (const char* text : {"PRAGMA temp.table_list", "PRAGMA temp.quick_check",
                           "PRAGMA temp.user_version", "PRAGMA temp.schema_version"}) {
    const std::string read = rig.query({text});
    EXPECT_FALSE(read.contains('!')) << read;
    EXPECT_EQ(rig.request({std::string(kTempPragmaMark) + text}), read);
  }
  EXPECT_EQ(rig.request({std::string(kTempPragmaMark) + "PRAGMA temp.user_version=1"}),
            "!disallowed pragma: temp.user_version");
}

TEST(Pragmas, an_entry_of_0_1_0_that_read_the_temp_schema_still_rolls_back) {
  Rig rig;
  rig.run({"CREATE TABLE t(a)"});
  EXPECT_EQ(
      rig.run({"INSERT INTO t VALUES(1)", "PRAGMA temp.table_info(t)"}, {.transaction = true}),
      "(1,1); !disallowed pragma: temp.table_info");
  EXPECT_EQ(rig.query({"SELECT count(*) AS c FROM t"}), "c [] 0");
}

TEST(Pragmas, what_sqlite_does_not_know_does_nothing) {
  Rig rig;
  for (const char* sql : {"PRAGMA nosuch", "PRAGMA nosuch=1", "PRAGMA main.nosuch('a')"}) {
    EXPECT_EQ(rig.query({sql}), "{}") << sql;
    EXPECT_EQ(rig.run({sql}), "(0,0)") << sql;
    EXPECT_EQ(rig.request({sql}), "{}") << sql;
    EXPECT_TRUE(rig.is_read_only({sql})) << sql;
  }
}

TEST(Pragmas, advice_is_accepted_without_effect) {
  Rig rig;
  rig.run({"CREATE TABLE t(x)"});
  for (const auto& [name, value] : {std::pair("cache_size", "cache_size [] 2000"),
                                    {"busy_timeout", "timeout [] 5000"},
                                    {"read_uncommitted", "read_uncommitted [] 0"},
                                    {"temp_store", "temp_store [] 2"},
                                    {"secure_delete", "secure_delete [] 1"},
                                    {"automatic_index", "automatic_index [] 1"},
                                    {"analysis_limit", "analysis_limit [] 0"}}) {
    for (const char* form : {"=0", "=1", "(7)", "=-1"}) {
      const std::string sql = "PRAGMA " + std::string(name) + form;
      EXPECT_EQ(rig.query({sql}), "{}") << sql;
      EXPECT_EQ(rig.request({sql, "PRAGMA " + std::string(name)}), std::string("{}; ") + value);
    }
    // Reads may use temporary files.
    const bool is_temp = std::string_view(name) == "temp_store";
    EXPECT_EQ(rig.query({"PRAGMA " + std::string(name)}), is_temp ? "temp_store [] 1" : value);
  }
  EXPECT_EQ(rig.query({"PRAGMA shrink_memory"}), "{}");
  EXPECT_EQ(rig.run({"INSERT INTO t VALUES(1)"}), "(1,1)");
}

TEST(Pragmas, that_change_what_statements_mean_are_refused) {
  Rig rig;
  for (const char* name :
       {"recursive_triggers", "case_sensitive_like", "ignore_check_constraints", "writable_schema",
        "trusted_schema", "legacy_alter_table", "max_page_count", "encoding", "page_size",
        "auto_vacuum", "locking_mode", "reverse_unordered_selects", "full_column_names",
        "temp_store_directory", "count_changes"}) {
    const std::string sql = "PRAGMA " + std::string(name) + "(1)";
    const std::string refused = "!disallowed pragma: " + std::string(name);
    EXPECT_EQ(rig.query({sql}), "?" + refused);
    EXPECT_EQ(rig.run({sql}), refused);
  }
}

class ForeignKeys : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    rig_.run({"CREATE TABLE p(id INTEGER PRIMARY KEY)", "CREATE TABLE c(id REFERENCES p(id))"});
  }
  Rig rig_{{.foreign_keys = GetParam()}};
  const std::string same_ = GetParam() ? "ON" : "OFF";
  const std::string other_ = GetParam() ? "off" : "1";
};

TEST_P(ForeignKeys, set_for_no_statement_are_refused_with_the_reason) {
  const std::string refused =
      "!PRAGMA foreign_keys holds for the statements that follow it in its own request, and there "
      "are none; no SQL sets it for good";
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + other_}), refused);
  EXPECT_EQ(rig_.request({"SELECT 1", "PRAGMA foreign_keys(" + other_ + ")"}),
            "1 [] 1; " + refused);
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + other_, "PRAGMA foreign_keys=" + same_}),
            "(0,0); (0,0)");
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + same_}), "(0,0)");
  EXPECT_EQ(rig_.query({"PRAGMA foreign_keys=" + other_}), "{}");      // rqlite's answer
  EXPECT_FALSE(rig_.is_read_only({"PRAGMA foreign_keys=" + other_}));  // at /db/request
  EXPECT_TRUE(rig_.is_read_only({"PRAGMA foreign_keys"}));
  EXPECT_EQ(rig_.query({"PRAGMA foreign_keys"}),
            std::string("foreign_keys [] ") + (GetParam() ? "1" : "0"));
}

TEST_P(ForeignKeys, set_for_the_statements_that_follow_hold_for_these) {
  const std::string insert = "INSERT INTO c VALUES(7)";
  const std::string violated = "!FOREIGN KEY constraint failed";
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + other_, insert}),
            "(0,0); " + (GetParam() ? std::string("(1,1)") : violated));
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + other_ + "; " + insert}),
            GetParam() ? std::string("(2,1)") : violated);
  EXPECT_EQ(rig_.run({insert}), GetParam() ? violated : std::string("(1,1)"));
}

TEST_P(ForeignKeys, cannot_be_changed_inside_a_transaction) {
  const std::string refused = "!PRAGMA foreign_keys cannot be changed inside a transaction";
  const Options transaction{.transaction = true};
  EXPECT_EQ(rig_.run({"INSERT INTO p VALUES(1)", "PRAGMA foreign_keys=" + other_}, transaction),
            "(1,1); " + refused);
  EXPECT_EQ(rig_.query({"SELECT count(*) FROM p"}), "count(*) [] 0");
  const std::string by_hand = "BEGIN; PRAGMA foreign_keys=" + other_ + "; COMMIT";
  EXPECT_TRUE(rig_.run({by_hand, "ROLLBACK"}).starts_with(refused + "; ("));
  EXPECT_EQ(rig_.run({"PRAGMA foreign_keys=" + same_}, transaction).find('!'), std::string::npos);
}

INSTANTIATE_TEST_SUITE_P(Pragmas, ForeignKeys, testing::Bool());

}  // namespace THIS_FILE
}  // namespace lockstep::sql
