#include "host/http/byte_room.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "base/no_memory.h"

namespace lockstep::host {
namespace {

constexpr std::size_t kAloneBytes = 128u << 10;
constexpr std::size_t kPageBytes = 4u << 10;

bool is_mapped(std::size_t size) {
  return size >= kAloneBytes;
}

void* map(std::size_t size) {
  return ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
}

}  // namespace

void ByteRoom::grow(std::size_t size, std::size_t kept) {
  if (size <= size_) return;
  size = std::max(size, 2 * size_);
  if (!is_mapped(size)) {
    void* const moved = std::realloc(data_, size);
    if (moved == nullptr) fail_allocation(size);
    data_ = static_cast<char*>(moved);
    size_ = size;
    return;
  }
  size = (size + kPageBytes - 1) / kPageBytes * kPageBytes;
  const bool moves = is_mapped(size_);
  void* const pages = moves ? ::mremap(data_, size_, size, MREMAP_MAYMOVE) : map(size);
  if (pages == MAP_FAILED) fail_allocation(size);
  if (!moves && kept > 0) std::memcpy(pages, data_, kept);
  if (!moves) release();
  data_ = static_cast<char*>(pages);
  size_ = size;
}

void ByteRoom::release() {
  char* const data = std::exchange(data_, nullptr);
  const std::size_t size = std::exchange(size_, 0);
  if (is_mapped(size))
    ::munmap(data, size);
  else
    std::free(data);
}

}  // namespace lockstep::host
