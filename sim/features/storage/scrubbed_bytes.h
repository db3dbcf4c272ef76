// Tells from the files of a node which of their bytes a scrub must verify. It follows
// docs/internals/storage.md and docs/reference/formats.md, and uses none of the scrubber's code.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "sim/machine/machine.h"

namespace lockstep::sim {

struct FileRange {
  std::string file;
  std::uint64_t offset = 0;
  std::uint64_t bytes = 0;
};

// Returns such ranges in the files whose names start with `prefix`. It leaves out whatever is in
// doubt. Precondition: the node runs.
std::vector<FileRange> scrubbed_bytes(const Machine& machine, std::string_view prefix);

}  // namespace lockstep::sim
