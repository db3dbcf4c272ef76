#include "sql/pages/overlay.h"

#include <algorithm>
#include <cstring>

#include "base/bugs.h"
#include "sql/space_errors.h"
#include "sql/util/file_header.h"
#include "sql/vfs/vfs.h"

namespace lockstep::sql {
namespace {

// The two bytes at kJournalAt of page 1.
constexpr char kRollbackJournalMode = 1;
constexpr char kWalJournalMode = 2;
constexpr Page kZeroPage{};
// Their shares of the disk quota (node/health/room.cc).
constexpr std::uint64_t kPageWeight = 5;
constexpr std::uint64_t kZeroPageWeight = 2;
// For the WAL index, the checksums of three files and the lists of frames.
constexpr std::uint64_t kMemoryPerChangedPage = 40;

std::uint64_t offset_of_page(std::uint32_t number) {
  return (std::uint64_t{number} - 1) * kPageBytes;
}

}  // namespace

Overlay::Overlay(DatabaseFiles& files, AppliedPages& applied, Term term, std::size_t memory_pages)
    : files_(files), applied_(applied), term_(term), memory_pages_(memory_pages) {
  layers_.push_back(new_layer(applied.state().pages));
}

Overlay::Layer Overlay::new_layer(std::uint32_t pages) const {
  return {.file = std::make_unique<ScratchFile>(files_, memory_pages_),
          .pages_before = pages,
          .pages = pages,
          .kept = pages};
}

Status Overlay::read(std::size_t layers, std::uint32_t number, Page& page) {
  while (layers-- > 0) {
    const Layer& layer = layers_[layers];
    if (layer.file->has(number - 1))
      return env::read_exactly(*layer.file, offset_of_page(number), page);
    if (number > layer.kept) {
      page.fill(0);
      return {};
    }
  }
  return applied_.read_in(term_, number, page);
}

Result<std::size_t> Overlay::read(std::uint64_t offset, std::span<char> into) {
  if (offset / kPageBytes >= pages()) return 0;
  const auto number = static_cast<std::uint32_t>(offset / kPageBytes + 1);
  Page page;
  TRY(read_page(number, page));
  if (number == 1) page[kJournalAt] = page[kJournalAt + 1] = kRollbackJournalMode;
  return bytes_of(page).copy(into.data(), into.size(), offset % kPageBytes);
}

Result<std::uint64_t> Overlay::old_page_hash(std::uint32_t number) {
  if (layers_.size() == 1) {
    if (const auto known = applied_.known_hash_in(term_, number, files_.page_sums())) return *known;
  }
  Page page;
  TRY(read_old_page(number, page));
  return page_hash(number, page);
}

Result<bool> Overlay::is_applied_schema(std::uint32_t cookie) {
  if (applied_cookie_ == cookie) return true;
  if (applied_.state().pages == 0) return false;
  Page page;
  TRY(applied_.read_in(term_, 1, page));
  applied_cookie_ = big32(page.data() + kSchemaCookieAt);
  return applied_cookie_ == cookie;
}

Status Overlay::write(std::uint64_t offset, std::string_view bytes) {
  if (offset % kPageBytes != 0 || bytes.size() != kPageBytes)
    return fail(Errc::invalid, "the page size cannot be changed: it is always 4096 bytes");
  Layer& layer = layers_.back();
  layer.pages = std::max(layer.pages, static_cast<std::uint32_t>(offset / kPageBytes + 1));
  TRY(layer.file->write(offset, bytes));
  constexpr std::array kMode = {kWalJournalMode, kWalJournalMode};
  if (offset == 0) TRY(layer.file->write(kJournalAt, {kMode.data(), kMode.size()}));
  note_zeroed(offset / kPageBytes + 1, bytes == bytes_of(kZeroPage));
  const std::uint64_t weight =
      (pages_written() - layer.zeroed) * kPageWeight + layer.zeroed * kZeroPageWeight;
  if (pages_written_max_ != 0 && weight > pages_written_max_ * kPageWeight) {
    files_.count_space_refusal();
    return fail(Errc::over_quota, write_exceeds_free_space(pages_written_max_));
  }
  if (const std::uint64_t most = memory_bytes_max_ / kMemoryPerChangedPage; pages_written() > most)
    return fail(Errc::over_quota,
                "the write changes more than " + std::to_string(most) + " pages (" +
                    std::to_string(most * kPageBytes >> 20U) +
                    " MiB), which is the limit for the leader's memory; split the write, "
                    "or give the nodes more memory");
  return {};
}

void Overlay::note_zeroed(std::uint64_t number, bool is_zeroed) {
  Layer& layer = layers_.back();
  if (is_zeroed == (number < layer.is_zeroed.size() && layer.is_zeroed[number])) return;
  if (number >= layer.is_zeroed.size()) layer.is_zeroed.resize(number + 1);
  layer.is_zeroed[number] = is_zeroed;
  layer.zeroed = is_zeroed ? layer.zeroed + 1 : layer.zeroed - 1;
}

Status Overlay::truncate(std::uint64_t size) {
  Layer& layer = layers_.back();
  layer.pages = static_cast<std::uint32_t>(size / kPageBytes);
  layer.kept = std::min(layer.kept, layer.pages);
  for (std::uint64_t gone = layer.pages + 1ULL; gone < layer.is_zeroed.size(); ++gone)
    note_zeroed(gone, false);
  return layer.file->truncate(std::uint64_t{layer.pages} * kPageBytes);
}

std::optional<std::uint32_t> Overlay::next_changed(std::uint32_t number) const {
  const Layer& layer = layers_.back();
  const std::uint64_t written = layer.file->next_written(number).value_or(layer.pages);
  const std::uint64_t next = std::min<std::uint64_t>(written, std::max(number, layer.kept)) + 1;
  if (next > layer.pages) return std::nullopt;
  return static_cast<std::uint32_t>(next);
}

// "Database File Format", section 1.5.
Status Overlay::erase_free_pages() {
  constexpr std::size_t kFirstTrunkAt = 32;
  constexpr std::size_t kLeafCountAt = 4;
  constexpr std::size_t kLeavesAt = 8;
  constexpr std::uint32_t kLeavesMax = (kPageBytes - kLeavesAt) / 4;
  ScratchFile& file = *layers_.back().file;
  if (file.blocks() == 0) return {};
  Page page;
  TRY(read_page(1, page));
  std::uint32_t trunk = big32(page.data() + kFirstTrunkAt);
  for (std::uint32_t seen = 0; trunk != 0 && trunk <= pages() && seen < pages(); ++seen) {
    TRY(read_page(trunk, page));
    const std::size_t leaves = std::min(kLeavesMax, big32(page.data() + kLeafCountAt));
    for (std::size_t i = 0; i < leaves; ++i) {
      const std::uint32_t leaf = big32(page.data() + kLeavesAt + 4 * i);
      if (leaf > 1 && file.has(leaf - 1))
        TRY(file.write(offset_of_page(leaf), bytes_of(kZeroPage)));
    }
    if (LOCKSTEP_BUG(free_pages_leak) && file.has(trunk - 1)) {
      // Page 1 forgets the list, which no query notices.
      TRY(read_page(1, page));
      std::fill_n(page.begin() + kFirstTrunkAt, 2 * sizeof trunk, 0);
      return file.write(0, bytes_of(page));
    }
    trunk = big32(page.data());
  }
  return {};
}

void Overlay::push_layer(std::uint64_t transactions) {
  Layer& layer = layers_.back();
  const bool is_empty = layer.file->blocks() == 0 && layer.kept == layer.pages_before &&
                        layer.pages == layer.pages_before;
  if (is_empty) return;
  layer.transactions = transactions;
  layers_.push_back(new_layer(layer.pages));
}

void Overlay::clear_layer() {
  layers_.back() = new_layer(layers_.back().pages_before);
}

void Overlay::drop_applied_layers() {
  if (layers_.size() == 1) return;
  const std::uint64_t applied = applied_.state().transactions;
  while (layers_.size() > 1 && layers_.front().transactions <= applied) layers_.pop_front();
}

}  // namespace lockstep::sql
