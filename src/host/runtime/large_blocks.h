// To give 60 MB back to the system takes up to ten milliseconds, and the last owner of a long body
// or entry is often a turn. So the strand's threads leave that to a thread of its own. That one
// also gives back the holes that a burst has left in the heaps, of which each thread has one.
#pragma once

#include <cstddef>

namespace lockstep::host {

inline constexpr std::size_t kLargeBlockBytes = 4u << 20;

// A new block of malloc's gets huge pages, if it is long and the system has them: to fill it then
// takes a five-hundredth of the page faults. Returns the block. Any thread.
void* with_huge_pages(void* block, std::size_t bytes) noexcept;
// From now on the calling thread does not free large blocks itself.
void leave_large_blocks_to_others();
// Takes a block of malloc's, and frees it now or soon. Any thread.
void free_large_block(void* block) noexcept;

}  // namespace lockstep::host
