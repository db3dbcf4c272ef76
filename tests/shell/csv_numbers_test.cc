#include "shell/util/csv_numbers.h"

#include <gtest/gtest.h>

namespace lockstep::shell {
namespace THIS_FILE {

// Returns the warnings for a column "amount" with these values, from line 2 on.
std::string warnings_for(const std::vector<std::string>& values, char separator,
                         const std::vector<std::string>& numeric = {"Amount"}) {
  NumberCheck check({"amount"}, separator);
  std::uint64_t line = 1;
  for (const std::string& value : values) check.add(0, value, ++line);
  std::string text;
  for (const std::string& warning : check.warnings(numeric)) text += warning;
  return text;
}

TEST(NumberCheck, text_in_a_numeric_column_causes_a_warning) {
  for (const std::string value : {"", "n/a", "5%", "\\N", "-", "1.200.000", "0x10", "inf", "1e"}) {
    EXPECT_TRUE(warnings_for({"7", value, value}, ',')
                    .contains("got 2 text values, first '" + value + "' on line 3"))
        << value;
    EXPECT_EQ(warnings_for({value}, ',', {"other"}), "") << value;
  }
  EXPECT_EQ(warnings_for({"7", "-1.5", "+2", " 3 ", ".5", "5.", "1E-3", "1e999"}, ','), "");
}

TEST(NumberCheck, a_point_that_may_separate_thousands_causes_a_warning) {
  EXPECT_TRUE(warnings_for({"7", "-1.200"}, ';', {}).contains("line 3 has -1.200"));
  EXPECT_EQ(warnings_for({"1.200"}, ','), "");
  for (const char* decimal : {"1.5", "0.125", "1234.500"})
    EXPECT_EQ(warnings_for({"1.200", decimal}, ';'), "") << decimal;
}

TEST(NumberCheck, dates_and_text_are_not_numeric_types) {
  for (const char* type : {"INTEGER", "bigint", "real", "DOUBLE PRECISION", "DECIMAL(10,2)"})
    EXPECT_TRUE(is_numeric_type(type)) << type;
  for (const char* type : {"", "TEXT", "VARCHAR(20)", "DATE", "DATETIME", "BLOB", "JSON"})
    EXPECT_FALSE(is_numeric_type(type)) << type;
}

}  // namespace THIS_FILE
}  // namespace lockstep::shell
