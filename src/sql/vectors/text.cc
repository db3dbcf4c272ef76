#include "sql/vectors/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <optional>

#include "sql/util/sql_text.h"
#include "sql/vectors/blob.h"

namespace lockstep::sql::vectors {
namespace {

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  return text;
}

// Whether a number outside the range of a double is too small, and not too large.
bool is_underflow(std::string_view number) {
  const std::string_view digits = number.substr(0, number.find_first_of("eE"));
  const std::string_view suffix = number.substr(digits.size());
  std::int64_t exponent = 0;
  for (const char c : suffix)
    if (c >= '0' && c <= '9') exponent = std::min<std::int64_t>(exponent * 10 + c - '0', INT32_MAX);
  const auto point = static_cast<std::int64_t>(std::min(digits.find('.'), digits.size()));
  const auto first = static_cast<std::int64_t>(digits.find_first_of("123456789"));
  return point - first + (suffix.contains('-') ? -exponent : exponent) < 0;
}

std::optional<double> parse_element(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (end != text.data() + text.size()) return std::nullopt;
  if (error == std::errc::result_out_of_range && is_underflow(text))
    return text.starts_with('-') ? -0.0 : 0.0;
  return error == std::errc() && std::isfinite(number) ? std::optional(number) : std::nullopt;
}

void append_element(std::string& text, double element) {
  if (element < 0) text += '-';
  if (!std::isfinite(element)) {
    text += std::isnan(element) ? "NaN" : "Inf";
    return;
  }
  double magnitude = std::abs(element);
  std::array<char, 32> digits{};
  char* const limit = digits.data() + digits.size();
  // libSQL rounds up if the seventh of 19 digits is a 5, and to_chars() would round a tie to even.
  std::to_chars(digits.data(), limit, magnitude, std::chars_format::scientific, 18);
  if (digits[7] == '5' && std::isnormal(magnitude)) magnitude = std::nextafter(magnitude, HUGE_VAL);
  text.append(digits.data(),
              std::to_chars(digits.data(), limit, magnitude, std::chars_format::general, 6).ptr);
}

}  // namespace

Result<std::vector<double>> parse_text(std::string_view text) {
  text = trimmed(text);
  if (!text.starts_with('[') || !text.ends_with(']'))
    return fail(Errc::invalid, "the text of a vector must be in brackets, as in '[1, -2, 0.1]'");
  text = trimmed(text.substr(1, text.size() - 2));
  std::vector<double> elements;
  for (std::size_t begin = 0; !text.empty() && begin <= text.size();) {
    if (elements.size() == kElementsMax)
      return fail(Errc::invalid,
                  fmt::format("the vector has more elements than the limit of {}", kElementsMax));
    const std::size_t end = std::min(text.find(',', begin), text.size());
    const std::optional<double> element = parse_element(trimmed(text.substr(begin, end - begin)));
    if (!element)
      return fail(Errc::invalid, fmt::format("element {} is not a finite number; separate decimal "
                                             "numbers with commas",
                                             elements.size() + 1));
    elements.push_back(*element);
    begin = end + 1;
  }
  return elements;
}

std::string format_text(std::span<const double> elements) {
  std::string text = "[";
  for (const double element : elements) {
    if (text.size() > 1) text += ',';
    append_element(text, element);
  }
  return text + ']';
}

}  // namespace lockstep::sql::vectors
