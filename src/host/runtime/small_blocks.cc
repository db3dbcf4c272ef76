// operator new and delete of the server: each thread keeps small blocks that it has deleted, for
// the next request. The C library does so with seven of a size; a batch of requests gives back
// dozens, and those beyond cost ten times as much. Every block is one of malloc's, so any thread
// may keep or free it. Builds with sanitizers are without this file.
#include <array>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <utility>

#include "base/no_memory.h"
#include "host/runtime/large_blocks.h"

namespace {

// Sizes as the C library has them: 24, 40, 56 bytes and so on.
constexpr std::size_t class_of(std::size_t bytes) {
  return (bytes + 7) / 16;
}
constexpr std::size_t bytes_of(std::size_t size_class) {
  return 16 * size_class + 8;
}
constexpr std::size_t kClasses = 33;
constexpr std::size_t kSmallBytesMax = bytes_of(kClasses - 1);
// Of each size: a thread keeps a megabyte at the most.
constexpr std::size_t kKeptBytes = 32u << 10;

struct Block {
  Block* next;
};
struct Shelf {
  Block* first = nullptr;
  std::size_t room = 0;  // for so many more; none but while the thread has a Keeper
};
constinit thread_local std::array<Shelf, kClasses> shelves{};
constinit thread_local bool had_keeper = false;

struct Keeper {
  Keeper() {
    for (std::size_t i = 0; i < kClasses; ++i) shelves[i].room = kKeptBytes / bytes_of(i);
  }
  ~Keeper() {
    for (Shelf& shelf : shelves) {
      while (shelf.first != nullptr) std::free(std::exchange(shelf.first, shelf.first->next));
      shelf.room = 0;
    }
  }
};

[[gnu::noinline]] void* allocate(std::size_t bytes) {
  if (!std::exchange(had_keeper, true)) {
    thread_local const Keeper keeper;
  }
  void* const block = std::malloc(bytes);
  if (block == nullptr) lockstep::fail_allocation(bytes);
  return lockstep::host::with_huge_pages(block, bytes);
}

}  // namespace

void* operator new(std::size_t bytes) {
  if (bytes > kSmallBytesMax) return allocate(bytes);
  Shelf& shelf = shelves[class_of(bytes)];
  if (shelf.first == nullptr) return allocate(bytes_of(class_of(bytes)));
  ++shelf.room;
  return std::exchange(shelf.first, shelf.first->next);
}

void operator delete(void* block) noexcept {
  std::free(block);
}

void operator delete(void* block, std::size_t bytes) noexcept {
  if (bytes >= lockstep::host::kLargeBlockBytes) return lockstep::host::free_large_block(block);
  if (block == nullptr || bytes > kSmallBytesMax) return std::free(block);
  Shelf& shelf = shelves[class_of(bytes)];
  if (shelf.room == 0) return std::free(block);
  --shelf.room;
  shelf.first = new (block) Block{shelf.first};
}
