#include "sim/machine/disk/disk_file.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

bool all_zero(std::string_view bytes) {
  // Equal to itself shifted by one and starting with zero: memcmp runs at memory speed.
  return bytes.empty() ||
         (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

}  // namespace

FileImage::FileImage(const FileImage& other)
    : name_(other.name_),
      size_(other.size_),
      durable_size_(other.durable_size_),
      slots_(other.slots_),
      saved_(other.saved_),
      stray_(other.stray_),
      pending_(other.pending_),
      pending_bytes_(other.pending_bytes_),
      unreadable_(other.unreadable_),
      damage_(other.damage_),
      durable_damage_(other.durable_damage_) {}

FileImage::Bytes& FileImage::unshared(Block& block) {
  if (block.use_count() > 1) block = std::make_unique<Bytes>(*block);
  return *block;
}

bool FileImage::is_same(const Block& a, const Block& b) {
  const Block::element_type zeros{};
  return (a ? *a : zeros) == (b ? *b : zeros);
}

std::size_t FileImage::read(std::uint64_t offset, std::span<char> into) const {
  if (offset >= size_) return 0;
  const std::size_t total = std::min<std::uint64_t>(into.size(), size_ - offset);
  for (std::size_t done = 0; done < total;) {
    const std::uint64_t at = offset + done;
    const std::size_t inside = at % kBlock;
    const std::size_t part = std::min<std::size_t>(kBlock - inside, total - done);
    const Block& block = slots_[at / kBlock].bytes;
    // Not memcpy(): knowing a bound, g++ puts a slower loop of its own in its place.
    if (block)
      std::memmove(into.data() + done, block->data() + inside, part);
    else
      std::memset(into.data() + done, 0, part);
    done += part;
  }
  return total;
}

FileImage::Slot& FileImage::changing(std::uint64_t number, bool whole) {
  Slot& slot = slots_[number];
  if (slot.copy != Copy::pending) {
    Block durable;
    if (slot.copy == Copy::stray) {
      const auto found = stray_.find(number);
      CHECK(found != stray_.end());
      durable = std::move(found->second);
      stray_.erase(found);
    } else {
      durable = whole ? std::exchange(slot.bytes, nullptr) : slot.bytes;
    }
    saved_.push_back({number, std::move(durable)});
    slot.copy = Copy::pending;
  }
  return slot;
}

void FileImage::put_bytes(std::uint64_t offset, std::string_view bytes) {
  damage_.remove(offset, offset + bytes.size());
  for (std::size_t done = 0; done < bytes.size();) {
    const std::uint64_t at = offset + done;
    const std::size_t inside = at % kBlock;
    const std::size_t part = std::min<std::size_t>(kBlock - inside, bytes.size() - done);
    Slot& slot = changing(at / kBlock, part == kBlock);
    if (!slot.bytes) {
      slot.bytes = std::make_unique_for_overwrite<Bytes>();
      if (part != kBlock) slot.bytes->fill(0);
    }
    std::memmove(unshared(slot.bytes).data() + inside, bytes.data() + done, part);
    done += part;
  }
}

void FileImage::put_zeros(std::uint64_t offset, std::uint64_t length) {
  damage_.remove(offset, offset + length);
  for (std::uint64_t done = 0; done < length;) {
    const std::uint64_t at = offset + done;
    const std::size_t inside = at % kBlock;
    const std::uint64_t part = std::min<std::uint64_t>(kBlock - inside, length - done);
    Slot& slot = changing(at / kBlock, part == kBlock);
    if (part == kBlock)
      slot.bytes.reset();
    else if (slot.bytes)
      std::memset(unshared(slot.bytes).data() + inside, 0, part);
    done += part;
  }
}

void FileImage::set_size(std::uint64_t size) {
  if (size < size_) put_zeros(size, size_ - size);
  size_ = size;
  const std::uint64_t blocks = (size + kBlock - 1) / kBlock;
  // Never shorter before the next sync: the slots know which durable bytes are saved.
  if (blocks > slots_.size()) slots_.resize(blocks);
}

void FileImage::remember(Operation operation, std::string_view bytes) {
  if (pending_bytes_ + bytes.size() > kPendingBytesMax ||
      pending_.size() >= kPendingOperationsMax) {
    sync();
    return;
  }
  operation.bytes = bytes;
  pending_.push_back(std::move(operation));
  pending_bytes_ += bytes.size();
}

bool FileImage::is_readable(std::uint64_t offset, std::uint64_t bytes) const {
  const std::uint64_t end = std::min(offset + bytes, size_);
  const auto bad = unreadable_.lower_bound(offset / kBlock);
  return bad == unreadable_.end() || *bad * kBlock >= end;
}

void FileImage::write(std::uint64_t offset, std::string_view bytes) {
  if (bytes.empty()) return;
  unreadable_.erase(unreadable_.lower_bound(offset / kBlock),
                    unreadable_.lower_bound((offset + bytes.size() + kBlock - 1) / kBlock));
  if (offset + bytes.size() > size_) set_size(offset + bytes.size());
  const bool zeros = all_zero(bytes);
  if (zeros)
    put_zeros(offset, bytes.size());
  else
    put_bytes(offset, bytes);
  remember({.truncate = false, .zeros = zeros, .offset = offset, .length = bytes.size()},
           zeros ? std::string_view() : bytes);
}

void FileImage::truncate(std::uint64_t size) {
  unreadable_.erase(unreadable_.lower_bound((size + kBlock - 1) / kBlock), unreadable_.end());
  set_size(size);
  remember({.truncate = true, .zeros = false, .offset = size, .length = 0}, {});
}

void FileImage::sync() {
  for (const Saved& saved : saved_) slots_[saved.number].copy = Copy::same;
  if (!saved_.empty()) before_sync_.swap(saved_);
  saved_.clear();
  pending_.clear();
  pending_bytes_ = 0;
  durable_size_ = size_;
  if (stray_.empty()) durable_damage_ = damage_;
  const std::uint64_t blocks = (size_ + kBlock - 1) / kBlock;
  // A stray block past the end keeps its slot; its durable bytes are past the durable size.
  if (stray_.empty()) slots_.resize(blocks);
}

void FileImage::back_to_durable() {
  for (Saved& saved : saved_) slots_[saved.number] = {std::move(saved.bytes), Copy::same};
  for (auto& [number, bytes] : stray_) slots_[number] = {std::move(bytes), Copy::same};
  saved_.clear();
  stray_.clear();
  size_ = durable_size_;
  damage_ = durable_damage_;
  damage_.remove(size_, UINT64_MAX);
  slots_.resize((size_ + kBlock - 1) / kBlock);
  // A block that strays past a size made durable later may hold bytes beyond the end.
  if (size_ % kBlock != 0 && slots_.back().bytes) {
    auto& last = unshared(slots_.back().bytes);
    std::fill(last.begin() + static_cast<std::ptrdiff_t>(size_ % kBlock), last.end(), 0);
  }
}

void FileImage::forget_strays(std::uint64_t offset, std::uint64_t bytes) {
  auto stray = stray_.lower_bound(offset / kBlock);
  for (; stray != stray_.end() && stray->first * kBlock < offset + bytes;
       stray = stray_.erase(stray)) {
    slots_[stray->first] = {std::move(stray->second), Copy::same};
    const std::uint64_t begin = stray->first * kBlock;
    if (durable_damage_.overlaps(begin, begin + kBlock))
      damage_.add({begin, begin + kBlock, false});
  }
}

void FileImage::sync_badly(Rng& rng) {
  switch (rng.below(3)) {
    case 0:
      back_to_durable();
      break;
    case 1:
      for (Saved& saved : saved_) {
        slots_[saved.number].copy = Copy::stray;
        stray_.emplace(saved.number, std::move(saved.bytes));
      }
      saved_.clear();
      break;
    default:
      sync();
      return;
  }
  pending_.clear();
  pending_bytes_ = 0;
}

void FileImage::replay(const Operation& operation, std::uint64_t from, std::uint64_t length) {
  if (operation.truncate) {
    set_size(operation.offset);
    return;
  }
  if (from + length > size_) set_size(from + length);
  if (operation.zeros)
    put_zeros(from, length);
  else
    put_bytes(from, std::string_view(operation.bytes).substr(from - operation.offset, length));
}

void FileImage::replay_torn(const Operation& operation, std::uint64_t sector, Rng& rng,
                            Garbling& garbling) {
  const std::uint64_t how = rng.below(4);
  if (how == 0) return;
  if (how == 1 || operation.truncate) {
    replay(operation, operation.offset, operation.length);
    return;
  }
  const std::uint64_t end = operation.offset + operation.length;
  const std::uint64_t size_before = size_;
  const bool size_first = rng.chance(1, 2);
  if (end > size_ && size_first) set_size(end);
  for (std::uint64_t at = operation.offset; at < end;) {
    const std::uint64_t next = std::min(end, (at / sector + 1) * sector);
    const std::uint64_t luck = rng.below(16);
    if (next <= size_) {
      if (luck < 8) {
        replay(operation, at, next - at);
      } else if (at >= size_before ? luck == 8 : luck < 11 && garbling.is_on) {
        // The size is there, the data is not: some file systems show what the block held before. Or
        // the power went in the middle of a sector.
        // Only the written range gets garbage, as SQLite's "powersafe overwrite" assumes.
        if (at < size_before && excluded("garbage outside the written range")) ++garbling.sectors;
        std::string garbage(next - at, '\0');
        for (char& c : garbage) c = static_cast<char>(rng.next());
        put_bytes(at, garbage);
      }
    }
    at = next;
  }
}

bool FileImage::lose(Loss loss, Rng& rng, Garbling& garbling) {
  const auto operations = std::exchange(pending_, {});
  back_to_durable();
  const std::uint64_t prefix = loss == Loss::prefix ? rng.below(operations.size() + 1) : 0;
  for (std::size_t i = 0; i < operations.size(); ++i) {
    const Operation& operation = operations[i];
    switch (loss) {
      case Loss::all:
        break;
      case Loss::prefix:
        if (i < prefix) replay(operation, operation.offset, operation.length);
        break;
      case Loss::subset:
        if (rng.chance(1, 2)) replay(operation, operation.offset, operation.length);
        break;
      case Loss::torn_512:
        replay_torn(operation, 512, rng, garbling);
        break;
      case Loss::torn_4096:
        replay_torn(operation, 4096, rng, garbling);
        break;
    }
  }
  sync();
  return !operations.empty();
}

void FileImage::note_damage(DamagedRanges::Range range) {
  damage_.add(range);
  durable_damage_.add(range);
}

std::vector<std::uint64_t> FileImage::wrong_bytes() const {
  std::vector<std::uint64_t> offsets;
  for (const DamagedRanges::Range& range : damage_.all())
    if (range.is_certain) offsets.push_back(range.begin);
  for (const std::uint64_t block : unreadable_)
    if (block * kBlock < size_) offsets.push_back(block * kBlock);
  return offsets;
}

template <class Change>
void FileImage::tamper(std::uint64_t number, Change change) {
  change(slots_[number].bytes);
  if (slots_[number].copy == Copy::same || number * kBlock >= durable_size_) return;
  for (Saved& saved : saved_)
    if (saved.number == number) change(saved.bytes);
  if (const auto stray = stray_.find(number); stray != stray_.end()) change(stray->second);
}

void FileImage::flip_bit(std::uint64_t offset, unsigned bit) {
  CHECK(offset < size_);
  CHECK(bit < 8);
  note_damage({offset, offset + 1, true});
  tamper(offset / kBlock, [&](Block& block) {
    if (!block) {
      block = std::make_unique_for_overwrite<Bytes>();
      block->fill(0);
    }
    char& byte = unshared(block)[offset % kBlock];
    byte = static_cast<char>(static_cast<unsigned char>(byte) ^ (1u << bit));
  });
}

bool FileImage::misplace(std::uint64_t from, std::uint64_t to) {
  if (std::max(from, to) / kBlock >= size_ / kBlock) return false;
  const Block& source = slots_[from / kBlock].bytes;
  if (is_same(source, slots_[to / kBlock].bytes)) return false;
  const Block moved = source;
  note_damage({to / kBlock * kBlock, (to / kBlock + 1) * kBlock, false});
  tamper(to / kBlock, [&](Block& block) { block = moved; });
  return true;
}

bool FileImage::lose_write(Rng& rng) {
  if (before_sync_.empty()) return false;
  const Saved& lost = before_sync_[rng.below(before_sync_.size())];
  const bool is_whole = lost.number < std::min(size_, durable_size_) / kBlock;
  if (!is_whole || is_same(lost.bytes, slots_[lost.number].bytes)) return false;
  note_damage({lost.number * kBlock, (lost.number + 1) * kBlock, false});
  tamper(lost.number, [&](Block& block) { block = lost.bytes; });
  return true;
}

}  // namespace lockstep::sim
