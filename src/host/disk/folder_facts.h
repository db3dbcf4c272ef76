// How much the files of a data folder take, for GET /status.
#pragma once

#include <string>

#include "api/http/process_facts.h"

namespace lockstep::host {

// What cannot be looked at counts as nothing. Blocks; any thread.
api::FolderFacts look_at_folder(const std::string& path);

}  // namespace lockstep::host
