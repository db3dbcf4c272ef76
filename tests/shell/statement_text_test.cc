#include "shell/util/statement_text.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "shell/commands/terminator.h"
#include "shell/sql/temp_names.h"

namespace lockstep::shell {
namespace THIS_FILE {

TEST(StatementText, one_classification_tells_transactions_and_reads_apart) {
  using enum client::Statement::Kind;
  for (const auto& [sql, kind] : std::vector<std::pair<const char*, client::Statement::Kind>>{
           {"BEGIN", begin_deferred},
           {"begin /* x */ immediate -- y\n transaction", begin},
           {"BEGIN TRANSACTION named", begin},
           {"end transaction", commit},
           {"ROLLBACK", rollback},
           {"ROLLBACK TRANSACTION TO SAVEPOINT a", rollback_to},
           {"selector", write},
           {"EXPLAIN DELETE FROM x", read},
           {"WITH a AS (SELECT 1) DELETE FROM x", write},
           {"WITH RECURSIVE \"delete\"(i) AS (SELECT ')'), b AS (VALUES(1)) SELECT 1", read}}) {
    EXPECT_EQ(client::Statement(sql).kind, kind) << sql;
    EXPECT_FALSE(client::Statement(sql).is_malformed) << sql;
  }
  for (const char* sql : {"BEGIN WORK", "BEGIN IMMEDIATE DELETE FROM t", "SAVEPOINT", "RELEASE"})
    EXPECT_TRUE(client::Statement(sql).is_malformed) << sql;
}

TEST(StatementText, only_a_plain_word_switches_foreign_keys) {
  for (const char* sql : {"PRAGMA foreign_keys=OFF", "pragma main . foreign_keys ( on )"})
    EXPECT_TRUE(switches_foreign_keys(client::Statement(sql))) << sql;
  for (const char* sql : {"PRAGMA foreign_keys", "PRAGMA foreign_keys=maybe",
                          "PRAGMA foreign_keys=ON x", "PRAGMA foreign_key_list=on"})
    EXPECT_FALSE(switches_foreign_keys(client::Statement(sql))) << sql;
}

TEST(StatementText, the_current_time_has_many_spellings) {
  for (const char* sql : {"date('NOW', '-1 day')", "Current_Timestamp", "unixepoch()",
                          "strftime('%s')", "datetime('subsec')"})
    EXPECT_TRUE(names_current_time(sql)) << sql;
  for (const char* sql : {"date(at)", "now", "strftime('%s', at)", "time -- 'now'"})
    EXPECT_FALSE(names_current_time(sql)) << sql;
}

TEST(StatementText, only_a_last_comment_needs_an_end) {
  EXPECT_EQ(terminable("SELECT 1 -- a"), "SELECT 1 -- a\n");
  EXPECT_EQ(terminable("SELECT '--' /* a */"), "SELECT '--' /* a */");
}

TEST(Terminator, ends_a_statement_only_if_that_cannot_go_on) {
  for (const char* line : {"SELECT 1", "COMMIT", "end;", "REPLACE INTO t", ".print", "# a", "GO"})
    EXPECT_EQ(terminator_ends_statement("/", line), true) << line;
  for (const char* line : {"2 WHERE id = 1", ".5", "replace(a, 1, 2)", "release WHERE id = 1"})
    EXPECT_EQ(terminator_ends_statement("/", line), false) << line;
  for (const char* line : {"", "-- a", "/* a", "BEGIN"})
    EXPECT_EQ(terminator_ends_statement("go", line), std::nullopt) << line;
  EXPECT_EQ(terminator_ends_statement("go\n/* a", ".print"), std::nullopt);
  EXPECT_TRUE(expects_operand("INSERT INTO -- a"));
}

TEST(TempObjects, a_statement_uses_them_by_name_or_through_a_trigger) {
  TempObjects objects{.names = {"seen"}};
  const auto uses = [&](const char* sql) {
    const client::Statement statement(sql);
    return objects.may_be_used_by({&statement, 1});
  };
  for (const char* sql : {"DELETE FROM [Seen]", "SELECT * FROM temp.sqlite_master",
                          "PRAGMA table_list", "PRAGMA table_info('seen')"})
    EXPECT_TRUE(uses(sql)) << sql;
  EXPECT_FALSE(uses("UPDATE readings SET temp = 1"));
  objects.has_more_than_tables = true;
  EXPECT_TRUE(uses("UPDATE readings SET temp = 1"));
  EXPECT_FALSE(uses("SELECT * FROM readings"));
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
