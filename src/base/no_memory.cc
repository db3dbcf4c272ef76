#include "base/no_memory.h"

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

void allocation_refused(std::size_t bytes) {
  if (memory_keeper != nullptr) memory_keeper->refused(bytes);
}

void fail_allocation(std::size_t bytes) {
  allocation_refused(bytes);
  throw std::bad_alloc();
}

}  // namespace lockstep
