// FileImage: one file of a SimDisk. It keeps what a process reads now, what would be left if every
// unsynced operation were lost (only the 4 KiB blocks that differ are kept twice), and the unsynced
// operations in order. Cost of a write: the bytes and the blocks it touches; of a sync: the blocks
// touched since the last one; neither depends on the size of the file.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/machine/disk/damaged_ranges.h"
#include "sim/machine/disk/disk.h"

namespace lockstep::sim {

// See SimDisk::garble_overwrites().
struct Garbling {
  bool is_on = true;
  std::uint64_t sectors = 0;
};

class FileImage {
 public:
  explicit FileImage(std::string name) : name_(std::move(name)) {}
  // With all that is pending, but without what lose_write() needs. The two files share their blocks
  // until one changes them.
  FileImage(const FileImage& other);

  [[nodiscard]] const std::string& name() const { return name_; }
  void set_name(std::string name) { name_ = std::move(name); }
  [[nodiscard]] std::uint64_t size() const { return size_; }
  // No power loss would change it.
  [[nodiscard]] bool is_durable() const { return pending_.empty() && stray_.empty(); }

  // The block of that byte cannot be read until something is written to it.
  void spoil(std::uint64_t offset) { unreadable_.insert(offset / kBlock); }
  [[nodiscard]] bool is_readable(std::uint64_t offset, std::uint64_t bytes) const;
  // Returns how many bytes were there to read.
  std::size_t read(std::uint64_t offset, std::span<char> into) const;
  void write(std::uint64_t offset, std::string_view bytes);
  void truncate(std::uint64_t size);
  // Everything so far is durable.
  void sync();
  // A sync that fails: what was pending is, by draw, gone; or still read but never written (a later
  // sync will not write it either, unless its block is written again); or durable after all.
  void sync_badly(Rng& rng);
  // Power loss: keeps of the pending operations what `loss` draws, and makes the result durable.
  // False: there were none.
  bool lose(Loss loss, Rng& rng, Garbling& garbling);
  // The cache forgets what it takes for written there: what a failed sync has lost is gone.
  void forget_strays(std::uint64_t offset, std::uint64_t bytes);
  // Precondition: the byte exists now.
  void flip_bit(std::uint64_t offset, unsigned bit);
  // The block of `to` holds what stands in that of `from`. False: it did, or one is no whole block.
  bool misplace(std::uint64_t from, std::uint64_t to);
  // One of the blocks that the last sync wrote was never written. False: none differs from before.
  bool lose_write(Rng& rng);

  // These bytes count as damaged until they are overwritten and synced.
  void note_damage(DamagedRanges::Range range);
  // Whether injected damage is left, or would be after a power loss.
  [[nodiscard]] bool has_damage() const {
    return !durable_damage_.all().empty() || !unreadable_.empty();
  }
  [[nodiscard]] bool is_damaged_at(std::uint64_t offset, std::uint64_t bytes) const {
    return damage_.overlaps(offset, offset + bytes) || !is_readable(offset, bytes);
  }
  // The offsets of the flipped bytes and unreadable blocks that a read would meet now.
  [[nodiscard]] std::vector<std::uint64_t> wrong_bytes() const;

 private:
  static constexpr std::uint64_t kBlock = 4096;
  // Past this much pending data the oldest would have been written back long ago: all is durable.
  static constexpr std::size_t kPendingBytesMax = 64u << 20;
  static constexpr std::size_t kPendingOperationsMax = 1u << 20;

  using Bytes = std::array<char, kBlock>;
  // Null: zeros. Change it only through unshared(). Blocks do not come from make_shared(), which
  // would put each count on a page of data: after a fork(), copying a file would fault on all of
  // them.
  using Block = std::shared_ptr<Bytes>;
  enum class Copy : std::uint8_t {
    same,     // current and durable bytes are equal
    pending,  // the durable bytes are in saved_
    stray,    // the durable bytes are in stray_, and no sync will write the current ones
  };
  // Precondition: the block is not null.
  static Bytes& unshared(Block& block);
  static bool is_same(const Block& a, const Block& b);
  struct Slot {
    Block bytes;
    Copy copy = Copy::same;
  };
  struct Saved {
    std::uint64_t number;
    Block bytes;
  };
  struct Operation {
    bool truncate;  // to `offset`; else a write of `length` bytes at `offset`
    bool zeros;     // the bytes written are all zero and not stored
    std::uint64_t offset;
    std::uint64_t length;
    std::string bytes = {};
  };

  // Calls `change` with each copy of the block: what is read, and what is durable.
  template <class Change>
  void tamper(std::uint64_t number, Change change);
  // Keeps the durable bytes of the block before its first change since the last sync, and returns
  // it ready to be changed. `whole`: the caller overwrites all of it.
  Slot& changing(std::uint64_t number, bool whole);
  void put_bytes(std::uint64_t offset, std::string_view bytes);
  void put_zeros(std::uint64_t offset, std::uint64_t length);
  void set_size(std::uint64_t size);
  void remember(Operation operation, std::string_view bytes);
  void back_to_durable();
  void replay(const Operation& operation, std::uint64_t from, std::uint64_t length);
  void replay_torn(const Operation& operation, std::uint64_t sector, Rng& rng, Garbling& garbling);

  std::string name_;
  std::uint64_t size_ = 0;
  std::uint64_t durable_size_ = 0;
  std::vector<Slot> slots_;  // covers [0, size_) at least; bytes past size_ are zero
  std::vector<Saved> saved_;
  std::vector<Saved> before_sync_;  // what the last one wrote over
  std::map<std::uint64_t, Block> stray_;
  std::vector<Operation> pending_;
  std::size_t pending_bytes_ = 0;
  std::set<std::uint64_t> unreadable_;  // blocks
  DamagedRanges damage_;
  DamagedRanges durable_damage_;  // It also has what was overwritten since the last sync.
};

}  // namespace lockstep::sim
