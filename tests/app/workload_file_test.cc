// Directives of workload files: which spellings count, and which are errors instead of comments.
#include "sim/apptest/workload/workload_file.h"

#include <gtest/gtest.h>

#include <string>

namespace lockstep::sim {
namespace THIS_FILE {

// `text` begins at the end of line 4, after the transaction's statement.
Result<WorkloadFile> shop(const std::string& text) {
  return parse_workload(
      "-- @setup\nCREATE TABLE t (n);\n-- @transaction sell\nUPDATE t SET n = n - 1;" + text +
      "\nSELECT * FROM t WHERE n < 0;\n");
}

TEST(WorkloadFile, blanks_around_the_dashes_do_not_matter) {
  for (const char* line : {"-- @invariant a", "--@invariant a", " \t--\t@invariant a\r"}) {
    const auto file = shop(std::string("\n") + line);
    ASSERT_TRUE(file) << line;
    EXPECT_EQ(file->invariants.at(0).name, "a");
  }
}

TEST(WorkloadFile, a_directive_in_another_form_is_an_error_with_its_line) {
  for (const char* line :
       {"--- @invariant a", "/* @invariant a */", "/** @Invariant a **/", "--\u00a0@invariant a",
        "\u00a0-- @invariant a", "\ufeff-- @invariant a", "-- \uff20invariant a", "-- @Invariant a",
        "-- @invarient a", "-- @ invariant a", "--- @invarient a", "-- * @transaction b",
        "-- -- @invariant a", "-- old\r-- @invariant a", "-- invariant a", "-- #invariant a",
        "-- transaction b weight=2", "# @invariant a", "/* @param x unique */"}) {
    const auto file = shop(std::string("\n") + line);
    ASSERT_FALSE(file) << line;
    EXPECT_TRUE(file.error().text.starts_with("line 5: ")) << file.error().text;
  }
}

TEST(WorkloadFile, the_error_names_the_line_inside_a_statement_or_comment) {
  EXPECT_TRUE(shop(" -- @invariant a").error().text.starts_with("line 4: "));
  EXPECT_TRUE(shop("\n/*\r\n * @invariant a\r\n */").error().text.starts_with("line 6: "));
}

TEST(WorkloadFile, prose_and_strings_are_not_directives) {
  for (const char* text : {"\n-- see the @invariant below", "\n/* @author ada */", " -- @todo",
                           "\nSELECT '-- @invariant a', '/* @setup */';", "\n-- -- @param x unique",
                           "\n-- @transaction b\n-- invariant: n stays positive"}) {
    const auto file = shop(text);
    ASSERT_TRUE(file) << text << ": " << file.error().text;
    EXPECT_TRUE(file->invariants.empty());
    EXPECT_TRUE(file->warnings.empty());
  }
}

TEST(WorkloadFile, a_section_can_be_commented_out) {
  const auto file = shop("\n-- -- @invariant a\n-- SELECT 1;\n-- @invariant b");
  ASSERT_TRUE(file);
  ASSERT_EQ(file->invariants.size(), 1U);
  EXPECT_EQ(file->invariants[0].name, "b");
}

TEST(WorkloadFile, a_comment_that_may_be_prose_gets_a_warning) {
  EXPECT_TRUE(shop("\n-- transaction fee").value().warnings.at(0).starts_with("line 5: "));
}

TEST(WorkloadFile, lines_may_end_with_a_carriage_return_alone) {
  const auto file =
      parse_workload("-- shop\r-- @transaction a\rSELECT 1;\r-- @invariant\rSELECT 2");
  ASSERT_TRUE(file);
  EXPECT_EQ(file->invariants.at(0).line, 5U);
}

TEST(WorkloadFile, transactions_of_one_name_differ_in_a_plan) {
  const auto file = parse_workload("-- @transaction a#1\nSELECT 1;\n-- @transaction a#1\nSELECT 2");
  EXPECT_EQ(file.value().transactions.at(0).step_name, "a_1");
  EXPECT_EQ(file.value().transactions.at(1).step_name, "a_1@3");
}

}  // namespace THIS_FILE
}  // namespace lockstep::sim
