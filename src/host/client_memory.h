// How much memory this process may use for its clients.
#pragma once

#include <cstdint>

namespace lockstep::host {

// What this process may have: the machine's memory, or what its control group or ulimit allows.
std::uint64_t machine_memory();

// A quarter of that, at least 256 MiB.
std::uint64_t memory_for_clients(std::uint64_t machine);

}  // namespace lockstep::host
