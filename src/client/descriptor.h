// Descriptors that survive a host program which closes them and reuses their numbers, as a daemon
// does. A descriptor is recognised by its inode, so it must have one of its own: a socket, a pipe
// or a file, but not an eventfd.
#pragma once

#include <sys/types.h>

#include <utility>

namespace lockstep::client {

// A descriptor's number, and what it referred to. Its functions are safe in a signal handler.
struct DescriptorId {
  // The number still refers to the same socket, pipe or file.
  [[nodiscard]] bool is_current() const;
  // Does nothing unless is_current().
  void close() const;

  int number = -1;
  dev_t device = 0;
  ino_t inode = 0;
};

// Owns a descriptor.
class Descriptor {
 public:
  Descriptor() = default;
  // `number` is the result of a call such as socket(). If it is negative, errno stays as it is. A
  // number below 3 is replaced, because the program would write its output there.
  explicit Descriptor(int number);
  Descriptor(Descriptor&& other) noexcept : id_(std::exchange(other.id_, {})) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(id_, other.id_);
    return *this;
  }
  ~Descriptor() { id_.close(); }

  // Check is_current() first, if the program's code has run since the last check.
  [[nodiscard]] int number() const { return id_.number; }
  [[nodiscard]] bool is_current() const { return id_.is_current(); }
  [[nodiscard]] const DescriptorId& id() const { return id_; }

 private:
  DescriptorId id_;
};

}  // namespace lockstep::client
