#include "sim/machine/disk/log_layout.h"

#include <algorithm>
#include <string_view>

namespace lockstep::sim {

std::vector<StoredBatch> stored_batches(const SimDisk& disk) {
  const auto is_membership = [](const storage::EntryView& entry) {
    return entry.kind == raft::EntryKind::config;
  };
  std::vector<StoredBatch> batches;
  for (const std::string& name : disk.names()) {
    if (!name.starts_with("log-")) continue;
    const std::string bytes = disk.contents(name).value_or("");
    const auto segment = storage::decode_segment_header(bytes);
    if (!segment) continue;
    for (std::uint64_t offset = storage::segment_header_bytes(*segment); offset < bytes.size();
         offset += storage::kBlockBytes) {
      const std::string_view rest = std::string_view(bytes).substr(offset);
      // A recycled file also holds batches of its earlier use.
      const auto header = storage::decode_batch_header(rest);
      if (!header || header->salt != segment->salt) continue;
      const auto entries = storage::decode_body(*header, rest);
      batches.push_back(
          {.file = name,
           .offset = offset,
           .header = *header,
           .has_membership = entries && std::ranges::any_of(*entries, is_membership)});
    }
  }
  return batches;
}

}  // namespace lockstep::sim
