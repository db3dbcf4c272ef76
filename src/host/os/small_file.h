// Files that an operator writes, read whole.
#pragma once

#include <cstddef>
#include <string>

#include "base/result.h"

namespace lockstep::host {

// Errc::not_found: there is none; Errc::invalid: it is longer than that; Errc::io: it cannot be
// read, or is a pipe, a device or a folder. The text names the file. Blocks while the disk does.
Result<std::string> read_small_file(const std::string& path, std::size_t bytes_max);

}  // namespace lockstep::host
