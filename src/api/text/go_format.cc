#include "api/text/go_format.h"

#include <charconv>
#include <cmath>
#include <cstdint>

#include "base/check.h"

namespace lockstep::api {
namespace {

// digits[0].digits[1..] * 10^exponent without an exponent: the shortest digits, then zeros.
void append_fixed(std::string& out, std::string_view digits, int exponent) {
  if (exponent < 0) {
    out += "0.";
    out.append(static_cast<std::size_t>(-exponent - 1), '0');
    out += digits;
    return;
  }
  const auto whole = static_cast<std::size_t>(exponent) + 1;
  out += digits.substr(0, whole);
  if (digits.size() > whole) {
    out += '.';
    out += digits.substr(whole);
  } else {
    out.append(whole - digits.size(), '0');
  }
}

}  // namespace

void append_json_number(std::string& out, double value) {
  CHECK(std::isfinite(value));
  char buffer[32];
  const auto end =
      std::to_chars(buffer, buffer + sizeof buffer, value, std::chars_format::scientific);
  CHECK(end.ec == std::errc());
  std::string_view text(buffer, static_cast<std::size_t>(end.ptr - buffer));
  if (text.starts_with('-')) {
    out += '-';
    text.remove_prefix(1);
  }
  const auto exponent_at = text.find('e');
  const std::string_view mantissa = text.substr(0, exponent_at);
  int exponent = 0;
  const bool negative = text[exponent_at + 1] == '-';
  std::from_chars(text.data() + exponent_at + 2, text.data() + text.size(), exponent);
  if (negative) exponent = -exponent;
  if (exponent >= 21 || exponent < -6) {
    out += mantissa;
    out += negative ? "e-" : "e+";
    out += std::to_string(negative ? -exponent : exponent);
    return;
  }
  std::string digits(mantissa.substr(0, 1));
  if (mantissa.size() > 2) digits += mantissa.substr(2);
  append_fixed(out, digits, exponent);
}

std::optional<std::int64_t> parse_integer(std::string_view text) {
  if (!text.empty() && text.front() == '+') {
    text.remove_prefix(1);
    if (text.empty() || !is_digit(text.front())) return std::nullopt;
  }
  std::int64_t value = 0;
  const char* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, value);
  if (parsed.ec != std::errc() || parsed.ptr != end) return std::nullopt;
  return value;
}

}  // namespace lockstep::api
