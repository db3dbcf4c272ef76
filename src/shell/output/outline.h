// JSON as indented "key: value" lines, keys in order and nulls left out, as .status and .nodes show
// it.
#pragma once

#include <string>

#include "shell/util/json.h"

namespace lockstep::shell {

std::string outline(const Json& value);

}  // namespace lockstep::shell
