#include "sql/vfs/scratch_file.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

// Two values in place of a checksum.
constexpr std::uint32_t kNotSpilled = 0;
constexpr std::uint32_t kAllZeros = 1;
constexpr Tunable<std::size_t> kSpillWriteBytes{"scratch_write_bytes", std::size_t{256} << 10U};
// Once a file has spilled, a small buffer is faster: it stays in the processor's cache, and the
// allocator does not return it to the system after each spill.
constexpr Tunable<std::size_t> kBlocksBetweenSpills{"scratch_pages_between_spills", 256};

std::uint32_t block_sum(std::uint64_t block, std::string_view bytes) {
  return std::max(static_cast<std::uint32_t>(hash64(bytes, block)), kAllZeros + 1);
}

bool is_all_zeros(const Page& page) {
  return page.front() == 0 && std::memcmp(page.data(), page.data() + 1, page.size() - 1) == 0;
}

}  // namespace

ScratchFile::~ScratchFile() {
  if (counted_bytes_ > 0 && !LOCKSTEP_BUG(temp_files_leak))
    files_.temp_space().shrank(counted_bytes_);
}

bool ScratchFile::has(std::uint64_t block) const {
  return (block < sums_.size() && sums_[block] != kNotSpilled) || memory_.contains(block);
}

bool ScratchFile::is_on_disk(std::uint64_t block) const {
  return block < sums_.size() && sums_[block] > kAllZeros && !memory_.contains(block);
}

std::optional<std::uint64_t> ScratchFile::next_written(std::uint64_t block) const {
  const auto held = memory_.lower_bound(block);
  const bool is_held = held != memory_.end();
  for (; block < sums_.size() && (!is_held || block < held->first); ++block)
    if (sums_[block] != kNotSpilled) return block;
  return is_held ? std::optional(held->first) : std::nullopt;
}

Status ScratchFile::read_from_disk(std::uint64_t first, std::span<char> into) {
  const auto got = ahead_.read(*file_, first * kPageBytes, into);
  if (!got) return fail(Errc::io, got.error().text);
  for (std::size_t at = 0; at < into.size(); at += kPageBytes) {
    const std::uint64_t block = first + at / kPageBytes;
    if (at >= *got || block_sum(block, {into.data() + at, kPageBytes}) != sums_[block])
      return fail(Errc::io,
                  "a temporary file in the data directory failed its checksum; check the disk");
  }
  return {};
}

Status ScratchFile::read_spilled_block(std::uint64_t block, char* into) {
  if (is_on_disk(block)) return read_from_disk(block, {into, kPageBytes});
  std::memset(into, 0, kPageBytes);
  return {};
}

Result<std::size_t> ScratchFile::read(std::uint64_t offset, std::span<char> into) {
  const std::size_t total = std::min<std::uint64_t>(into.size(), size_ - std::min(size_, offset));
  for (into = into.first(total); !into.empty();) {
    const std::uint64_t block = offset / kPageBytes;
    const std::size_t skip = offset % kPageBytes;
    std::size_t bytes = std::min(into.size(), kPageBytes - skip);
    if (const auto held = memory_.find(block); held != memory_.end()) {
      std::memcpy(into.data(), held->second.data() + skip, bytes);
    } else if (bytes < kPageBytes) {
      Page page;
      TRY(read_spilled_block(block, page.data()));
      std::memcpy(into.data(), page.data() + skip, bytes);
    } else if (is_on_disk(block)) {
      while (bytes + kPageBytes <= into.size() && is_on_disk(block + bytes / kPageBytes))
        bytes += kPageBytes;
      TRY(read_from_disk(block, into.first(bytes)));
    } else {
      TRY(read_spilled_block(block, into.data()));
    }
    offset += bytes;
    into = into.subspan(bytes);
  }
  return total;
}

Status ScratchFile::write(std::uint64_t offset, std::string_view bytes) {
  size_ = std::max(size_, offset + bytes.size());
  while (!bytes.empty()) {
    const std::uint64_t block = offset / kPageBytes;
    const std::size_t skip = offset % kPageBytes;
    const std::size_t part = std::min(bytes.size(), kPageBytes - skip);
    auto held = memory_.lower_bound(block);
    if (held == memory_.end() || held->first != block) {
      const bool was_spilled = block < sums_.size() && sums_[block] != kNotSpilled;
      held = memory_.try_emplace(held, block);
      if (!was_spilled) ++blocks_;
      if (was_spilled && part < kPageBytes && sums_[block] != kAllZeros)
        TRY(read_from_disk(block, held->second));
    }
    std::memcpy(held->second.data() + skip, bytes.data(), part);
    offset += part;
    bytes.remove_prefix(part);
  }
  const std::size_t limit =
      file_ == nullptr ? memory_blocks_ : std::min(memory_blocks_, kBlocksBetweenSpills());
  return memory_.size() > limit ? spill() : Status();
}

void ScratchFile::set_sum(std::uint64_t block, std::uint32_t sum) {
  if (std::exchange(sums_[block], sum) > kAllZeros) disk_bytes_ -= kPageBytes;
  if (sum > kAllZeros) disk_bytes_ += kPageBytes;
}

Status ScratchFile::spill() {
  ahead_.forget();
  if (file_ == nullptr) {
    TRY_ASSIGN(file_, open_nameless(files_));
  }
  sums_.resize(std::max<std::uint64_t>(sums_.size(), memory_.rbegin()->first + 1));
  std::string run;
  while (!memory_.empty()) {
    auto end = memory_.begin();
    const std::uint64_t first = end->first;
    run.clear();
    for (; end != memory_.end() && end->first == first + run.size() / kPageBytes &&
           run.size() < kSpillWriteBytes() && !is_all_zeros(end->second);
         ++end)
      run += bytes_of(end->second);
    if (run.empty()) {
      set_sum(first, kAllZeros);
      memory_.erase(memory_.begin());
      continue;
    }
    TRY(file_->write(first * kPageBytes, run));
    for (auto each = memory_.begin(); each != end; each = memory_.erase(each))
      set_sum(each->first, block_sum(each->first, bytes_of(each->second)));
  }
  if (disk_bytes_ > counted_bytes_)
    files_.temp_space().grew(disk_bytes_ - std::exchange(counted_bytes_, disk_bytes_));
  return {};
}

Status ScratchFile::truncate(std::uint64_t size) {
  const std::uint64_t kept = (size + kPageBytes - 1) / kPageBytes;
  for (auto each = memory_.lower_bound(kept); each != memory_.end(); each = memory_.erase(each))
    if (each->first >= sums_.size() || sums_[each->first] == kNotSpilled) --blocks_;
  for (; sums_.size() > kept; sums_.pop_back()) {
    if (sums_.back() != kNotSpilled) --blocks_;
    set_sum(sums_.size() - 1, kNotSpilled);
  }
  if (size == 0 && file_ != nullptr) {
    file_.reset();
    sums_.shrink_to_fit();
    files_.temp_space().shrank(std::exchange(counted_bytes_, 0));
  }
  // If the file grows again, the rest of its last block must read as zeros.
  Status zeroed;
  if (size < size_ && size % kPageBytes != 0 && has(kept - 1))
    zeroed = write(size, std::string(kept * kPageBytes - size, '\0'));
  size_ = size;
  return zeroed;
}

void ScratchFile::discard(std::uint64_t offset, std::uint64_t bytes) {
  if (file_ != nullptr) file_->discard(offset, bytes);
}

}  // namespace lockstep::sql
