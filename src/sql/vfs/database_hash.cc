#include "sql/vfs/database_hash.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "sql/checksum/page_term.h"
#include "sql/util/big_endian.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

// SQLite uses the page with this byte of the file for locks, and never writes it.
constexpr std::uint32_t kLockPage = 0x40000000 / kPageBytes + 1;
// Of a trunk: the next one, the number of leaves, the leaves.
constexpr std::uint32_t kTrunkHeaderBytes = 8;
constexpr std::uint32_t kLeavesMax = (kPageBytes - kTrunkHeaderBytes) / 4;
// Room for more is not kept for the next transaction.
constexpr std::size_t kFramesKeptMax = 4096;

std::uint64_t body_of(std::uint64_t frame) {
  return kWalHeaderBytes + (frame - 1) * kFrameBytes + kWalFrameHeaderBytes;
}

std::unexpected<Error> bad_list(std::uint32_t page) {
  return fail(Errc::corrupt,
              std::string(kMainName) + ": the freelist is corrupt at page " + std::to_string(page));
}

}  // namespace

void DatabaseHash::found(const WalContents& contents, std::uint32_t main_pages) {
  CHECK(!follows_);
  resize(contents.pages.empty() ? main_pages : contents.database_pages);
  for (std::size_t i = 0; i < contents.pages.size(); ++i)
    if (contents.pages[i] <= pages_) {
      terms_[contents.pages[i]] = contents.terms[i];
      in_wal_[contents.pages[i]] = i + 1;
    }
  committed_ = contents.pages.size();
}

Status DatabaseHash::begin(std::optional<std::uint64_t> sum) {
  CHECK(!follows_);
  TRY_ASSIGN(main_, files_.open(kMainName));
  TRY_ASSIGN(wal_, files_.open(kWalName));
  CHECK(files_.wal_index().frames == committed_);
  if (pages_ == 0) {  // it was just created
    TRY_ASSIGN(const std::uint64_t bytes, main_->size());
    resize(static_cast<std::uint32_t>(bytes / kPageBytes));
  }
  const FrameOf frame_of = [&](std::uint32_t page) -> std::optional<std::uint64_t> {
    const auto at = in_wal_.find(page);
    return at == in_wal_.end() ? 0 : at->second;
  };
  TRY_ASSIGN(const std::string header, read_page(1, *frame_of(1)));
  list_ = followed_ = {.first = big32(header.data() + 32), .count = big32(header.data() + 36)};
  TRY_ASSIGN(trunks_, read_list(frame_of));
  for (const auto& [page, trunk] : trunks_) {
    unused_[page] = true;
    for (const std::uint32_t leaf : trunk.leaves) unused_[leaf] = true;
  }
  in_wal_.clear();
  follows_ = true;
  if (!sum) {
    TRY_ASSIGN(sum, count());
  }
  sum_ = *sum;
  return {};
}

void DatabaseHash::resize(std::uint32_t pages) {
  terms_.resize(std::size_t{pages} + 1);
  unused_.resize(std::size_t{pages} + 1);
  pages_ = pages;
  if (pages >= kLockPage) unused_[kLockPage] = true;
}

DatabaseHash::Frame& DatabaseHash::frame_at(std::uint64_t number) {
  CHECK(number > committed_);
  if (frames_.size() < number - committed_) frames_.resize(number - committed_);
  return frames_[number - committed_ - 1];
}

void DatabaseHash::written(std::uint64_t offset, std::string_view bytes) {
  if (!follows_) return;
  // SQLite writes the file's header, headers of frames and pages, each whole and by itself.
  if (offset == 0) {
    CHECK(bytes.size() == kWalHeaderBytes);
    committed_ = 0;  // it starts again: all that was in it is taken in
    frames_.clear();
    return;
  }
  const std::uint64_t number = (offset - kWalHeaderBytes) / kFrameBytes + 1;
  Frame& frame = frame_at(number);
  if (offset != body_of(number)) {
    CHECK(bytes.size() == kWalFrameHeaderBytes);
    frame.page = big32(bytes.data());
    return;
  }
  CHECK(bytes.size() == kPageBytes);
  frame.term = page_term(frame.page, bytes);
  if (frame.page == 1)
    list_ = {.first = big32(bytes.data() + 32), .count = big32(bytes.data() + 36)};
}

