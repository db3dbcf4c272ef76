// Reads and renames raft/peers.json (api/life/recovery_file.h) in a data directory.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"

namespace lockstep::host {

std::string peers_file_path(const std::string& data_folder);

// Returns the text of the file, or nothing if there is no file. Errc::io: it cannot be read.
Result<std::optional<std::string>> read_peers_file(const std::string& data_folder);

// Renames the file to peers.info, durably.
Status retire_peers_file(const std::string& data_folder);

}  // namespace lockstep::host
