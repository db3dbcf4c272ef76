#include "base/hash.h"

#include <new>

#include "base/hash_stream.h"

#define XXH_STATIC_LINKING_ONLY  // for the size of its state
// On x86 the library's plain functions are compiled for the oldest processor: a page takes them
// 1.3 us. These choose by what the processor has, to the same result in 0.1 us.
#ifdef __x86_64__
#include <xxh_x86dispatch.h>
#else
#include <xxhash.h>
#endif

namespace lockstep {

std::uint64_t hash64(std::string_view bytes, std::uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

HashStream::HashStream() {
  static_assert(sizeof(XXH3_state_t) <= sizeof state_ && alignof(XXH3_state_t) <= 64);
  XXH3_64bits_reset(new (state_) XXH3_state_t);
}

void HashStream::add(std::string_view bytes) {
  XXH3_64bits_update(std::launder(reinterpret_cast<XXH3_state_t*>(state_)), bytes.data(),
                     bytes.size());
}

std::uint64_t HashStream::value() const {
  return XXH3_64bits_digest(std::launder(reinterpret_cast<const XXH3_state_t*>(state_)));
}

std::string hex_of(std::uint64_t hash) {
  constexpr char kDigits[] = "0123456789abcdef";
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4) text += kDigits[(hash >> shift) & 0xf];
  return text;
}

void RunningHash::add(std::uint64_t v) {
  state_ = XXH3_64bits_withSeed(&v, sizeof v, state_);
}

void RunningHash::add(std::string_view bytes) {
  state_ = hash64(bytes, state_ ^ bytes.size());
}

}  // namespace lockstep
