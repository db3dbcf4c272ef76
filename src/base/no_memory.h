// What happens when the operating system refuses an allocation. If it is for a single client, that
// client's request fails. Otherwise the process's MemoryKeeper, if there is one, ends the process
// (host/runtime/out_of_memory.h). These functions may be called on any thread.
#pragma once

#include <cstddef>
#include <new>

namespace lockstep {

class MemoryKeeper {
 public:
  // The calling thread's allocations may fail from now on, or no longer; calls nest.
  virtual void may_fail(bool may) = 0;
  // See allocation_refused().
  virtual void refused(std::size_t bytes) = 0;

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

// Reports a refused allocation of about `bytes`, or of an unknown size if that is 0. It returns
// only if the caller may fail.
void allocation_refused(std::size_t bytes);
// Calls allocation_refused(), and throws std::bad_alloc if that returns.
[[noreturn]] void fail_allocation(std::size_t bytes);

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
