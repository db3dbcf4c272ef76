// Time zones. A node has no time zone database, because its copy could differ from another node's.
// A zone is a fixed offset, or the caller spells out its rules:
//
//   NAME;OFFSETS;CHANGES;YEARLY
//
//   NAME     Any text without ";". It is only for the reader.
//   OFFSETS  Up to 26 offsets in seconds east of UTC, separated by ",". The first one is in force
//            before the first change.
//   CHANGES  For each change, the seconds since the previous one in base 36 (0-9, a-z), and then
//            the new offset: "A" is the first of OFFSETS. The first change counts from 0001-01-01
//            00:00:00 UTC.
//   YEARLY   A POSIX TZ string (RFC 8536, section 3.3) that holds after the last change. If it is
//            empty, the last offset stays.
//
// Rules can be stored in a schema, so this format may only be extended. Times are seconds as in
// sql/functions/calendar.h. The fuzz target is fuzz/fuzz_dates.cc.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/result.h"

namespace lockstep::sql::functions {

// The seconds east of UTC of "UTC", "UTC+05:30", "-0800", "+03" and the like.
std::optional<int> parse_fixed_offset(std::string_view name);

// The clock on which a time was read.
enum class ClockKind { utc, local };

// The day and local time of a change that happens each year.
struct YearlyChange {
  enum class Form { weekday_of_month, day_without_leap_day, day_from_zero };
  Form form = Form::day_from_zero;
  int month = 0;
  int week = 0;  // 5 is the last.
  int day = 0;   // Of the week, from Sunday; or of the year.
  int seconds = 0;
};

struct YearlyRule {
  int standard_offset = 0;
  int summer_offset = 0;  // Equal to the standard offset if nothing changes.
  YearlyChange start;
  YearlyChange end;
};

// It allocates nothing, so that a statement's memory limit covers all of it.
class ZoneRules {
 public:
  static constexpr std::size_t kChangesMax = 1000;

  // Call this once. If it fails, the object must not be used.
  Status parse(std::string_view text);
  // The seconds east of UTC at a time of the years 1 to 9999. A local time that a change skips or
  // repeats has the offset from before the change, as with fold=0 in Python.
  [[nodiscard]] int offset_at(std::int64_t seconds, ClockKind clock) const;

 private:
  bool parse_offsets(std::string_view text);
  bool parse_changes(std::string_view text);
  [[nodiscard]] int offset_after(std::size_t changes) const;

  std::array<int, 26> offsets_{};
  std::size_t offset_count_ = 0;
  std::array<std::int64_t, kChangesMax> change_times_{};
  std::array<std::uint8_t, kChangesMax> change_offsets_{};  // Indexes into offsets_.
  std::size_t change_count_ = 0;
  std::optional<YearlyRule> yearly_;
};

}  // namespace lockstep::sql::functions
