// Reads the fields of a date, a time or a time zone from left to right.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace lockstep::sql::functions {

class TextScanner {
 public:
  explicit TextScanner(std::string_view text) : rest_(text) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }
  [[nodiscard]] bool at_end() const { return rest_.empty(); }

  // Consumes the next character if it is `expected`.
  bool skip(char expected) {
    if (!rest_.starts_with(expected)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  // Consumes and returns the characters from `first` to `last` that come next, up to `count_max`.
  std::string_view take(char first, char last, std::size_t count_max = std::string_view::npos) {
    std::size_t count = 0;
    const std::size_t end = std::min(count_max, rest_.size());
    while (count < end && rest_[count] >= first && rest_[count] <= last) ++count;
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return taken;
  }
  // Consumes one to `digits_max` decimal digits. Fails unless their value is from `min` to `max`.
  std::optional<int> number(int min, int max, std::size_t digits_max = 9) {
    const std::string_view digits = take('0', '9', digits_max);
    std::int64_t value = 0;
    for (const char digit : digits) value = value * 10 + (digit - '0');
    if (digits.empty() || value < min || value > max) return std::nullopt;
    return static_cast<int>(value);
  }

 private:
  std::string_view rest_;
};

}  // namespace lockstep::sql::functions
