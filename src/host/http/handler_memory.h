// HandlerMemory: room for the operation that a connection has under way. There is one at a time,
// and Asio would allocate each anew.
#pragma once

#include <array>
#include <cstddef>
#include <new>
#include <utility>

namespace lockstep::host {

// Strand thread. Outlives the operation: Asio gives the memory back before it calls, or destroys,
// the handler, which may own this.
class HandlerMemory {
 public:
  HandlerMemory() = default;
  HandlerMemory(const HandlerMemory&) = delete;
  HandlerMemory& operator=(const HandlerMemory&) = delete;

  // What does not fit comes from elsewhere.
  [[nodiscard]] void* take(std::size_t bytes) {
    if (bytes > room_.size() || std::exchange(taken_, true)) return ::operator new(bytes);
    return room_.data();
  }
  void give_back(void* bytes) {
    if (bytes != room_.data()) return ::operator delete(bytes);
    taken_ = false;
  }

 private:
  alignas(std::max_align_t) std::array<std::byte, 192> room_;
  bool taken_ = false;
};

// For boost::asio::bind_allocator().
template <class T>
class HandlerAllocator {
 public:
  using value_type = T;
  explicit HandlerAllocator(HandlerMemory& memory) : memory_(&memory) {}
  template <class U>
  HandlerAllocator(const HandlerAllocator<U>& other) : memory_(other.memory_) {}

  [[nodiscard]] T* allocate(std::size_t count) {
    static_assert(alignof(T) <= alignof(std::max_align_t));
    return static_cast<T*>(memory_->take(count * sizeof(T)));
  }
  void deallocate(T* objects, std::size_t) { memory_->give_back(objects); }
  friend bool operator==(const HandlerAllocator&, const HandlerAllocator&) = default;

 private:
  template <class U>
  friend class HandlerAllocator;
  HandlerMemory* memory_;
};

}  // namespace lockstep::host
