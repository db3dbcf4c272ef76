// Splits the command line of a testing tool into options and their values, with
// Boost.Program_options. The server and the shell have rqlite's syntax instead.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace lockstep {

struct Argument {
  std::string name;   // Such as "--seed", or empty for a word that is not an option.
  std::string value;  // Empty for a switch.
};

// Returns the arguments in their order. An option of `with_value` is written "--name VALUE" or
// "--name=VALUE". The switch "--help", or "-h", is always known. Names must not be abbreviated.
// The text of an error never repeats a value, which may be a password.
Result<std::vector<Argument>> split_command_line(std::span<const std::string> words,
                                                 const std::vector<std::string_view>& with_value,
                                                 const std::vector<std::string_view>& switches);

}  // namespace lockstep
