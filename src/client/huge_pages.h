// A request for transparent huge pages. A buffer of many megabytes gets new pages from the system,
// and one fault for each 4 KiB costs several times as much as filling them.
#pragma once

#include <sys/mman.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>

namespace lockstep::client {

// Call this before the buffer is written. It does nothing below 4 MiB, or if the system has no huge
// pages. Any thread.
inline void prefer_huge_pages(void* buffer, std::size_t bytes) {
  if (bytes < (std::size_t{4} << 20U)) return;
  // The range grows to whole pages, because realloc() cannot move a mapping that advice has split.
  const std::size_t before =
      reinterpret_cast<std::uintptr_t>(buffer) % static_cast<std::size_t>(::getpagesize());
  (void)::madvise(static_cast<char*>(buffer) - before, before + bytes, MADV_HUGEPAGE);
}

}  // namespace lockstep::client
