// Durations as Go programs read and print them ("300ms", "1.5s", "1h30m", "0"), because rqlite's
// flags are written that way.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"

namespace lockstep {

// Parses like Go's time.ParseDuration: "300ms", "-1.5h", "2h45m". Only "0" needs no unit, and
// fractions of a nanosecond are dropped. Returns nothing if the text is invalid or out of range.
std::optional<Duration> parse_signed_duration(std::string_view text);
// Parses the duration of a setting. Besides Go's forms it accepts days and weeks, the names of
// units in any case, and spaces: "7d", "1h 30min", "30 days". A day is 24 hours. "M" is refused,
// because it may mean months. Errc::invalid: "X is not a valid duration", also for a negative one.
Result<Duration> parse_duration(std::string_view text);
// "300ms", "3s", "2m0s", "1h0m0s", as Go prints them.
std::string to_string(Duration duration);

}  // namespace lockstep
