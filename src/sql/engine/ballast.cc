#include "sql/engine/ballast.h"

#include <algorithm>
#include <cstring>
#include <string>

#include "base/rng.h"

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kMiB = 1u << 20;
// With more room than this nobody needs any.
constexpr std::uint64_t kEnoughBytes = 1024 * kMiB;
constexpr std::uint64_t kBytesLeast = 1 * kMiB;
constexpr std::uint64_t kBytesMost = 16 * kMiB;
constexpr std::uint64_t kShare = 64;  // of the disk
// It is not taken from the last room that there is.
constexpr std::uint64_t kTimesFree = 4;

}  // namespace

void Ballast::take() {
  const auto space = disk_.space();
  if (!space || space->free_bytes >= kEnoughBytes) return;
  const std::uint64_t bytes = std::clamp(space->total_bytes / kShare, kBytesLeast, kBytesMost);
  if (space->free_bytes < kTimesFree * bytes) return;
  if (disk_.open(kName, env::OpenMode::existing)) return;
  if (!write(bytes)) static_cast<void>(drop());
}

Status Ballast::write(std::uint64_t bytes) {
  TRY_ASSIGN(const auto file, disk_.open(kName, env::OpenMode::create));
  // The bytes are random, because a file system that compresses would reserve no space for a run.
  std::string portion(kMiB, '\0');
  Rng rng(0);
  for (std::size_t at = 0; at < portion.size(); at += sizeof(std::uint64_t)) {
    const std::uint64_t word = rng.next();
    std::memcpy(&portion[at], &word, sizeof word);
  }
  for (std::uint64_t at = 0; at < bytes; at += portion.size()) TRY(file->write(at, portion));
  return {};
}

bool Ballast::drop() {
  return disk_.remove(kName).has_value();
}

}  // namespace lockstep::sql