Status DatabaseHash::commit() {
  const WalIndex wal = files_.wal_index();
  if (wal.frames == committed_) return {};
  const Changes changes = take_frames(wal.frames);
  // What they have added so far goes, and so does all beyond the new end.
  for (const Change& change : changes) {
    if (change.page > pages_ || unused_[change.page]) continue;
    TRY_ASSIGN(const std::uint64_t term, term_of(change.page));
    sum_ -= term;
  }
  for (std::uint32_t page = wal.pages + 1; page <= pages_; ++page) {
    if (unused_[page] || find(changes, page) != nullptr) continue;
    TRY_ASSIGN(const std::uint64_t term, term_of(page));
    sum_ -= term;
  }
  const std::uint32_t before = pages_;
  resize(wal.pages);
  for (std::uint32_t page = before + 1; page <= pages_; ++page) {
    // Legal: none of these is written; they read as zeros.
    if (unused_[page] || find(changes, page) != nullptr) continue;
    TRY_ASSIGN(const std::uint64_t term, term_of(page));
    sum_ += term;
  }
  TRY(follow_list(changes));
  for (const Change& change : changes) {
    if (change.page > pages_) continue;
    terms_[change.page] = change.term;
    if (!unused_[change.page]) sum_ += change.term;
  }
  return {};
}

// Of the frames that were committed, the newest of each page.
DatabaseHash::Changes DatabaseHash::take_frames(std::uint64_t frames) {
  CHECK(frames - committed_ <= frames_.size());
  Changes all;
  all.reserve(frames - committed_);
  for (std::uint64_t i = 0; i < frames - committed_; ++i) {
    CHECK(frames_[i].term != 0);
    all.push_back({frames_[i].page, committed_ + i + 1, frames_[i].term});
  }
  std::ranges::sort(all, {}, [](const Change& each) { return std::pair(each.page, each.frame); });
  std::size_t newest = 0;
  for (std::size_t i = 0; i < all.size(); ++i)
    if (i + 1 == all.size() || all[i + 1].page != all[i].page) all[newest++] = all[i];
  all.resize(newest);
  frames_.clear();
  if (frames_.capacity() > kFramesKeptMax) frames_.shrink_to_fit();
  committed_ = frames;
  return all;
}

const DatabaseHash::Change* DatabaseHash::find(const Changes& changes, std::uint32_t page) {
  const auto at = std::ranges::lower_bound(changes, page, {}, &Change::page);
  return at != changes.end() && at->page == page ? &*at : nullptr;
}

// The list changes only with its number of pages, its first trunk or one of the trunks.
Status DatabaseHash::follow_list(const Changes& changes) {
  const bool same = list_ == followed_ && std::ranges::none_of(changes, [&](const Change& change) {
                      return trunks_.contains(change.page);
                    });
  if (same) return {};
  TRY_ASSIGN(Trunks now, read_list([&](std::uint32_t page) -> std::optional<std::uint64_t> {
               const Change* const change = find(changes, page);
               return change == nullptr ? std::nullopt : std::optional(change->frame);
             }));
  Pages gone;
  Pages come;
  for (const auto& [page, trunk] : trunks_) differences(page, trunk, now, gone);
  for (const auto& [page, trunk] : now) differences(page, trunk, trunks_, come);
  std::ranges::sort(gone);
  std::ranges::sort(come);
  // A page that is named in another place is in both.
  Pages used;
  std::ranges::set_difference(gone, come, std::back_inserter(used));
  for (const std::uint32_t page : used) TRY(set_unused(page, false, changes));
  for (const std::uint32_t page : come) TRY(set_unused(page, true, changes));
  trunks_ = std::move(now);
  followed_ = list_;
  return {};
}

