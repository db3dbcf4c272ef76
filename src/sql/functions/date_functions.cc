// Django's functions that extract, truncate and cast dates and times. Those with zones take two as
// their last arguments: the zone of the result, and the zone in which the value is stored.
#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <string_view>

#include "sql/functions/calendar.h"
#include "sql/functions/definitions.h"
#include "sql/functions/zone.h"

namespace lockstep::sql::functions {
namespace {

// The offset of the zone that argument `index` names. It is empty if the call has failed.
Result<std::optional<int>> zone_offset(Call& call, int index, std::int64_t micros,
                                       ClockKind clock) {
  const ZoneRules* rules = call.kept<ZoneRules>(index);
  if (rules == nullptr) {
    if (const auto fixed = parse_fixed_offset(call.text(index))) return fixed;
    ZoneRules* const parsed = call.keep<ZoneRules>(index);
    if (parsed == nullptr) return std::nullopt;
    TRY(parsed->parse(call.text(index)));
    rules = parsed;
  }
  return rules->offset_at(floor_divide(micros, kMicrosPerSecond), clock);
}

std::optional<Moment> moment_argument(Call& call, int index) {
  return call.type(index) == SQLITE_TEXT ? parse_moment(call.text(index)) : std::nullopt;
}

// Argument `index`, converted between the two zones that follow it. It is empty if the argument is
// not a date, or if the call has failed.
Result<std::optional<Moment>> zoned_argument(Call& call, int index) {
  const int wanted = index + 1;
  const int stored = index + 2;
  const std::optional<Moment> moment = moment_argument(call, index);
  if (!moment || !moment->has_time || call.type(wanted) == SQLITE_NULL ||
      call.text(wanted) == call.text(stored))
    return moment;
  if (call.type(stored) == SQLITE_NULL)
    return fail(Errc::invalid, "the last argument must be the time zone of the value, not NULL");
  TRY_ASSIGN(const auto from, zone_offset(call, stored, moment->micros, ClockKind::local));
  if (!from) return std::nullopt;
  const std::int64_t utc = moment->micros - *from * kMicrosPerSecond;
  TRY_ASSIGN(const auto to, zone_offset(call, wanted, utc, ClockKind::utc));
  if (!to) return std::nullopt;
  return add_micros(*moment, (*to - *from) * kMicrosPerSecond);
}

std::optional<std::int64_t> time_part(std::string_view part, std::int64_t time_of_day) {
  if (part == "hour") return time_of_day / kMicrosPerHour;
  if (part == "minute") return time_of_day / kMicrosPerMinute % 60;
  if (part == "second") return time_of_day / kMicrosPerSecond % 60;
  if (part == "microsecond") return time_of_day % kMicrosPerSecond;
  return std::nullopt;
}

std::optional<std::int64_t> moment_part(std::string_view part, Moment moment) {
  const CivilDate date = date_of(moment.days());
  if (part == "year") return date.year;
  if (part == "quarter") return (date.month + 2) / 3;
  if (part == "month") return date.month;
  if (part == "day") return date.day;
  const int weekday = days_since_monday(moment.days());
  if (part == "iso_week_day") return weekday + 1;
  if (part == "week_day") return (weekday + 1) % 7 + 1;
  // An ISO week belongs to the year of its Thursday.
  const std::int64_t thursday = moment.days() - weekday + 3;
  if (part == "iso_year") return date_of(thursday).year;
  if (part == "week") return (thursday - days_of({date_of(thursday).year, 1, 1})) / 7 + 1;
  return time_part(part, moment.time_of_day());
}

std::optional<std::int64_t> first_day_of(std::string_view unit, std::int64_t days) {
  const CivilDate date = date_of(days);
  if (unit == "year") return days_of({date.year, 1, 1});
  if (unit == "quarter") return days_of({date.year, (date.month - 1) / 3 * 3 + 1, 1});
  if (unit == "month") return days_of({date.year, date.month, 1});
  if (unit == "week") return days - days_since_monday(days);
  if (unit == "day") return days;
  return std::nullopt;
}

std::optional<std::int64_t> round_time_down(std::string_view unit, std::int64_t micros) {
  if (unit == "hour") return micros - micros % kMicrosPerHour;
  if (unit == "minute") return micros - micros % kMicrosPerMinute;
  if (unit == "second") return micros - micros % kMicrosPerSecond;
  return std::nullopt;
}

Status unknown_part(Call& call, std::string_view known) {
  return fail(Errc::invalid,
              fmt::format("argument 1 is {}, but must be one of {}", excerpt(call.text(0)), known));
}

Status return_moment_part(Call& call, std::optional<Moment> moment) {
  if (!moment) return {};
  const auto value = moment_part(call.text(0), *moment);
  if (!value)
    return unknown_part(call,
                        "year, iso_year, quarter, month, week, day, week_day, iso_week_day, hour, "
                        "minute, second, microsecond");
  call.return_integer(*value);
  return {};
}

Status date_extract(Call& call) {
  return return_moment_part(call, moment_argument(call, 1));
}

Status datetime_extract(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 1));
  return return_moment_part(call, moment);
}

