// A pointer for each thread. SQLite's allocator and page cache callbacks get no context, so this is
// how they find the request that they work for. Nothing else below host/ may use thread_local.
#pragma once

namespace lockstep::sql {

template <class Pointee>
Pointee*& per_thread() {
  constinit static thread_local Pointee* pointer = nullptr;
  return pointer;
}

}  // namespace lockstep::sql
