// What the server does when the operating system refuses memory, which happens under `ulimit -v` or
// with overcommit turned off. An allocation for a single client fails that client's request
// (base/no_memory.h). Any other failure ends the process, which then recovers as after a crash.
#pragma once

#include <functional>
#include <thread>

namespace lockstep::host {

// Installs the process's MemoryKeeper. Call it before any thread is started.
void exit_when_out_of_memory();

// Starts a thread that the node cannot do without. If that fails, it logs why and ends the process.
std::thread start_thread_or_exit(const std::function<void()>& body);

}  // namespace lockstep::host
