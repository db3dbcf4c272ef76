#include "sql/functions/zone.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "sql/functions/calendar.h"
#include "sql/functions/call.h"
#include "sql/functions/text_scanner.h"

namespace lockstep::sql::functions {
namespace {

constexpr int kSecondsPerHour = 3600;

// Reads "[+-]H[:M[:S]]".
std::optional<int> scan_posix_seconds(TextScanner& text, int hours_max) {
  const bool is_negative = text.skip('-');
  if (!is_negative) text.skip('+');
  const auto hours = text.number(0, hours_max);
  if (!hours) return std::nullopt;
  int seconds = *hours * kSecondsPerHour;
  for (int unit = 60; unit > 0 && text.skip(':'); unit /= 60) {
    const auto count = text.number(0, 59);
    if (!count) return std::nullopt;
    seconds += *count * unit;
  }
  return is_negative ? -seconds : seconds;
}

bool skip_abbreviation(TextScanner& text) {
  if (!text.skip('<')) return !text.take('A', 'z').empty();
  while (!text.take('+', '9').empty() || !text.take('A', 'z').empty()) {
  }
  return text.skip('>');
}

// Reads ",Mm.w.d", ",Jn" or ",n", and an optional "/time".
std::optional<YearlyChange> scan_yearly_change(TextScanner& text) {
  if (!text.skip(',')) return std::nullopt;
  YearlyChange change;
  std::optional<int> day;
  if (text.skip('M')) {
    const auto month = text.number(1, 12);
    if (!month || !text.skip('.')) return std::nullopt;
    const auto week = text.number(1, 5);
    if (!week || !text.skip('.')) return std::nullopt;
    change = {.form = YearlyChange::Form::weekday_of_month, .month = *month, .week = *week};
    day = text.number(0, 6);
  } else if (text.skip('J')) {
    change.form = YearlyChange::Form::day_without_leap_day;
    day = text.number(1, 365);
  } else {
    day = text.number(0, 365);
  }
  const std::optional<int> seconds =
      text.skip('/') ? scan_posix_seconds(text, 167) : 2 * kSecondsPerHour;
  if (!day || !seconds) return std::nullopt;
  change.day = *day;
  change.seconds = *seconds;
  return change;
}

// POSIX counts offsets westwards.
std::optional<YearlyRule> parse_yearly_rule(std::string_view rule) {
  TextScanner text(rule);
  if (!skip_abbreviation(text)) return std::nullopt;
  const auto standard = scan_posix_seconds(text, 24);
  if (!standard) return std::nullopt;
  if (text.at_end()) return YearlyRule{-*standard, -*standard, {}, {}};
  if (!skip_abbreviation(text)) return std::nullopt;
  const std::optional<int> summer =
      text.rest().starts_with(',') ? *standard - kSecondsPerHour : scan_posix_seconds(text, 24);
  const auto start = scan_yearly_change(text);
  const auto end = scan_yearly_change(text);
  if (!summer || !start || !end || !text.at_end()) return std::nullopt;
  return YearlyRule{-*standard, -*summer, *start, *end};
}

std::int64_t day_of_change(const YearlyChange& change, int year) {
  constexpr int kFirstOfMarch = 60;
  switch (change.form) {
    case YearlyChange::Form::day_from_zero:
      return days_of({year, 1, 1}) + change.day;
    case YearlyChange::Form::day_without_leap_day:
      return change.day < kFirstOfMarch ? days_of({year, 1, 1}) + change.day - 1
                                        : days_of({year, 3, 1}) + change.day - kFirstOfMarch;
    case YearlyChange::Form::weekday_of_month:
      break;
  }
  const std::int64_t first = days_of({year, change.month, 1});
  const int later = (change.day + 6 - days_since_monday(first)) % 7 + 7 * (change.week - 1);
  return date_of(first + later).month == change.month ? first + later : first + later - 7;
}

// The first time on `clock` that has the new offset.
std::int64_t effective_time(std::int64_t utc, int before, int after, ClockKind clock) {
  return clock == ClockKind::utc ? utc : utc + std::max(before, after);
}

int yearly_offset_at(const YearlyRule& rule, std::int64_t seconds, ClockKind clock) {
  int offset = rule.standard_offset;
  if (rule.summer_offset == offset) return offset;
  std::int64_t latest = std::numeric_limits<std::int64_t>::min();
  const auto consider = [&](const YearlyChange& change, int year, int before, int after) {
    const std::int64_t utc = day_of_change(change, year) * kSecondsPerDay + change.seconds - before;
    const std::int64_t from = effective_time(utc, before, after, clock);
    if (from > seconds || from < latest) return;
    latest = from;
    offset = after;
  };
  // A change of one year can fall into the next or the previous one.
  const int this_year = date_of(floor_divide(seconds, kSecondsPerDay)).year;
  for (int year = this_year - 1; year <= this_year + 1; ++year) {
    consider(rule.start, year, rule.standard_offset, rule.summer_offset);
    consider(rule.end, year, rule.summer_offset, rule.standard_offset);
  }
  return offset;
}

}  // namespace

std::optional<int> parse_fixed_offset(std::string_view name) {
  if (name == "UTC" || name == "Etc/UTC" || name == "GMT") return 0;
  TextScanner text(name.starts_with("UTC") ? name.substr(3) : name);
  const bool is_west = text.skip('-');
  if (!is_west && !text.skip('+')) return std::nullopt;
  const auto hours = text.number(0, 23, 2);
  if (!hours) return std::nullopt;
  int seconds = *hours * kSecondsPerHour;
  for (int unit = 60; unit > 0 && !text.at_end(); unit /= 60) {
    text.skip(':');
    const auto count = text.number(0, 59, 2);
    if (!count) return std::nullopt;
    seconds += *count * unit;
  }
  if (!text.at_end()) return std::nullopt;
  return is_west ? -seconds : seconds;
}

Status ZoneRules::parse(std::string_view text) {
  if (!text.contains(';'))
    return fail(Errc::invalid,
                fmt::format("unknown time zone {}: the server has no time zone database. Pass "
                            "'UTC', an offset such as 'UTC+05:30', or the zone's rules, as the "
                            "back end lockstep.django does",
                            excerpt(text)));
  const auto malformed = [text](std::string_view what) {
    return fail(Errc::invalid,
                fmt::format("the time zone rules {} are malformed: {}", excerpt(text), what));
  };
  if (std::ranges::count(text, ';') != 3) return malformed("expected NAME;OFFSETS;CHANGES;YEARLY");
  std::string_view rest = text;
  const auto next_field = [&rest] {
    const std::size_t end = rest.find(';');
    return std::exchange(rest, rest.substr(end + 1)).substr(0, end);
  };
  next_field();
  if (!parse_offsets(next_field()))
    return malformed("OFFSETS must be at most 26 numbers of seconds, each less than a day");
  if (!parse_changes(next_field()))
    return malformed(
        fmt::format("CHANGES must be at most {} base-36 numbers, each with the letter of an offset",
                    kChangesMax));
  if (rest.empty())
    return offset_count_ > 0 ? Status() : malformed("OFFSETS and YEARLY are both empty");
  yearly_ = parse_yearly_rule(rest);
  return yearly_ ? Status() : malformed("YEARLY is not a POSIX TZ string");
}

bool ZoneRules::parse_offsets(std::string_view text) {
  for (TextScanner scanner(text); !scanner.at_end();) {
    if (offset_count_ == offsets_.size() || (offset_count_ > 0 && !scanner.skip(','))) return false;
    const bool is_west = scanner.skip('-');
    const auto seconds = scanner.number(0, kSecondsPerDay - 1);
    if (!seconds) return false;
    offsets_[offset_count_++] = is_west ? -*seconds : *seconds;
  }
  return true;
}

bool ZoneRules::parse_changes(std::string_view text) {
  constexpr std::size_t kDigitsMax = 8;  // Enough for 89,000 years, and no sum can overflow.
  std::int64_t seconds = 0;
  while (!text.empty()) {
    const std::size_t digits = text.find_first_not_of("0123456789abcdefghijklmnopqrstuvwxyz");
    if (digits == 0 || digits > kDigitsMax || change_count_ == kChangesMax) return false;
    const int offset = text[digits] - 'A';
    if (offset < 0 || std::cmp_greater_equal(offset, offset_count_)) return false;
    std::int64_t elapsed = 0;
    std::from_chars(text.data(), text.data() + digits, elapsed, 36);
    seconds += elapsed;
    change_times_[change_count_] = seconds;
    change_offsets_[change_count_++] = static_cast<std::uint8_t>(offset);
    text.remove_prefix(digits + 1);
  }
  return true;
}

int ZoneRules::offset_after(std::size_t changes) const {
  return offsets_[changes == 0 ? 0 : change_offsets_[changes - 1]];
}

int ZoneRules::offset_at(std::int64_t seconds, ClockKind clock) const {
  // Bad rules need not be sorted by local time, which std::partition_point would require.
  std::size_t passed = 0;
  for (std::size_t end = change_count_; passed < end;) {
    const std::size_t middle = (passed + end) / 2;
    const std::int64_t from = effective_time(change_times_[middle], offset_after(middle),
                                             offset_after(middle + 1), clock);
    if (from <= seconds)
      passed = middle + 1;
    else
      end = middle;
  }
  if (passed == change_count_ && yearly_) return yearly_offset_at(*yearly_, seconds, clock);
  return offset_after(passed);
}

}  // namespace lockstep::sql::functions
