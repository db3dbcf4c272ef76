// Dates and times of the years 1 to 9999 in the proleptic Gregorian calendar, and the text in which
// Django stores them. Days, seconds and microseconds are counted from 0001-01-01 00:00:00.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::sql::functions {

inline constexpr std::int64_t kSecondsPerDay = 86'400;
inline constexpr std::int64_t kMicrosPerSecond = 1'000'000;
inline constexpr std::int64_t kMicrosPerMinute = 60 * kMicrosPerSecond;
inline constexpr std::int64_t kMicrosPerHour = 60 * kMicrosPerMinute;
inline constexpr std::int64_t kMicrosPerDay = 24 * kMicrosPerHour;

// The quotient, rounded down. `divisor` is positive.
template <typename T>
constexpr T floor_divide(T dividend, std::int64_t divisor) {
  return dividend / divisor - (dividend % divisor < 0 ? 1 : 0);
}

struct CivilDate {
  int year;
  int month;
  int day;
};

// These three also work for some years before and after the range.
std::int64_t days_of(CivilDate date);
CivilDate date_of(std::int64_t days);
int days_since_monday(std::int64_t days);

struct Moment {
  std::int64_t micros = 0;
  bool has_time = false;  // A date alone stands for its midnight.

  [[nodiscard]] std::int64_t days() const { return micros / kMicrosPerDay; }
  [[nodiscard]] std::int64_t time_of_day() const { return micros % kMicrosPerDay; }
};

// Fails if the sum is outside the range of years.
Result<Moment> add_micros(Moment moment, __int128 micros);

// Reads "Y-M-D" or "Y-M-D H:M:S[.F]". As in Django, an offset after the time is ignored.
std::optional<Moment> parse_moment(std::string_view text);
// Reads "H:M:S[.F]", and returns the microseconds since midnight.
std::optional<std::int64_t> parse_time_of_day(std::string_view text);

// These write what the parsers read. A fraction has six digits, and is left out if it is zero.
std::string format_moment(Moment moment);
std::string format_time_of_day(std::int64_t micros);

}  // namespace lockstep::sql::functions
