// The flags of lockstepd: name, help text and parser of each. Command-line parsing, `lockstepd -h`
// and, through that, docs/reference/flags.md all come from this table.
#pragma once

#include <string_view>
#include <vector>

#include "host/config/flag_kinds.h"

namespace lockstep::host {

struct FlagGroup {
  std::string_view title;
  std::vector<flag_kinds::Flag> flags;
};

// In the order of the help.
const std::vector<FlagGroup>& flag_groups();

}  // namespace lockstep::host
