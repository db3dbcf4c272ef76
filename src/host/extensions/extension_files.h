// Reads the files that -extensions-path names: libraries, directories of them, and zip or tar.gz
// archives of them. Nothing is written to disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace lockstep::host {

inline constexpr std::uint64_t kExtensionBytesMax = 1U << 30;  // Of all files, unpacked.

// The content of each file by its base name.
using ExtensionFiles = std::map<std::string, std::string>;

// `list` is separated by commas. Of files with the same name the last counts. Names in a directory
// or archive that begin with a dot are skipped, and so are the subdirectories of a directory.
// Errc::invalid names the path and the problem, such as an archive entry that is not a regular file
// at the top level.
Result<ExtensionFiles> read_extension_files(std::string_view list,
                                            std::uint64_t bytes_max = kExtensionBytesMax);

}  // namespace lockstep::host
