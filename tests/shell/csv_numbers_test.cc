#include "shell/util/csv_numbers.h"

#include <gtest/gtest.h>

namespace lockstep::shell {
namespace THIS_FILE {

// Returns the warnings for a column "amount" with these values, from line 2 on.
std::string warnings_for(const std::vector<std::string>& values, char separator,
                         const std::string& type = "REAL") {
  NumberCheck check({"amount"}, separator);
  std::uint64_t line = 1;
  for (const std::string& value : values) check.add(0, value, ++line);
  std::string text;
  for (const std::string& warning : check.warnings({{"Amount", type}})) text += warning;
  return text;
}

TEST(NumberCheck, text_in_a_numeric_column_causes_a_warning) {
  for (const std::string value : {"", "n/a", "5%", "\\N", "-", "1.200.000", "0x10", "inf", "1e"}) {
    EXPECT_TRUE(warnings_for({"7", value, value}, ',')
                    .contains("got 2 text values, first '" + value + "' on line 3"))
        << value;
    EXPECT_EQ(warnings_for({value}, ',', "TEXT"), "") << value;
  }
  EXPECT_EQ(warnings_for({"7", "-1.5", "+2", " 3 ", ".5", "5.", "1E-3", "1e999"}, ','), "");
}

TEST(NumberCheck, a_point_that_may_separate_thousands_causes_a_warning) {
  EXPECT_TRUE(warnings_for({"7", "-1.200"}, ';', "TEXT").contains("line 3 has -1.200"));
  EXPECT_EQ(warnings_for({"1.200"}, ','), "");
  for (const char* decimal : {"1.5", "0.125", "1234.500"})
    EXPECT_EQ(warnings_for({"1.200", decimal}, ';'), "") << decimal;
}

TEST(NumberCheck, dates_and_text_are_not_numeric_types) {
  for (const char* type : {"INTEGER", "bigint", "real", "DOUBLE PRECISION", "DECIMAL(10,2)"})
    EXPECT_NE(warnings_for({"2026-03-01"}, ',', type), "") << type;
  for (const char* type : {"", "TEXT", "VARCHAR(20)", "DATE", "DATETIME", "BLOB", "JSON"})
    EXPECT_EQ(warnings_for({"2026-03-01"}, ',', type), "") << type;
}

TEST(NumberCheck, a_date_in_another_form_causes_a_warning) {
  for (const std::string value : {"01/03/2026", "1.3.2026", "2026/03/01", "1 Mar 2026", "46082"})
    EXPECT_TRUE(warnings_for({value}, ',', "date").contains("first '" + value + "' on line 2"))
        << value;
  EXPECT_EQ(warnings_for({"2026-03-01 10:00:00", "1772323200", "2461100.5"}, ',', "DATETIME"), "");
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
