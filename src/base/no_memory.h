// What becomes of an allocation that the machine refuses. Where it is for one client, who can be
// told, it fails. Anywhere else it waits for the process's MemoryKeeper, if there is one, to make
// room (host/runtime/memory_reserve.h). Any thread.
#pragma once

#include <cstddef>
#include <new>

namespace lockstep {

class MemoryKeeper {
 public:
  // The calling thread's allocations may fail from now on, or no longer; calls nest.
  virtual void may_fail(bool may) = 0;
  // As wait_for_memory().
  virtual bool wait() = 0;
  // As will_fill().
  virtual void prepare(void* block, std::size_t bytes) = 0;

 protected:
  ~MemoryKeeper() = default;
};
// It lives as long as the process. Before any thread exists.
void set_memory_keeper(MemoryKeeper& keeper);

// A scope in which this thread's allocations fail at once: `new` by std::bad_alloc.
class MayFindNoMemory {
 public:
  MayFindNoMemory();
  ~MayFindNoMemory();
  MayFindNoMemory(const MayFindNoMemory&) = delete;
  MayFindNoMemory& operator=(const MayFindNoMemory&) = delete;
};

// After a refusal. True: try again. False: it is to fail.
bool wait_for_memory();
// Of a long block that a library of C has got from std::malloc(): the keeper may know how to make
// its first use cheaper.
void will_fill(void* block, std::size_t bytes);
// std::realloc(), for libraries of C, which waits likewise.
void* reallocate_or_wait(void* block, std::size_t bytes);

// False: `work` was cut short, for there was no memory.
template <class Work>
[[nodiscard]] bool if_there_is_memory(Work&& work) {
  const MayFindNoMemory scope;
  try {
    work();
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

}  // namespace lockstep
