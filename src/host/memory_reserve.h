// A machine refuses memory under `ulimit -v`, or where it does not overcommit; -max-memory keeps
// far from that, unless it is set too high or others take the memory. Then a thread that cannot do
// without (base/no_memory.h) waits, while the strand ends what clients hold. For that the strand
// has a reserve of its own. Only if nothing comes of it for half a minute does the process end,
// with a line that says so.
#pragma once

#include <functional>
#include <thread>

namespace lockstep::host {

// Takes the reserve, and sets the process's MemoryKeeper. Before any thread exists, and before
// OpenSSL is used.
void keep_memory_reserve();
// The calling thread may use it up.
void let_use_memory_reserve();
// Whether somebody has lacked memory since the last call. If not, the reserve is taken again.
// Strand.
[[nodiscard]] bool memory_was_short();
// A new thread; waits likewise for the memory of its stack.
std::thread start_thread_when_possible(const std::function<void()>& body);

}  // namespace lockstep::host
