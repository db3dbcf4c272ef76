// HashStream: hash64() (base/hash.h) of bytes that are never in one place.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lockstep {

class HashStream {
 public:
  HashStream();
  HashStream(const HashStream&) = delete;
  HashStream& operator=(const HashStream&) = delete;

  void add(std::string_view bytes);
  // Of all that was added, one behind the other, with seed 0.
  [[nodiscard]] std::uint64_t value() const;

 private:
  // The library's, whose header is long.
  alignas(64) std::byte state_[576];
};

}  // namespace lockstep
