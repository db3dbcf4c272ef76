#include "wire/compression.h"

#include <zstd.h>
#include <zstd_errors.h>

#include "base/check.h"
#include "base/no_memory.h"

namespace lockstep::wire {
namespace {

// The fastest level: links between nodes are quick, and a piece must not hold the lane for long.
constexpr int kLevel = 1;

// For pictures and what is encrypted: it looks for long repetitions alone, in a tenth of the time.
constexpr int kCursoryLevel = -50;
constexpr std::size_t kSampleBytes = 8u << 10;

// Passes on a result of zstd for `bytes` of data, unless zstd could not allocate its context. That
// failure must not be taken for corrupt data.
std::size_t unless_out_of_memory(std::size_t result, std::size_t bytes) {
  if (ZSTD_getErrorCode(result) == ZSTD_error_memory_allocation) fail_allocation(bytes);
  return result;
}

std::string compress_at(int level, std::string_view plain) {
  std::string packed(ZSTD_compressBound(plain.size()), '\0');
  const std::size_t size = unless_out_of_memory(
      ZSTD_compress(packed.data(), packed.size(), plain.data(), plain.size(), level), plain.size());
  CHECK(ZSTD_isError(size) == 0);
  packed.resize(size);
  return packed;
}

// By a sample from its middle, which does not lose a tenth.
bool looks_packed(std::string_view plain) {
  if (plain.size() < 16 * kSampleBytes) return false;
  return compress_at(kLevel, plain.substr(plain.size() / 2, kSampleBytes)).size() >
         kSampleBytes / 10 * 9;
}

}  // namespace

std::string compress(std::string_view plain) {
  return compress_at(looks_packed(plain) ? kCursoryLevel : kLevel, plain);
}

std::optional<std::string> compress_if_it_pays(std::string_view plain) {
  if (looks_packed(plain)) return std::nullopt;
  std::string packed = compress_at(kLevel, plain);
  if (packed.size() >= plain.size() / 10 * 9) return std::nullopt;
  return packed;
}

Result<std::string> decompress(std::string_view packed, std::size_t size) {
  std::string plain(size, '\0');
  const std::size_t got =
      unless_out_of_memory(ZSTD_decompress(plain.data(), size, packed.data(), packed.size()), size);
  if (ZSTD_isError(got) != 0 || got != size)
    return fail(Errc::corrupt, "a compressed chunk does not decompress to its declared size");
  return plain;
}

}  // namespace lockstep::wire
