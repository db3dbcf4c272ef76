#include "sql/pages/applied_pages.h"
#include "sql/checksum/page_sums.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace lockstep::sql {

AppliedPages::AppliedPages(std::unique_ptr<env::File> main, std::unique_ptr<env::File> wal,
                           const WalContents& frames, PageState state, std::size_t cache_pages)
    : main_(std::move(main)),
      wal_(std::move(wal)),
      state_(state),
      cache_(std::max<std::size_t>(1, cache_pages)) {
  add_frames(frames.pages);
}

PageState AppliedPages::state() const {
  const Held held(lock_);
  return state_;
}

Status AppliedPages::read_in(Term term, std::uint32_t number, Page& page) {
  const Held held(lock_);
  if (state_.term > term) return fail(Errc::not_leader, "not leader");
  return read_cached(number, page, executor_buffers_);
}

std::optional<std::uint64_t> AppliedPages::known_hash_in(Term term, std::uint32_t number,
                                                         PageSums& sums) const {
  const Held held(lock_);
  if (state_.term > term || number > state_.pages || frame_map_.frame_of(number) != 0)
    return std::nullopt;
  return sums.hash_of(number);
}

Status AppliedPages::read(std::uint32_t number, Page& page) {
  const Held held(lock_);
  return read_cached(number, page, applier_buffers_);
}

Status AppliedPages::read_uncached(std::uint32_t number, Page& page) {
  const Held held(lock_);
  if (number <= state_.pages && number != kLockPage)
    return read_from_files(number, page, applier_buffers_);
  page.fill(0);
  return {};
}

Status AppliedPages::read_cached(std::uint32_t number, Page& page, Buffers& buffers) {
  if (number > state_.pages) {
    page.fill(0);
  } else if (const Slot& slot = cache_[number % cache_.size()]; slot.number == number) {
    page = *slot.page;
  } else {
    TRY(read_from_files(number, page, buffers));
    const ReadAhead& source = frame_map_.frame_of(number) != 0 ? buffers.wal : buffers.main;
    if (!source.is_scanning()) remember(number, page);
  }
  return {};
}

Status AppliedPages::read_frame(std::uint32_t frame, Page& page) {
  return env::read_exactly(*wal_, page_offset_of(frame), page);
}

Status AppliedPages::read_from_files(std::uint32_t number, Page& page, Buffers& buffers) {
  if (const std::uint32_t frame = frame_map_.frame_of(number); frame != 0) {
    // The applier may be writing the frames after the known ones.
    std::array<char, kFrameBytes> bytes;
    TRY_ASSIGN(const std::size_t got,
               buffers.wal.read(*wal_, page_offset_of(frame) - kWalFrameHeaderBytes, bytes,
                                wal_bytes(frames_, kPageBytes)));
    if (got < bytes.size()) return read_frame(frame, page);  // It reports the missing bytes.
    std::memcpy(page.data(), bytes.data() + kWalFrameHeaderBytes, page.size());
    return {};
  }
  // Release 0.1.0 could leave unused pages at the end unwritten.
  TRY_ASSIGN(const std::size_t got,
             buffers.main.read(*main_, (std::uint64_t{number} - 1) * kPageBytes, page));
  std::fill(page.begin() + static_cast<std::ptrdiff_t>(got), page.end(), '\0');
  return {};
}

void AppliedPages::remember(std::uint32_t number, const Page& page) {
  Slot& slot = cache_[number % cache_.size()];
  if (slot.page == nullptr) slot.page = std::make_unique_for_overwrite<Page>();
  *slot.page = page;
  slot.number = number;
}

Result<std::uint64_t> AppliedPages::compute_hash() {
  std::uint64_t hash = 0;
  Page page;
  for (std::uint32_t number = 1; number <= state_.pages; ++number) {
    if (number == kLockPage) continue;
    TRY(read_uncached(number, page));
    hash += page_hash(number, page);
  }
  return hash;
}

void AppliedPages::add_frames(std::span<const std::uint32_t> frames) {
  for (const std::uint32_t number : frames) {
    frame_map_.set(number, ++frames_);
    if (Slot& slot = cache_[number % cache_.size()]; slot.number == number) slot.number = 0;
  }
}

void AppliedPages::advance(const PageState& state, std::span<const std::uint32_t> frames,
                           const PageMap& newest) {
  const Held held(lock_);
  state_ = state;
  add_frames(frames);
  for (const auto& [number, page] : newest) remember(number, page);
}

void AppliedPages::forget_frames() {
  const Held held(lock_);
  frame_map_.clear();
  frames_ = 0;
  for (Buffers* const buffers : {&executor_buffers_, &applier_buffers_}) {
    buffers->main.forget();
    buffers->wal.forget();
  }
}

}  // namespace lockstep::sql
