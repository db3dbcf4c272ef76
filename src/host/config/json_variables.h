// Replaces $NAME, ${NAME} and ${NAME:-default} in the text of a JSON configuration with environment
// variables. Inside a string, the value becomes part of that string, character for character.
// Outside a string it is JSON text, such as a number or an array. Errors never quote a value.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::host {

// Errc::invalid, with the line and column, for an unset variable without a default, for the shell's
// other forms of ${...}, and for a value that could be misread.
Result<std::string> expand_json_variables(std::string_view json);

}  // namespace lockstep::host