// Adds to `out` the pages that the trunk names, itself included, where `others` has it otherwise.
void DatabaseHash::differences(std::uint32_t page, const Trunk& trunk, const Trunks& others,
                               Pages& out) {
  const auto other = others.find(page);
  if (other == others.end()) out.push_back(page);
  const std::size_t known = other == others.end() ? 0 : other->second.leaves.size();
  for (std::size_t i = 0; i < trunk.leaves.size(); ++i)
    if (i >= known || other->second.leaves[i] != trunk.leaves[i]) out.push_back(trunk.leaves[i]);
}

Status DatabaseHash::set_unused(std::uint32_t page, bool unused, const Changes& changes) {
  if (page > pages_ || unused_[page] == unused) return {};
  unused_[page] = unused;
  if (find(changes, page) != nullptr) return {};  // commit() adds what it adds
  TRY_ASSIGN(const std::uint64_t term, term_of(page));
  sum_ = unused ? sum_ - term : sum_ + term;
  return {};
}

// `frame_of` knows the trunks that are to be read, and where; the others are known.
Result<DatabaseHash::Trunks> DatabaseHash::read_list(const FrameOf& frame_of) {
  Trunks trunks;
  std::uint64_t count = 0;
  for (std::uint32_t page = list_.first; page != 0;) {
    if (page > pages_ || trunks.contains(page)) return bad_list(page);
    const auto frame = frame_of(page);
    const auto known = trunks_.find(page);
    Trunk trunk;
    if (!frame && known == trunks_.end()) return bad_list(page);
    if (frame) {
      TRY_ASSIGN(trunk, read_trunk(page, *frame));
    } else {
      trunk = known->second;
    }
    count += 1 + trunk.leaves.size();
    const std::uint32_t next = trunk.next;
    trunks.emplace(page, std::move(trunk));
    page = next;
  }
  if (count != list_.count) return bad_list(list_.first);
  return trunks;
}

Result<DatabaseHash::Trunk> DatabaseHash::read_trunk(std::uint32_t page, std::uint64_t frame) {
  TRY_ASSIGN(const std::string bytes, read_page(page, frame));
  Trunk trunk{.next = big32(bytes.data()), .leaves = {}};
  const std::uint32_t leaves = big32(bytes.data() + 4);
  if (leaves > kLeavesMax) return bad_list(page);
  for (std::uint32_t i = 0; i < leaves; ++i) {
    const std::uint32_t leaf = big32(bytes.data() + kTrunkHeaderBytes + 4 * std::size_t{i});
    if (leaf == 0 || leaf > pages_) return bad_list(page);
    trunk.leaves.push_back(leaf);
  }
  return trunk;
}

// As it was before what is being taken in.
Result<std::uint64_t> DatabaseHash::term_of(std::uint32_t page) {
  if (terms_[page] == 0) {
    TRY_ASSIGN(const std::string bytes, read_page(page, 0));
    terms_[page] = page_term(page, bytes);
  }
  return terms_[page];
}

// From a frame, or (0) from the main file, whose pages beyond its end are zeros.
Result<std::string> DatabaseHash::read_page(std::uint32_t page, std::uint64_t frame) {
  std::string bytes(kPageBytes, '\0');
  if (frame != 0) {
    TRY_ASSIGN(const std::size_t got, files_.wal_tail().read(*wal_, body_of(frame), bytes));
    if (got < bytes.size())
      return fail(Errc::corrupt,
                  std::string(kWalName) + " ends before frame " + std::to_string(frame));
  } else {
    TRY(main_->read((std::uint64_t{page} - 1) * kPageBytes, bytes));
  }
  return bytes;
}

Result<std::uint64_t> DatabaseHash::count() {
  std::map<std::uint32_t, std::uint64_t> newest;
  for (std::uint64_t frame = 1; frame <= committed_; ++frame) {
    std::string number(4, '\0');
    TRY(files_.wal_tail().read(*wal_, body_of(frame) - kWalFrameHeaderBytes, number));
    newest[big32(number.data())] = frame;
  }
  std::uint64_t sum = 0;
  for (std::uint32_t page = 1; page <= pages_; ++page) {
    if (unused_[page]) continue;
    const auto at = newest.find(page);
    TRY_ASSIGN(const std::string bytes, read_page(page, at == newest.end() ? 0 : at->second));
    sum += page_term(page, bytes);
  }
  return sum;
}

}  // namespace lockstep::sql
