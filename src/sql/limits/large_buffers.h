// Tells the host about buffers for large values, so that it can ask the system for huge pages. The
// host returns nothing, and without a listener, as in the simulator, nothing happens.
#pragma once

#include <cstddef>

namespace lockstep::sql {

// It gets a buffer of at least 1 MiB that is about to be filled, on any thread.
using LargeBufferListener = void (*)(void* buffer, std::size_t bytes);

// Call this before any thread exists.
void set_large_buffer_listener(LargeBufferListener listener);
void note_new_buffer(void* buffer, std::size_t bytes);

}  // namespace lockstep::sql
