// What happens to a client's SQL between parsing the request and proposing or running it.
#pragma once

#include <string>

#include "base/result.h"

namespace lockstep::api {

// Returns the encoded command.
// Errc::invalid: a statement is nested too deeply (sql/util/nesting.h); the text names it. An error
// passes through. Takes linear time, so call it where the body is parsed. Any thread.
Result<std::string> admit_command(Result<std::string> command);

}  // namespace lockstep::api
