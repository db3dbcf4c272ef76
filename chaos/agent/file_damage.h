// Damages one file of a stopped node's data directory.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace lockstep::chaos {

// Flips one bit in a file of `directory` or truncates it, durably, and says what it did. Any file
// and any position can be hit, but the last batch of the Raft log is hit in a third of the seeds.
// Errc::not_found: there is no file with content.
Result<std::string> damage_a_file(const std::string& directory, std::uint64_t seed);

}  // namespace lockstep::chaos
