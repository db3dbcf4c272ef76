// `lockstep restore --cluster`: runs restore/undo/undo.h with real files, a terminal and HTTP.
#pragma once

#include <span>
#include <string_view>

namespace lockstep::host {

// Returns the exit code.
int run_undo(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
