#include "shell/util/csv_numbers.h"

#include <algorithm>
#include <cctype>
#include <charconv>

#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::size_t kValueShownMax = 40;

std::string_view without_sign(std::string_view text) {
  if (text.starts_with('-') || text.starts_with('+')) text.remove_prefix(1);
  return text;
}

// Whether SQLite converts `text`, which has no sign, when it stores it in a numeric column.
bool is_sql_number(std::string_view text) {
  if (text.find_first_of("0123456789.") != 0) return false;
  double number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error != std::errc::invalid_argument && end == text.end();
}

// `number` is valid and has no sign. 1.200 and 999.000 could be thousands, but 0.125 could not.
bool could_be_thousands(std::string_view number) {
  const std::size_t point = number.find('.');
  return point >= 1 && point <= 3 && number.size() == point + 4 && number.front() != '0' &&
         number.find_first_of("eE") == std::string_view::npos;
}

std::string shortened(std::string_view value) {
  if (value.size() <= kValueShownMax) return std::string(value);
  std::size_t end = kValueShownMax;
  while (end > 0 && (static_cast<unsigned char>(value[end]) & 0xC0U) == 0x80U) --end;
  return std::string(value.substr(0, end)) + "...";
}

// SQL reads text that begins with YYYY-MM-DD, Unix times and Julian days. A number with five digits
// is rather a spreadsheet's count of days.
bool is_sql_date(std::string_view text) {
  if (is_sql_number(without_sign(text))) return text.substr(0, text.find('.')).size() != 5;
  constexpr std::string_view kForm = "0000-00-00";
  return std::ranges::equal(text.substr(0, kForm.size()), kForm, [](char each, char form) {
    return form == '0' ? each >= '0' && each <= '9' : each == form;
  });
}

bool is_date_type(std::string_view declared) {
  return same_word(declared, "DATE") || same_word(declared, "DATETIME") ||
         same_word(declared, "TIMESTAMP");
}

bool is_numeric_type(std::string_view declared) {
  std::string type(declared);
  for (char& each : type) each = static_cast<char>(std::toupper(static_cast<unsigned char>(each)));
  constexpr std::string_view kParts[] = {"INT", "REAL", "FLOA", "DOUB",
                                         "NUM", "DEC",  "BOOL", "MONEY"};
  return std::ranges::any_of(kParts, [&](std::string_view part) { return type.contains(part); });
}

}  // namespace

NumberCheck::NumberCheck(const std::vector<std::string>& columns, char separator)
    : point_may_group_(separator == ';') {
  for (const std::string& name : columns) columns_.push_back({.name = name});
}

void NumberCheck::add(std::size_t column, std::string_view value, std::uint64_t line) {
  Column& seen = columns_.at(column);
  const auto count = [&](Finding& finding) {
    if (finding.count++ == 0) finding = {.count = 1, .line = line, .value = shortened(value)};
  };
  if (!is_sql_date(trimmed(value))) count(seen.no_date);
  const std::string_view number = without_sign(trimmed(value));
  if (!is_sql_number(number)) {
    count(seen.text);
  } else if (point_may_group_ && could_be_thousands(number)) {
    count(seen.grouped);
  } else if (number.contains('.')) {
    seen.has_decimal_point = true;
  }
}

bool NumberCheck::needs_types() const {
  return std::ranges::any_of(
      columns_, [](const Column& each) { return each.text.count > 0 || each.no_date.count > 0; });
}

std::vector<std::string> NumberCheck::warnings(const std::vector<DeclaredColumn>& table) const {
  std::vector<std::string> found;
  for (const Column& column : columns_) {
    const auto declared = std::ranges::find_if(
        table, [&](const DeclaredColumn& each) { return same_word(each.name, column.name); });
    const std::string type = declared == table.end() ? "" : declared->type;
    if (is_date_type(type) && column.no_date.count > 0)
      found.push_back("the date column " + quoted_name(column.name) + " got " +
                      counted(column.no_date.count, "value") + " that SQL would misread, first " +
                      literal(column.no_date.value) + " on line " +
                      std::to_string(column.no_date.line) + "; write dates as YYYY-MM-DD");
    if (is_numeric_type(type) && column.text.count > 0)
      found.push_back("the numeric column " + quoted_name(column.name) + " got " +
                      counted(column.text.count, "text value") + ", first " +
                      literal(column.text.value) + " on line " + std::to_string(column.text.line) +
                      "; text gives wrong sums and comparisons. If it marks a missing value, name "
                      "it with .nullvalue before the import");
    if (column.grouped.count > 0 && !column.has_decimal_point)
      found.push_back("line " + std::to_string(column.grouped.line) + " has " +
                      column.grouped.value + " in column " + quoted_name(column.name) +
                      "; SQL reads the point as a decimal point, but in a file with semicolons it "
                      "often separates thousands");
  }
  return found;
}

}  // namespace lockstep::shell
