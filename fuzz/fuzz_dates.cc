// The parsers behind the added SQL functions. Each line of the input is read as a date, a time, a
// time zone and a regular expression. A date must survive being written and read again, and a zone
// must give a plausible offset at every date of the input.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ranges>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "sql/functions/calendar.h"
#include "sql/functions/python_pattern.h"
#include "sql/functions/zone.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace lockstep::sql::functions;
  std::vector<std::int64_t> times{0, days_of({9999, 12, 31}) * kSecondsPerDay + kSecondsPerDay - 1};
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const auto range : std::views::split(input, '\n')) {
    const std::string_view line(range.begin(), range.end());
    if (const auto moment = parse_moment(line)) {
      const auto again = parse_moment(format_moment(*moment));
      CHECK(again && again->micros == moment->micros && again->has_time == moment->has_time);
      times.push_back(moment->micros / kMicrosPerSecond);
    }
    if (const auto micros = parse_time_of_day(line))
      CHECK(parse_time_of_day(format_time_of_day(*micros)) == micros);
    if (const auto offset = parse_fixed_offset(line)) CHECK(std::abs(*offset) < kSecondsPerDay);
    CHECK(translate_pattern(line).text.size() <= 2 * line.size());
    ZoneRules rules;
    if (!rules.parse(line)) continue;
    for (const std::int64_t seconds : times)
      for (const ClockKind clock : {ClockKind::utc, ClockKind::local})
        CHECK(std::abs(rules.offset_at(seconds, clock)) < 2 * kSecondsPerDay);
  }
  return 0;
}
