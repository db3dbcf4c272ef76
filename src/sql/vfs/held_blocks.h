// HeldBlocks: what a file would hold from here on, in memory, where its disk has no room for it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::sql {

class HeldBlocks {
 public:
  // Fills the buffer with what the disk has from this offset on, and else with zeros.
  using ReadFn = std::function<bool(std::uint64_t offset, std::span<char> buffer)>;

  [[nodiscard]] bool empty() const { return blocks_.empty(); }
  // False: the disk could not be read, and nothing of the last block is held.
  bool write(std::uint64_t offset, std::string_view bytes, const ReadFn& disk);
  // Puts what is held over what was read of the disk.
  void overlay(std::uint64_t offset, std::span<char> buffer) const;
  void truncate(std::uint64_t size);

 private:
  std::map<std::uint64_t, std::string> blocks_;  // by their offset
};

}  // namespace lockstep::sql
