// `lockstep restore`: examines or verifies an archive or a backup, or rebuilds a SQLite file from
// it.
#pragma once

#include <span>
#include <string_view>

namespace lockstep::host {

// Returns the exit code.
int run_restore(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
