#include "sql/vfs/held_blocks.h"

#include <algorithm>
#include <utility>

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kHeldBlockBytes = 4096;

}  // namespace

bool HeldBlocks::write(std::uint64_t offset, std::string_view bytes, const ReadFn& disk) {
  while (!bytes.empty()) {
    const std::uint64_t within = offset % kHeldBlockBytes;
    const std::uint64_t start = offset - within;
    auto found = blocks_.find(start);
    if (found == blocks_.end()) {
      std::string block(kHeldBlockBytes, '\0');
      if (!disk(start, block)) return false;
      found = blocks_.emplace(start, std::move(block)).first;
    }
    const std::size_t part = std::min<std::uint64_t>(kHeldBlockBytes - within, bytes.size());
    std::ranges::copy(bytes.substr(0, part),
                      found->second.begin() + static_cast<std::ptrdiff_t>(within));
    offset += part;
    bytes.remove_prefix(part);
  }
  return true;
}

void HeldBlocks::overlay(std::uint64_t offset, std::span<char> buffer) const {
  const std::uint64_t end = offset + buffer.size();
  for (auto it = blocks_.lower_bound(offset - offset % kHeldBlockBytes);
       it != blocks_.end() && it->first < end; ++it) {
    const std::uint64_t first = std::max(offset, it->first);
    const std::uint64_t last = std::min(end, it->first + kHeldBlockBytes);
    std::ranges::copy(std::string_view(it->second).substr(first - it->first, last - first),
                      buffer.begin() + static_cast<std::ptrdiff_t>(first - offset));
  }
}

void HeldBlocks::truncate(std::uint64_t size) {
  blocks_.erase(blocks_.lower_bound(size), blocks_.end());
  if (blocks_.empty()) return;
  auto& [start, last] = *blocks_.rbegin();
  if (size < start + kHeldBlockBytes)
    std::fill(last.begin() + static_cast<std::ptrdiff_t>(size - start), last.end(), '\0');
}

}  // namespace lockstep::sql
