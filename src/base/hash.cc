#include "base/hash.h"

#include <new>

#include "base/util/hash_stream.h"

#define XXH_STATIC_LINKING_ONLY  // for the size of its state
#include <xxhash.h>

// On x86 the library is compiled for the oldest processor, and a page takes it 1.3 us. These
// functions of deps/xxhash_vector.c give the same results in as little as 0.1 us.
#ifdef __x86_64__
extern "C" {
std::uint64_t lockstep_xxh3_avx2(const void* bytes, std::size_t size, std::uint64_t seed);
std::uint64_t lockstep_xxh3_avx512f(const void* bytes, std::size_t size, std::uint64_t seed);
void lockstep_xxh3_update_avx2(void* state, const void* bytes, std::size_t size);
void lockstep_xxh3_update_avx512f(void* state, const void* bytes, std::size_t size);
}
#endif

namespace lockstep {

std::uint64_t hash64(std::string_view bytes, std::uint64_t seed) {
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx512f"))
    return lockstep_xxh3_avx512f(bytes.data(), bytes.size(), seed);
  if (__builtin_cpu_supports("avx2")) return lockstep_xxh3_avx2(bytes.data(), bytes.size(), seed);
#endif
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

HashStream::HashStream() {
  static_assert(sizeof(XXH3_state_t) <= sizeof state_ && alignof(XXH3_state_t) <= 64);
  XXH3_64bits_reset(new (state_) XXH3_state_t);
}

void HashStream::add(std::string_view bytes) {
  auto* const state = std::launder(reinterpret_cast<XXH3_state_t*>(state_));
#ifdef __x86_64__
  if (__builtin_cpu_supports("avx512f"))
    return lockstep_xxh3_update_avx512f(state, bytes.data(), bytes.size());
  if (__builtin_cpu_supports("avx2"))
    return lockstep_xxh3_update_avx2(state, bytes.data(), bytes.size());
#endif
  XXH3_64bits_update(state, bytes.data(), bytes.size());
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
  state_ = hash64({reinterpret_cast<const char*>(&v), sizeof v}, state_);
}

void RunningHash::add(std::string_view bytes) {
  state_ = hash64(bytes, state_ ^ bytes.size());
}

}  // namespace lockstep
