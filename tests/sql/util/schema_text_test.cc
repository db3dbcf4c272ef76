// SQLite's way with names, quotes and comments decides what a table is made with, and where its
// text ends.
#include "sql/util/schema_text.h"

#include <gtest/gtest.h>

#include "sql/backup/module_table.h"

namespace lockstep::sql {
namespace THIS_FILE {

std::string shown(std::string_view sql) {
  const ModuleText module = module_text(sql);
  std::string text = module.name;
  for (const ModuleText::Option& each : module.options) text += ' ' + each.key + '=' + each.value;
  return text;
}

TEST(SchemaText, tells_the_module_and_its_options) {
  EXPECT_EQ(shown("CREATE TABLE using_fts5(a)"), "");
  EXPECT_EQ(shown("CREATE VIRTUAL TABLE housing$1 USING fts5(t)"), "fts5");
  EXPECT_EQ(shown("create virtual table \"using fts4(content='')\" /* using x( */ using [FTS5]"),
            "fts5");
  EXPECT_EQ(shown("CREATE VIRTUAL TABLE a USING fts5(a, Content = 'x,''y)' -- b='c'\n, "
                  "tokenize=\"a 'b, c'\", d(e=f,g), columnsize=0)"),
            "fts5 content='x,''y)' tokenize=\"a 'b, c'\" d(e=f,g) columnsize=0");
  EXPECT_EQ(shown("CREATE VIRTUAL TABLE a USING fts5(a, 'b"), "fts5");
}

TEST(SchemaText, ends_a_statement_outside_its_comments) {
  EXPECT_EQ(with_end("CREATE VIEW v AS SELECT 1"), "CREATE VIEW v AS SELECT 1;\n");
  EXPECT_EQ(with_end("SELECT 1 -- a"), "SELECT 1 -- a\n;\n");
  EXPECT_EQ(with_end("SELECT 1 -- a\n"), "SELECT 1 -- a\n;\n");
  EXPECT_EQ(with_end("SELECT 1 /* a -- b"), "SELECT 1 /* a -- b*/;\n");
  EXPECT_EQ(with_end("SELECT 1 /* a */"), "SELECT 1 /* a */;\n");
  EXPECT_EQ(with_end("SELECT '-- a', \"/*\""), "SELECT '-- a', \"/*\";\n");
  EXPECT_EQ(comment_line("a\nDROP TABLE b;\r\t"), "-- a DROP TABLE b;  \n");
}

TEST(SchemaText, finds_words_that_are_no_names) {
  EXPECT_TRUE(has_word("CREATE TABLE t(a INTEGER PRIMARY KEY AutoIncrement)", "autoincrement"));
  EXPECT_FALSE(
      has_word("CREATE TABLE t(\"autoincrement\" DEFAULT 'autoincrement' /*autoincrement*/)",
               "autoincrement"));
}

TEST(SchemaText, tells_where_the_text_of_an_index_is) {
  const auto is_index_only = [](const char* made_with) {
    return ModuleTable(std::string("CREATE VIRTUAL TABLE t USING ") + made_with).is_index_only();
  };
  EXPECT_FALSE(is_index_only("fts5(a, contents)"));
  EXPECT_FALSE(is_index_only("fts3(a, content=b)"));  // columns, all of them
  EXPECT_TRUE(is_index_only("fts5(a, c=b)"));
  EXPECT_TRUE(is_index_only("fts4(a, content=b)"));
  EXPECT_TRUE(ModuleTable("CREATE VIRTUAL TABLE t USING fts4(a, content=\"\")").keeps_no_text());
  EXPECT_FALSE(ModuleTable("CREATE VIRTUAL TABLE t USING fts5(a, content=\"b\")").keeps_no_text());
}

}  // namespace THIS_FILE
}  // namespace lockstep::sql
