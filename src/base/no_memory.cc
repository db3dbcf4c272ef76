#include "base/no_memory.h"

#include <cstdlib>

namespace lockstep {
namespace {

// Memory is the process's, and so is this.
constinit MemoryKeeper* memory_keeper = nullptr;

}  // namespace

void set_memory_keeper(MemoryKeeper& keeper) {
  memory_keeper = &keeper;
}

MayFindNoMemory::MayFindNoMemory() {
  if (memory_keeper != nullptr) memory_keeper->may_fail(true);
}

MayFindNoMemory::~MayFindNoMemory() {
  if (memory_keeper != nullptr) memory_keeper->may_fail(false);
}

bool wait_for_memory() {
  return memory_keeper != nullptr && memory_keeper->wait();
}

void will_fill(void* block, std::size_t bytes) {
  if (memory_keeper != nullptr) memory_keeper->prepare(block, bytes);
}

void* reallocate_or_wait(void* block, std::size_t bytes) {
  for (;;) {
    void* const got = std::realloc(block, bytes);
    if (got != nullptr || bytes == 0 || !wait_for_memory()) return got;
  }
}

}  // namespace lockstep
