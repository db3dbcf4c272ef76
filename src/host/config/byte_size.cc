#include "host/config/byte_size.h"

#include <string>

#include "host/config/flag_kinds.h"
#include "sql/util/sql_text.h"

namespace lockstep::host {
namespace {

// `unit` is in lower case.
std::optional<std::uint64_t> bytes_per_unit(std::string_view unit) {
  if (unit.empty() || unit == "b") return 1;
  const std::size_t prefix = std::string_view("kmgt").find(unit.front());
  unit.remove_prefix(1);
  const bool is_binary = unit.empty() || unit == "i" || unit == "ib";
  if (prefix == std::string_view::npos || (!is_binary && unit != "b")) return std::nullopt;
  std::uint64_t bytes = 1;
  for (std::size_t i = 0; i <= prefix; ++i) bytes *= is_binary ? 1024 : 1000;
  return bytes;
}

}  // namespace

std::optional<std::uint64_t> parse_byte_size(std::string_view text) {
  std::string digits(text.substr(0, text.find_first_not_of("0123456789.")));
  text.remove_prefix(digits.size());
  if (text.size() > 1 && text.front() == ' ') text.remove_prefix(1);
  const auto unit = bytes_per_unit(sql::to_lower(text));
  if (!unit) return std::nullopt;

  __extension__ using Wide = unsigned __int128;
  Wide divisor = 1;
  if (const std::size_t point = digits.find('.'); point != std::string::npos) {
    constexpr std::size_t kDecimalsMax = 18;
    digits.erase(point, 1);
    // A size such as 1.500 without a unit more likely has a thousands separator than half a byte.
    if (*unit == 1 || digits.size() - point > kDecimalsMax) return std::nullopt;
    for (std::size_t i = point; i < digits.size(); ++i) divisor *= 10;
  }
  const auto number = flag_kinds::parse_number(digits);
  if (!number) return std::nullopt;
  const Wide bytes = Wide{*number} * *unit / divisor;
  if (bytes > UINT64_MAX) return std::nullopt;
  return static_cast<std::uint64_t>(bytes);
}

}  // namespace lockstep::host
