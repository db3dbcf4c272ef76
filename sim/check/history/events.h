// Rules that the history parsers share. A parser must not skip what it does not understand: a
// checker that sees only a part of a history can call an invalid history valid.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "sim/check/history/history_text.h"

namespace lockstep::check {

// Calls `take` for each map of the text: the maps follow one another or stand in lists. An error of
// `take` is returned with the map's line in front.
Status for_each_map(std::string_view text, const std::function<Status(const Datum&)>& take);

// Fails if one of the `known` keys occurs twice in `map`, or is missing while another key looks
// like a misspelling of it. Other keys are annotations and are allowed.
Status check_keys(const Datum& map, std::span<const std::string_view> known);

// Whether a Jepsen event belongs to the nemesis and is therefore skipped. Fails if its process is
// neither the nemesis nor a number.
Result<bool> is_nemesis_event(const Datum& event);

// Neither a list nor a map.
bool is_scalar(const Datum& datum);

// A short, printable form of a value for an error message.
std::string excerpt(const Datum& datum);

}  // namespace lockstep::check
