// The files that lockstep-sim writes on request. Each error names the flag, the path and the cause.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::sim {

// Creates the directory and its parents unless they exist.
Status make_output_directory(std::string_view flag, const std::string& path);
// Creates or replaces the file. Its directory must exist.
Status write_output_file(std::string_view flag, const std::string& path, std::string_view text);

}  // namespace lockstep::sim
