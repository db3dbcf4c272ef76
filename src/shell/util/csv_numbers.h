// NumberCheck finds the values of a CSV import that would give wrong sums and comparisons: text in
// a numeric column, which SQLite stores without complaint, and 1.200 where it may mean 1200.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::shell {

// Whether a column of this declared type is meant for numbers. DATE is not, although SQLite gives
// it numeric affinity.
bool is_numeric_type(std::string_view declared);

class NumberCheck {
 public:
  // Spreadsheets separate fields with semicolons in the locales that write 1200 as 1.200.
  NumberCheck(const std::vector<std::string>& columns, char separator);

  // Call this for every value that is not imported as NULL.
  void add(std::size_t column, std::string_view value, std::uint64_t line);
  // Whether any value is not a number. If none is, the types of the columns do not matter.
  [[nodiscard]] bool has_text() const;
  // `numeric_columns` names the numeric columns of the table. Returns one sentence for each
  // finding.
  [[nodiscard]] std::vector<std::string> warnings(
      const std::vector<std::string>& numeric_columns) const;

 private:
  struct Finding {
    std::uint64_t count = 0;
    std::uint64_t line = 0;  // This and `value` describe the first occurrence.
    std::string value = {};
  };
  struct Column {
    std::string name;
    Finding text = {};
    Finding grouped = {};
    bool has_decimal_point = false;  // A value such as 1.5 shows that the point groups nothing.
  };

  std::vector<Column> columns_;
  bool point_may_group_;
};

}  // namespace lockstep::shell
