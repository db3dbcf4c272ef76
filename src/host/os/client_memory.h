// How much memory this process may use for its clients.
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::host {

// The smaller of `ulimit -v` and `ulimit -d`, or UINT64_MAX without either.
std::uint64_t address_limit();

// What this process may have: the machine's memory, or what its control group or ulimit allows.
std::uint64_t machine_memory();

// The longest body that leaves room, under a limit of addresses (ulimit -v), for the copies that a
// write takes on its way into the database, and for the node itself. Beyond it an allocation fails.
std::uint64_t body_bytes_by_limits();

// What to tell the operator if `ulimit` leaves less than a node needs at its worst; else "".
std::string doubt_about_limits();

// The warning for the log if this process has a file size limit, or "".
std::string file_size_limit_warning();

// The default of -max-memory: a quarter of `machine`, raised to 256 MiB, but at most half of it.
std::uint64_t memory_for_clients(std::uint64_t machine);

// What one write may take to keep track of its pages: half of what the workers' caches leave.
std::uint64_t memory_for_write(std::uint64_t machine_bytes);

}  // namespace lockstep::host
