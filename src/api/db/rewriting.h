// What rqlite makes of a statement before it logs it (its documentation, "Non-deterministic
// functions"): chance and the time as constants. Only /db/sql shows that. No entry of ours needs
// it, as both are settled while it is applied. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"

namespace lockstep::api {

// With a number for each random() that is not in an ORDER BY, unless `rng` is null; and with the
// Julian day of `now`, if there is one, for each 'now' that is given to a function of dates.
std::string rewritten(std::string_view sql, Rng* rng, std::optional<WallTime> now);

}  // namespace lockstep::api
