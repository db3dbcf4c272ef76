#include "sim/features/storage/scrubbed_bytes.h"

#include <algorithm>
#include <cstddef>
#include <ranges>

#include "sim/features/storage/stored_database.h"
#include "sim/machine/disk/log_layout.h"
#include "storage/meta/at_rest.h"
#include "storage/meta/slots.h"

namespace lockstep::sim {
namespace {

constexpr std::uint64_t kScrubbedBlockBytes = 4096;

// The zeros after a slot's payload have no checksum, so only its header is certain.
std::vector<FileRange> slot_headers(const std::string& file) {
  constexpr std::uint64_t kBytes = storage::kSlotBytes - storage::kSlotPayloadMax;
  return {{file, 0, kBytes}, {file, storage::kSlotBytes, kBytes}};
}

// Only one of the two files of checksums is in use.
std::vector<FileRange> current_checksums(const SimDisk& disk) {
  SimDisk copy(Rng(1));
  copy.copy_from(disk, storage::kManifestName);
  const auto manifest = storage::look_at_manifest(copy);
  if (!manifest || !*manifest) return {};
  return {{"sums-" + std::to_string((*manifest)->sums_file), 0, kScrubbedBlockBytes}};
}

std::vector<FileRange> current_pages(const SimDisk& disk) {
  if (disk.has_damage("db.sqlite-wal")) return {};
  std::vector<FileRange> ranges;
  for (const std::uint64_t page : pages_without_wal_frame(disk))
    ranges.push_back({"db.sqlite", (page - 1) * kScrubbedBlockBytes, kScrubbedBlockBytes});
  return ranges;
}

// A later batch replaces all entries from its first index on.
std::vector<FileRange> current_batches(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const std::vector<StoredBatch> batches = stored_batches(machine.disk());
  std::vector<FileRange> ranges;
  LogIndex end = core.durable_index().next();
  for (const StoredBatch& batch : batches | std::views::reverse) {
    const storage::BatchHeader& header = batch.header;
    if (header.count > 0 && header.first >= core.first_index() && header.first < end)
      ranges.push_back({batch.file, batch.offset, storage::kBatchHeaderBytes + header.body_bytes});
    end = std::min(end, header.first);
  }
  return ranges;
}

}  // namespace

std::vector<FileRange> scrubbed_bytes(const Machine& machine, std::string_view prefix) {
  std::vector<FileRange> ranges;
  if (prefix == "vote" || prefix == "manifest") ranges = slot_headers(std::string(prefix));
  if (prefix == "db.sqlite") ranges = current_pages(machine.disk());
  if (prefix.starts_with("sums-")) ranges = current_checksums(machine.disk());
  if (prefix.starts_with("log-")) ranges = current_batches(machine);
  std::erase_if(ranges, [prefix](const FileRange& each) { return !each.file.starts_with(prefix); });
  return ranges;
}

}  // namespace lockstep::sim
