// Maps pages to the WAL frames that hold them. A large transaction writes consecutive pages to
// consecutive frames, and such stretches take almost no memory.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

namespace lockstep::sql {

class FrameMap {
 public:
  // Returns 0 if the page has no frame.
  [[nodiscard]] std::uint32_t frame_of(std::uint32_t page) const;
  // Frames are counted from 1.
  void set(std::uint32_t page, std::uint32_t frame);
  void clear() { blocks_.clear(); }

 private:
  static constexpr std::uint32_t kBlockPages = 1024;
  using Table = std::array<std::uint32_t, kBlockPages>;

  // Without a table, the pages [begin, end) of the block have the frames from `first_frame` on.
  struct Block {
    std::unique_ptr<Table> table;
    std::uint32_t first_frame = 0;
    std::uint16_t begin = 0;
    std::uint16_t end = 0;
  };

  std::vector<Block> blocks_;
};

}  // namespace lockstep::sql
