// What kinds of flags there are: how each reads its value into the Config, and how the help shows
// it.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "host/config/flags.h"

namespace lockstep::host::flag_kinds {

using Text = std::string_view;

// Setters return what is wrong with the value, or nothing.
using Trouble = std::optional<std::string>;

struct Flag {
  Text name;
  Text argument;  // "" for booleans
  std::string meaning;
  std::function<Trouble(Config&, Text)> set;
  std::function<std::string(const Config&)> show;  // the default; "" is not shown
};

Flag text(Text name, Text argument, Text meaning, std::string Config::* member);
Flag number(Text name, Text meaning, std::uint64_t Config::* member);
Flag size(Text name, Text meaning, std::uint64_t Config::* member);
Flag duration(Text name, Text meaning, Duration Config::* member);
Flag boolean(Text name, Text meaning, bool Config::* member);
// That flag of that member, which refuses 0.
Flag positive(Flag flag, Duration Config::* member);
// One of rqlite's that tunes what is not there: accepted, and the log says `why` it has no effect.
Flag idle(Text name, Text argument, Text why);
// One of rqlite's whose duration would promise what is not there: only 0 is accepted.
Flag switched_off(Text name);
// As `duration`, but 0 can only be had by leaving the flag out.
Flag patience(Text name, Text meaning, Duration Config::* member);
// The same flag, whose default the help shows as `description` (a string literal).
Flag with_default(Flag flag, Text description);
// The flag's older name.
Flag alias(Text name, const Flag& flag);

std::optional<std::uint64_t> parse_number(Text value);
std::string not_a_number(Text value);
std::optional<bool> parse_boolean(Text value);
std::string not_boolean(Text value);

}  // namespace lockstep::host::flag_kinds
