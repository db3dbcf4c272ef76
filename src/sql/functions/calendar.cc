#include "sql/functions/calendar.h"

#include <fmt/format.h>

#include <chrono>

#include "sql/functions/text_scanner.h"

namespace lockstep::sql::functions {
namespace {

constexpr std::chrono::sys_days kFirstDay = std::chrono::year(1) / 1 / 1;
constexpr std::int64_t kDaysInRange =
    (std::chrono::sys_days(std::chrono::year(10'000) / 1 / 1) - kFirstDay).count();

std::chrono::year_month_day to_chrono(CivilDate date) {
  return std::chrono::year(date.year) / date.month / date.day;
}

std::optional<std::int64_t> scan_date(TextScanner& text) {
  const auto year = text.number(1, 9999);
  if (!year || !text.skip('-')) return std::nullopt;
  const auto month = text.number(1, 12);
  if (!month || !text.skip('-')) return std::nullopt;
  const auto day = text.number(1, 31);
  if (!day || !to_chrono({*year, *month, *day}).ok()) return std::nullopt;
  return days_of({*year, *month, *day});
}

// Consumes at most six digits of a fraction.
std::optional<std::int64_t> scan_time(TextScanner& text) {
  const auto hour = text.number(0, 23);
  if (!hour || !text.skip(':')) return std::nullopt;
  const auto minute = text.number(0, 59);
  if (!minute || !text.skip(':')) return std::nullopt;
  const auto second = text.number(0, 59);
  if (!second) return std::nullopt;
  std::int64_t micros =
      *hour * kMicrosPerHour + *minute * kMicrosPerMinute + *second * kMicrosPerSecond;
  if (!text.skip('.')) return micros;
  std::int64_t unit = kMicrosPerSecond;
  for (const char digit : text.take('0', '9', 6)) {
    unit /= 10;
    micros += (digit - '0') * unit;
  }
  // Django ignores what follows the sixth digit, such as nanoseconds or "Z".
  if (unit == 1) text.take('0', 'z');
  return micros;
}

}  // namespace

std::int64_t days_of(CivilDate date) {
  return (std::chrono::sys_days(to_chrono(date)) - kFirstDay).count();
}

CivilDate date_of(std::int64_t days) {
  const std::chrono::year_month_day date(kFirstDay + std::chrono::days(days));
  return {.year = static_cast<int>(date.year()),
          .month = static_cast<int>(static_cast<unsigned>(date.month())),
          .day = static_cast<int>(static_cast<unsigned>(date.day()))};
}

// The first day is a Monday.
int days_since_monday(std::int64_t days) {
  return static_cast<int>(days - floor_divide(days, 7) * 7);
}

Result<Moment> add_micros(Moment moment, __int128 micros) {
  const __int128 sum = moment.micros + micros;
  if (sum < 0 || sum >= kDaysInRange * kMicrosPerDay)
    return fail(Errc::invalid, fmt::format("the result for {} is outside the years 1 to 9999",
                                           format_moment(moment)));
  return Moment{.micros = static_cast<std::int64_t>(sum), .has_time = moment.has_time};
}

std::optional<Moment> parse_moment(std::string_view text) {
  TextScanner scanner(text);
  const bool is_indented = !scanner.take(' ', ' ').empty();
  const auto days = scan_date(scanner);
  if (!days) return std::nullopt;
  if (scanner.at_end() && !is_indented) return Moment{.micros = *days * kMicrosPerDay};
  if (scanner.take(' ', ' ').empty()) return std::nullopt;
  const auto time_of_day = scan_time(scanner);
  if (!time_of_day) return std::nullopt;
  if (scanner.skip('+') || scanner.skip('-')) scanner.take('0', ':');
  scanner.take(' ', ' ');
  if (!scanner.at_end()) return std::nullopt;
  return Moment{.micros = *days * kMicrosPerDay + *time_of_day, .has_time = true};
}

std::optional<std::int64_t> parse_time_of_day(std::string_view text) {
  TextScanner scanner(text);
  scanner.take(' ', ' ');
  const auto micros = scan_time(scanner);
  scanner.take(' ', ' ');
  return scanner.at_end() ? micros : std::nullopt;
}

std::string format_moment(Moment moment) {
  const CivilDate date = date_of(moment.days());
  std::string text = fmt::format("{:04}-{:02}-{:02}", date.year, date.month, date.day);
  if (moment.has_time) text.append(" ").append(format_time_of_day(moment.time_of_day()));
  return text;
}

std::string format_time_of_day(std::int64_t micros) {
  std::string text = fmt::format("{:02}:{:02}:{:02}", micros / kMicrosPerHour,
                                 micros / kMicrosPerMinute % 60, micros / kMicrosPerSecond % 60);
  if (micros % kMicrosPerSecond != 0) text += fmt::format(".{:06}", micros % kMicrosPerSecond);
  return text;
}

}  // namespace lockstep::sql::functions
