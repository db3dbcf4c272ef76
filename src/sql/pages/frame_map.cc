#include "sql/pages/frame_map.h"

#include <cstddef>

#include "base/check.h"

namespace lockstep::sql {

std::uint32_t FrameMap::frame_of(std::uint32_t page) const {
  if (page / kBlockPages >= blocks_.size()) return 0;
  const Block& block = blocks_[page / kBlockPages];
  const std::uint32_t at = page % kBlockPages;
  if (block.table != nullptr) return (*block.table)[at];
  return at >= block.begin && at < block.end ? block.first_frame + (at - block.begin) : 0;
}

void FrameMap::set(std::uint32_t page, std::uint32_t frame) {
  CHECK(frame != 0);
  if (page / kBlockPages >= blocks_.size()) blocks_.resize(std::size_t{page / kBlockPages} + 1);
  Block& block = blocks_[page / kBlockPages];
  const auto at = static_cast<std::uint16_t>(page % kBlockPages);
  if (block.table == nullptr) {
    if (block.begin == block.end) {
      block.begin = block.end = at;
      block.first_frame = frame;
    }
    if (at == block.end && frame == block.first_frame + (at - block.begin)) {
      ++block.end;
      return;
    }
    block.table = std::make_unique<Table>();
    for (std::uint32_t each = block.begin; each < block.end; ++each)
      (*block.table)[each] = block.first_frame + (each - block.begin);
  }
  (*block.table)[at] = frame;
}

}  // namespace lockstep::sql
