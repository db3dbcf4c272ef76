#include "sql/limits/large_buffers.h"

namespace lockstep::sql {
namespace {

constexpr std::size_t kLargeBufferBytes = std::size_t{1} << 20U;

// Memory belongs to the process, and so does this.
constinit LargeBufferListener large_buffer_listener = nullptr;

}  // namespace

void set_large_buffer_listener(LargeBufferListener listener) {
  large_buffer_listener = listener;
}

void note_new_buffer(void* buffer, std::size_t bytes) {
  if (bytes >= kLargeBufferBytes && large_buffer_listener != nullptr)
    large_buffer_listener(buffer, bytes);
}

}  // namespace lockstep::sql
