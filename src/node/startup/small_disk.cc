#include "node/startup/small_disk.h"

#include <algorithm>
#include <utility>

namespace lockstep::node {
namespace {

// Shares of the disk. The database leaves a third (node/health/room.cc).
constexpr std::uint64_t kWalShare = 24;      // twice that much before writes are refused
constexpr std::uint64_t kSegmentShare = 24;  // of which there is one that is written, and the next
constexpr std::uint64_t kLogShare = 16;      // of entries that are kept, at least a block each
constexpr std::uint64_t kWalLeast = 2u << 20;
constexpr std::uint64_t kSegmentLeast = 1u << 20;
constexpr std::uint64_t kBlockBytes = 4096;

void bound(std::uint64_t& value, std::uint64_t most) {
  value = std::min(value, most);
}

}  // namespace

NodeOptions fitted_to(const env::Disk::Space& space, NodeOptions options) {
  const std::uint64_t total = space.total_bytes;
  bound(options.wal_bytes_max, std::max(kWalLeast, total / kWalShare));
  const std::uint64_t segment = std::max(kSegmentLeast, total / kSegmentShare);
  bound(options.log.segment_bytes, segment / kBlockBytes * kBlockBytes);
  const std::uint64_t entries = std::max<std::uint64_t>(1, total / kLogShare / kBlockBytes);
  bound(options.log_keep_entries, entries / 2);
  bound(options.durable_point_entries, std::max<std::uint64_t>(1, entries / 2));
  bound(options.held_log_bytes_min, std::max(kSegmentLeast, total / kLogShare));
  return options;
}

}  // namespace lockstep::node
