#include "base/duration.h"

#include <algorithm>
#include <cstdint>

namespace lockstep {
namespace {

constexpr std::uint64_t kDurationMax = std::uint64_t{1} << 63;  // magnitude; negative only

struct Unit {
  std::string_view name;
  std::uint64_t nanoseconds;
};
constexpr Unit kUnits[] = {
    {"ns", 1},
    {"us", 1'000},
    {"\xc2\xb5s", 1'000},  // U+00B5 micro sign
    {"\xce\xbcs", 1'000},  // U+03BC Greek mu
    {"ms", 1'000'000},
    {"s", 1'000'000'000},
    {"m", 60'000'000'000},
    {"h", 3'600'000'000'000},
};
// Settings accept these too. A name of more than one letter may have a plural s.
constexpr Unit kSettingUnits[] = {
    {"msec", 1'000'000},         {"millisecond", 1'000'000},  {"sec", 1'000'000'000},
    {"second", 1'000'000'000},   {"min", 60'000'000'000},     {"minute", 60'000'000'000},
    {"hr", 3'600'000'000'000},   {"hour", 3'600'000'000'000}, {"d", 86'400'000'000'000},
    {"day", 86'400'000'000'000}, {"w", 604'800'000'000'000},  {"week", 604'800'000'000'000},
};

using UnitLookup = const Unit* (*)(std::string_view name);

bool is_decimal_digit(char c) {
  return c >= '0' && c <= '9';
}

const Unit* find_unit(std::string_view name) {
  for (const auto& unit : kUnits) {
    if (unit.name == name) return &unit;
  }
  return nullptr;
}

const Unit* find_setting_unit(std::string_view written) {
  if (written.starts_with(' ')) written.remove_prefix(1);
  if (written.ends_with(' ')) written.remove_suffix(1);
  if (written == "M") return nullptr;
  std::string name(written);
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (const Unit* unit = find_unit(name)) return unit;
  if (name.size() > 2 && name.ends_with('s')) name.pop_back();
  const auto* unit = std::ranges::find(kSettingUnits, std::string_view(name), &Unit::name);
  return unit == std::end(kSettingUnits) ? nullptr : unit;
}

// Takes leading digits off `text`; empty if their value passes 2^63.
std::optional<std::uint64_t> take_integer(std::string_view& text) {
  std::uint64_t value = 0;
  while (!text.empty() && is_decimal_digit(text.front())) {
    if (value > kDurationMax / 10) return std::nullopt;
    value = value * 10 + static_cast<std::uint64_t>(text.front() - '0');
    if (value > kDurationMax) return std::nullopt;
    text.remove_prefix(1);
  }
  return value;
}

// A decimal fraction: digits / scale. Digits that would not fit change less than a nanosecond and
// are skipped.
struct Fraction {
  std::uint64_t digits = 0;
  std::uint64_t scale = 1;
};

Fraction take_fraction(std::string_view& text) {
  Fraction fraction;
  while (!text.empty() && is_decimal_digit(text.front())) {
    if (fraction.scale < 1'000'000'000'000'000'000) {
      fraction.digits = fraction.digits * 10 + static_cast<std::uint64_t>(text.front() - '0');
      fraction.scale *= 10;
    }
    text.remove_prefix(1);
  }
  return fraction;
}

// One "number unit" pair in nanoseconds.
std::optional<std::uint64_t> take_part(std::string_view& text, UnitLookup lookup) {
  const std::size_t before = text.size();
  const auto whole = take_integer(text);
  if (!whole) return std::nullopt;
  bool any_digit = text.size() != before;
  Fraction fraction;
  if (!text.empty() && text.front() == '.') {
    text.remove_prefix(1);
    const std::size_t fraction_before = text.size();
    fraction = take_fraction(text);
    any_digit = any_digit || text.size() != fraction_before;
  }
  if (!any_digit) return std::nullopt;
  std::size_t name_size = 0;
  while (name_size < text.size() && text[name_size] != '.' && !is_decimal_digit(text[name_size])) {
    ++name_size;
  }
  const Unit* unit = lookup(text.substr(0, name_size));
  if (unit == nullptr) return std::nullopt;
  text.remove_prefix(name_size);
  if (*whole > kDurationMax / unit->nanoseconds) return std::nullopt;
  __extension__ using Wide = unsigned __int128;
  const auto part =
      static_cast<std::uint64_t>(Wide{fraction.digits} * unit->nanoseconds / fraction.scale);
  const std::uint64_t value = *whole * unit->nanoseconds + part;
  if (value > kDurationMax) return std::nullopt;
  return value;
}

std::optional<Duration> parse_with_units(std::string_view text, UnitLookup lookup) {
  bool negative = false;
  if (!text.empty() && (text.front() == '-' || text.front() == '+')) {
    negative = text.front() == '-';
    text.remove_prefix(1);
  }
  if (text == "0") return Duration::zero();
  if (text.empty()) return std::nullopt;
  std::uint64_t sum = 0;
  while (!text.empty()) {
    const auto part = take_part(text, lookup);
    if (!part || *part > kDurationMax - sum) return std::nullopt;
    sum += *part;
  }
  if (negative) return Duration(static_cast<std::int64_t>(~sum + 1));
  if (sum >= kDurationMax) return std::nullopt;
  return Duration(static_cast<std::int64_t>(sum));
}

// value / 10^digits without trailing zeros: "1.5", "2".
void append_decimal(std::string& out, std::uint64_t value, int digits) {
  std::uint64_t scale = 1;
  for (int i = 0; i < digits; ++i) scale *= 10;
  out += std::to_string(value / scale);
  std::uint64_t rest = value % scale;
  if (rest == 0) return;
  out += '.';
  while (rest != 0) {
    scale /= 10;
    out += static_cast<char>('0' + rest / scale);
    rest %= scale;
  }
}

}  // namespace

std::string to_string(Duration duration) {
  const std::int64_t count = duration.count();
  if (count == 0) return "0s";
  std::string out = count < 0 ? "-" : "";
  const auto value =
      count < 0 ? ~static_cast<std::uint64_t>(count) + 1 : static_cast<std::uint64_t>(count);
  if (value < 1'000) return out + std::to_string(value) + "ns";
  if (value < 1'000'000) {
    append_decimal(out, value, 3);
    return out + "\xc2\xb5s";
  }
  if (value < 1'000'000'000) {
    append_decimal(out, value, 6);
    return out + "ms";
  }
  constexpr std::uint64_t kMinute = 60'000'000'000;
  const std::uint64_t minutes = value / kMinute;
  if (minutes >= 60) out += std::to_string(minutes / 60) + 'h';
  if (minutes > 0) out += std::to_string(minutes % 60) + 'm';
  append_decimal(out, value % kMinute, 9);
  return out + "s";
}

std::optional<Duration> parse_signed_duration(std::string_view text) {
  return parse_with_units(text, find_unit);
}

Result<Duration> parse_duration(std::string_view text) {
  const auto duration = parse_with_units(text, find_setting_unit);
  if (duration && !text.starts_with('-')) return *duration;
  return fail(Errc::invalid, "\"" + std::string(text) +
                                 "\" is not a valid duration (examples: 300ms, 1.5s, 1h30m, 7d)");
}

}  // namespace lockstep
