// Padding, repetition, reversal and hashes. Lengths count the characters of text and the bytes of a
// blob, and the result is a blob if the first argument is one. A hash is lower-case hexadecimal.
#include <nettle/md5.h>
#include <nettle/nettle-meta.h>
#include <nettle/sha1.h>
#include <nettle/sha2.h>
#include <nettle/version.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "sql/functions/definitions.h"
#include "sql/sandbox/bounded.h"

namespace lockstep::sql::functions {
namespace {

// Text or a blob, as a sequence of characters or bytes. Invalid UTF-8 is never an error: a
// continuation byte belongs to the character before it.
struct Units {
  std::string_view bytes;
  bool is_blob;

  [[nodiscard]] std::size_t end_of_unit(std::size_t start) const {
    std::size_t end = start + 1;
    while (!is_blob && end < bytes.size() && (bytes[end] & 0xc0) == 0x80) ++end;
    return end;
  }
  [[nodiscard]] std::int64_t count() const {
    std::int64_t units = 0;
    for (std::size_t at = 0; at < bytes.size(); at = end_of_unit(at)) ++units;
    return units;
  }
  [[nodiscard]] std::string_view first(std::int64_t units) const {
    std::size_t end = 0;
    for (; units > 0 && end < bytes.size(); --units) end = end_of_unit(end);
    return bytes.substr(0, end);
  }
};

Units units_of(Call& call, int index) {
  return {.bytes = call.text(index), .is_blob = call.type(0) == SQLITE_BLOB};
}

// No value may be this long, so larger counts can be clamped to it and no product overflows.
constexpr std::int64_t kRepetitionsMax = std::int64_t{1} << 31;

// Returns `before`, then `pattern` repeated to fill `bytes`, then `after`.
void return_filled(Call& call, std::string_view before, std::string_view pattern,
                   std::uint64_t bytes, std::string_view after) {
  const std::uint64_t total = before.size() + bytes + after.size();
  char* const result = call.allocate_result(total);
  if (result == nullptr) return;
  char* const fill = result + before.copy(result, before.size());
  for (std::uint64_t done = pattern.copy(fill, bytes); done < bytes; done *= 2)
    std::memcpy(fill + done, fill, std::min(done, bytes - done));
  after.copy(fill + bytes, after.size());
  call.return_allocated(result, total, call.type(0) == SQLITE_BLOB);
}

template <bool kOnLeft>
Status pad(Call& call) {
  TRY_ASSIGN(const std::int64_t length, call.integer(1));
  const Units text = units_of(call, 0);
  const Units filler = units_of(call, 2);
  const std::int64_t present = text.count();
  if (length <= present || filler.bytes.empty()) {
    // As in a Python slice, a negative length counts from the end.
    return_filled(call, text.first(length < 0 ? present + length : length), "", 0, "");
    return {};
  }
  const std::int64_t missing = std::min(length - present, kRepetitionsMax);
  const std::int64_t period = filler.count();
  const std::uint64_t bytes = static_cast<std::uint64_t>(missing / period) * filler.bytes.size() +
                              filler.first(missing % period).size();
  return_filled(call, kOnLeft ? "" : text.bytes, filler.bytes, bytes, kOnLeft ? text.bytes : "");
  return {};
}

Status repeat_text(Call& call) {
  TRY_ASSIGN(const std::int64_t wanted, call.integer(1));
  const auto count =
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(wanted, 0, kRepetitionsMax));
  const std::string_view text = call.text(0);
  return_filled(call, "", text, count * text.size(), "");
  return {};
}

Status reverse_text(Call& call) {
  const Units text = units_of(call, 0);
  const std::size_t size = text.bytes.size();
  char* const result = call.allocate_result(size);
  if (result == nullptr) return {};
  for (std::size_t start = 0; start < size;) {
    const std::size_t end = text.end_of_unit(start);
    text.bytes.copy(result + size - end, end - start, start);
    start = end;
  }
  call.return_allocated(result, size, text.is_blob);
  return {};
}

Status return_hash(Call& call, const nettle_hash& algorithm) {
  constexpr std::size_t kChunkBytes = 1 << 20;
  constexpr std::uint64_t kWorkPerByte = 4;  // Hashing is slower than copying.
  union {
    md5_ctx md5;
    sha1_ctx sha1;
    sha256_ctx sha256;
    sha512_ctx sha512;
  } state;
  algorithm.init(&state);
  for (std::string_view rest = call.text(0); !rest.empty();) {
    const std::size_t bytes = std::min(rest.size(), kChunkBytes);
    if (!charge(call.context(), bytes * kWorkPerByte)) return {};
    algorithm.update(&state, bytes, reinterpret_cast<const std::uint8_t*>(rest.data()));
    rest.remove_prefix(bytes);
  }
  std::array<std::uint8_t, SHA512_DIGEST_SIZE> digest{};
#if NETTLE_VERSION_MAJOR >= 4
  algorithm.digest(&state, digest.data());
#else
  algorithm.digest(&state, algorithm.digest_size, digest.data());
#endif
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string hex;
  for (const std::uint8_t byte : std::span(digest).first(algorithm.digest_size))
    hex.append({kDigits[byte >> 4], kDigits[byte & 0xf]});
  call.return_text(hex);
  return {};
}

constexpr Scalar kTextFunctions[] = {
    {"lpad", 3, &pad<true>},
    {"rpad", 3, &pad<false>},
    {"repeat", 2, &repeat_text},
    {"reverse", 1, &reverse_text},
    {"md5", 1, [](Call& call) { return return_hash(call, nettle_md5); }},
    {"sha1", 1, [](Call& call) { return return_hash(call, nettle_sha1); }},
    {"sha224", 1, [](Call& call) { return return_hash(call, nettle_sha224); }},
    {"sha256", 1, [](Call& call) { return return_hash(call, nettle_sha256); }},
    {"sha384", 1, [](Call& call) { return return_hash(call, nettle_sha384); }},
    {"sha512", 1, [](Call& call) { return return_hash(call, nettle_sha512); }}};

}  // namespace

std::span<const Scalar> text_functions() {
  return kTextFunctions;
}

}  // namespace lockstep::sql::functions
