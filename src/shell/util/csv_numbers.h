// NumberCheck finds the values of a CSV import that would give wrong sums and comparisons, and that
// SQLite stores without complaint: text in a numeric column, 1.200 where it may mean 1200, and a
// date in a form that SQL does not read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::shell {

struct DeclaredColumn {
  std::string name;
  std::string type;
};

class NumberCheck {
 public:
  // Spreadsheets separate fields with semicolons in the locales that write 1200 as 1.200.
  NumberCheck(const std::vector<std::string>& columns, char separator);

  // Call this for every value that is not imported as NULL.
  void add(std::size_t column, std::string_view value, std::uint64_t line);
  // Whether the types of the table's columns could make a difference to warnings().
  [[nodiscard]] bool needs_types() const;
  // Returns one sentence for each finding.
  [[nodiscard]] std::vector<std::string> warnings(const std::vector<DeclaredColumn>& table) const;

 private:
  struct Finding {
    std::uint64_t count = 0;
    std::uint64_t line = 0;  // This and `value` describe the first occurrence.
    std::string value = {};
  };
  struct Column {
    std::string name;
    Finding text = {};
    Finding no_date = {};
    Finding grouped = {};
    bool has_decimal_point = false;  // A value such as 1.5 shows that the point groups nothing.
  };

  std::vector<Column> columns_;
  bool point_may_group_;
};

}  // namespace lockstep::shell
