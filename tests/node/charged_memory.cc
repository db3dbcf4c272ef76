// Tells sim::TurnWatch of all memory that this program takes and gives back.
#include <cstdlib>
#include <new>

#include "sim/machine/util/turn_watch.h"

using lockstep::sim::TurnWatch;

void* operator new(std::size_t bytes) {
  TurnWatch::taken(bytes);
  void* const block = std::malloc(bytes);
  if (block == nullptr) throw std::bad_alloc();
  return block;
}

void operator delete(void* block) noexcept {
  TurnWatch::given_back();
  std::free(block);
}

void operator delete(void* block, std::size_t) noexcept {
  ::operator delete(block);
}