Status time_extract(Call& call) {
  const auto time_of_day = parse_time_of_day(call.text(1));
  if (!time_of_day || call.type(1) != SQLITE_TEXT) return {};
  const auto value = time_part(call.text(0), *time_of_day);
  if (!value) return unknown_part(call, "hour, minute, second, microsecond");
  call.return_integer(*value);
  return {};
}

Status date_trunc(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 1));
  if (!moment) return {};
  const auto day = first_day_of(call.text(0), moment->days());
  if (!day) return unknown_part(call, "year, quarter, month, week, day");
  call.return_text(format_moment({.micros = *day * kMicrosPerDay}));
  return {};
}

Status datetime_trunc(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 1));
  if (!moment) return {};
  const auto day = first_day_of(call.text(0), moment->days());
  const auto micros = day ? *day * kMicrosPerDay : round_time_down(call.text(0), moment->micros);
  if (!micros) return unknown_part(call, "year, quarter, month, week, day, hour, minute, second");
  call.return_text(format_moment({.micros = *micros, .has_time = true}));
  return {};
}

Status time_trunc(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 1));
  const auto time_of_day = moment ? moment->time_of_day() : parse_time_of_day(call.text(1));
  if (!time_of_day || call.type(1) != SQLITE_TEXT) return {};
  const auto micros = round_time_down(call.text(0), *time_of_day);
  if (!micros) return unknown_part(call, "hour, minute, second");
  call.return_text(format_time_of_day(*micros));
  return {};
}

Status cast_date(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 0));
  if (moment) call.return_text(format_moment({.micros = moment->micros}));
  return {};
}

Status cast_time(Call& call) {
  TRY_ASSIGN(const auto moment, zoned_argument(call, 0));
  if (moment) call.return_text(format_time_of_day(moment->time_of_day()));
  return {};
}

constexpr int kZoneArguments = 2;
constexpr Scalar kDateFunctions[] = {
    {"django_date_extract", 2, &date_extract},
    {"django_datetime_extract", 4, &datetime_extract, kZoneArguments},
    {"django_time_extract", 2, &time_extract},
    {"django_date_trunc", 4, &date_trunc, kZoneArguments},
    {"django_datetime_trunc", 4, &datetime_trunc, kZoneArguments},
    {"django_time_trunc", 4, &time_trunc, kZoneArguments},
    {"django_datetime_cast_date", 3, &cast_date, kZoneArguments},
    {"django_datetime_cast_time", 3, &cast_time, kZoneArguments}};

}  // namespace

std::span<const Scalar> date_functions() {
  return kDateFunctions;
}

}  // namespace lockstep::sql::functions
