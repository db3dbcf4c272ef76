// ByteRoom: memory for bytes that are yet to come, so nothing is filled with zeros. What is long
// has pages of its own, which grow without being copied and go back to the system at once: on the
// heap, thousands of buffers that came together would leave holes between what lives on, and the
// process would keep them all.
#pragma once

#include <cstddef>

namespace lockstep::host {

class ByteRoom {
 public:
  ByteRoom() = default;
  ~ByteRoom() { release(); }
  ByteRoom(const ByteRoom&) = delete;
  ByteRoom& operator=(const ByteRoom&) = delete;

  [[nodiscard]] char* data() const { return data_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  // At least so many bytes, of which the first `kept` stay; without memory as `new` does.
  void grow(std::size_t size, std::size_t kept);
  void release();

 private:
  char* data_ = nullptr;
  std::size_t size_ = 0;
};

}  // namespace lockstep::host
