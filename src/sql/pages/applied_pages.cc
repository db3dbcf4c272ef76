#include "sql/pages/applied_pages.h"

#include <algorithm>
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
  return read_cached(number, page);
}

Status AppliedPages::read(std::uint32_t number, Page& page) {
  const Held held(lock_);
  return read_cached(number, page);
}

Status AppliedPages::read_uncached(std::uint32_t number, Page& page) {
  const Held held(lock_);
  if (number <= state_.pages && number != kLockPage) return read_from_files(number, page);
  page.fill(0);
  return {};
}

Status AppliedPages::read_cached(std::uint32_t number, Page& page) {
  if (number > state_.pages) {
    page.fill(0);
  } else if (const Slot& slot = cache_[number % cache_.size()]; slot.number == number) {
    page = *slot.page;
  } else {
    TRY(read_from_files(number, page));
    remember(number, page);
  }
  return {};
}

Status AppliedPages::read_frame(std::uint32_t frame, Page& page) {
  return env::read_exactly(*wal_, page_offset_of(frame), page);
}

Status AppliedPages::read_from_files(std::uint32_t number, Page& page) {
  if (number < frame_of_.size() && frame_of_[number] != 0)
    return read_frame(frame_of_[number], page);
  // Release 0.1.0 could leave unused pages at the end unwritten.
  TRY_ASSIGN(const std::size_t got,
             main_ahead_.read(*main_, (std::uint64_t{number} - 1) * kPageBytes, page));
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
    if (number >= frame_of_.size()) frame_of_.resize(std::size_t{number} + 1);
    frame_of_[number] = ++frames_;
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
  frame_of_.clear();
  frames_ = 0;
  main_ahead_.forget();
}

}  // namespace lockstep::sql
