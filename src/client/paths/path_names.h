// Compares absolute paths whose symbolic links can change, and whose files may not exist.
#pragma once

#include <optional>
#include <string>

namespace lockstep::client {

std::string parent_of(const std::string& path);

// Returns the path without symbolic links. Its last part may be missing, or be a link to a missing
// file. Returns nothing if the folder of that file does not exist.
std::optional<std::string> resolve_links(const std::string& path);

// Both lead to the same file, or would create the same one.
bool is_same_place(const std::string& a, const std::string& b);

}  // namespace lockstep::client
