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
// The calling thread may use it up, and at once; others get most of it when they have waited in
// vain.
void let_use_memory_reserve();
// Somebody has had to wait, and look_at_memory() has not found that over yet. Any thread.
[[nodiscard]] bool memory_is_short();
// Takes again what is missing of the reserve. Whether memory is still short: somebody was refused
// since the last look, or lately and the reserve is not whole. Strand.
bool look_at_memory();
// A new thread; waits likewise for the memory of its stack.
std::thread start_thread_when_possible(const std::function<void()>& body);

}  // namespace lockstep::host
