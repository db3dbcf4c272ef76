// PageSums on disk: making the two files, taking them over at the start, writing them in turn.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "sql/checksum/page_sums.h"
#include "sql/util/file_header.h"
#include "sql/util/file_layout.h"
#include "storage/inventory.h"

namespace lockstep::sql {
namespace {

std::uint64_t chunks_for(std::uint64_t pages) {
  return (pages + kSumsPerChunk - 1) / kSumsPerChunk;
}

std::unexpected<Error> damaged(std::uint8_t named, const std::string& what) {
  return fail(Errc::corrupt, std::string(kSumsNames[named]) + ": " + what);
}

// By its header ("Database File Format", 1.6), which neither zeros nor noise have.
bool is_of_a_tree(std::string_view page) {
  constexpr std::uint32_t kCellsMax = 818;
  const bool has_type = page[0] == 2 || page[0] == 5 || page[0] == 10 || page[0] == 13;
  return has_type && big16(page.data() + 3) <= kCellsMax && big16(page.data() + 5) <= kPageBytes;
}

std::unexpected<Error> missing_page(std::uint64_t page) {
  return fail(Errc::corrupt, std::string(kMainName) + " ends before page " + std::to_string(page));
}

}  // namespace

Status PageSums::create(env::Disk& disk, std::uint32_t main_pages) {
  TRY(open_files(disk));
  for (SumsFile& each : files_) {
    TRY(each.file->truncate(0));
    each.dirty.assign(chunks_for(main_pages), true);
  }
  TRY_ASSIGN(const std::uint8_t written, store(1, main_pages));
  CHECK(written == 0);
  return {};
}

Status PageSums::open_files(env::Disk& disk) {
  for (std::size_t i = 0; i < files_.size(); ++i) {
    TRY_ASSIGN(files_[i].file, disk.open(kSumsNames[i], env::OpenMode::create));
  }
  return {};
}

Status PageSums::load(env::Disk& disk, std::uint8_t named, env::File& main,
                      std::uint32_t main_pages, const WalContents& wal, std::uint32_t stamp) {
  CHECK(pages_ == 0);
  if (named >= files_.size())
    return fail(Errc::corrupt, "the manifest names page checksum file " + std::to_string(named) +
                                   ", which does not exist");
  auto found = disk.open(kSumsNames[named], env::OpenMode::existing);
  if (!found && found.error().code == Errc::not_found) return damaged(named, "missing");
  if (!found) return std::unexpected(std::move(found).error());
  files_[named].file = std::move(*found);
  files_[named].stamp = stamp;
  TRY(read_named(named));
  if (is_another_database(main, main_pages, wal)) return storage::foreign_database();
  TRY(match_length(named, main_pages, wal));
  // SQLite reads these pages from the WAL; here a checkpoint that a crash cut short may have left
  // them half copied.
  for (const std::uint32_t page : wal.pages)
    if (page <= pages_) set(page, SumTable::kUnknown);
  // Of the other file nothing is known: a crash may have left anything, in the cache only or on
  // the disk.
  SumsFile& other = files_[1u - named];
  other.dirty.assign(other.dirty.size(), true);
  return {};
}

Status PageSums::read_named(std::uint8_t named) {
  SumsFile& source = files_[named];
  TRY_ASSIGN(const std::uint64_t bytes, source.file->size());
  if (bytes % kSumsChunkBytes != 0)
    return damaged(named, "its size, " + std::to_string(bytes) +
                              " bytes, is not a multiple of the chunk size");
  std::string buffer(kSumsChunkBytes, '\0');
  for (std::uint64_t number = 0; number < bytes / kSumsChunkBytes; ++number) {
    TRY(env::read_exactly(*source.file, number * kSumsChunkBytes, buffer));
    auto sums = decode_sums_chunk(number, buffer, source.stamp);
    if (!sums)
      return fail(sums.error().code, std::string(kSumsNames[named]) + ": " + sums.error().text);
    for (std::uint64_t i = 0; i < kSumsPerChunk; ++i)
      if ((*sums)[i] != SumTable::kUnknown)
        set(static_cast<std::uint32_t>(number * kSumsPerChunk + i + 1), (*sums)[i]);
  }
  source.chunks = bytes / kSumsChunkBytes;
  source.dirty.assign(chunks_for(pages_), false);
  return {};
}

// Some milliseconds, for it tries each bit.
bool PageSums::is_ours_but_for_a_bit(std::uint64_t page, std::string bytes) {
  for (char& byte : bytes) {
    const char was = byte;
    for (unsigned bit = 0; bit < 8; ++bit) {
      byte = static_cast<char>(was ^ 1 << bit);
      if (first_bad_page((page - 1) * kPageBytes, kPageBytes, bytes) == 0) return true;
    }
    byte = was;
  }
  return false;
}

// Whole in itself, and with nothing of ours where no crash could have changed it: no fault of a
// disk makes that of our file. Few pages that differ prove nothing: one lost write of the sums does
// so. Nor do all, if a broken line of memory has changed one bit in each.
bool PageSums::is_another_database(env::File& main, std::uint32_t main_pages,
                                   const WalContents& wal) {
  constexpr std::uint32_t kLookedAt = 64;  // at the beginning, and as many all over the rest
  constexpr unsigned kProof = 4;
  const std::uint64_t pages = std::min(main_pages, pages_);
  std::string bytes(kPageBytes, '\0');
  unsigned differ = 0;
  unsigned searched = 0;
  for (std::uint64_t page = 1; page <= pages; page += page < kLookedAt ? 1 : pages / kLookedAt) {
    if (sums_.get(page) == SumTable::kUnknown ||
        std::ranges::find(wal.pages, page) != wal.pages.end())
      continue;
    const std::uint64_t at = (page - 1) * kPageBytes;
    if (!env::read_exactly(main, at, bytes) || first_bad_page(at, kPageBytes, bytes) == 0)
      return false;
    if (searched++ < kProof && is_ours_but_for_a_bit(page, bytes)) return false;
    if (is_of_a_tree(bytes)) ++differ;
  }
  const bool is_longer = !wal.pages.empty() && main_pages > std::max({pages_, wal.database_pages,
                                                                      std::ranges::max(wal.pages)});
  if (differ < kProof && !is_longer && first_missing(main_pages, wal) == 0) return false;
  return env::read_exactly(main, 0, bytes) && bytes.starts_with(kMagic) &&
         big32(bytes.data() + kPagesAt) == main_pages;
}

// The first page of the state that is neither in the main file nor in a frame; 0: there is none.
std::uint32_t PageSums::first_missing(std::uint32_t main_pages, const WalContents& wal) const {
  const std::uint32_t needed = wal.pages.empty() ? pages_ : std::min(pages_, wal.database_pages);
  if (needed <= main_pages) return 0;
  std::vector<std::uint32_t> in_wal = wal.pages;
  std::ranges::sort(in_wal);
  for (std::uint32_t page = main_pages; page < needed; ++page)
    if (!std::ranges::binary_search(in_wal, page + 1)) return page + 1;
  return 0;
}

// Without frames the main file is as long as the sums say. With frames, a checkpoint that a crash
// cut short may have made it longer, or cut off what the state no longer has.
Status PageSums::match_length(std::uint8_t named, std::uint32_t main_pages,
                              const WalContents& wal) {
  if (wal.pages.empty() && main_pages > pages_)
    return damaged(named, "ends before page " + std::to_string(main_pages));
  if (const std::uint32_t page = first_missing(main_pages, wal)) return missing_page(page);
  cut(main_pages);
  if (pages_ < main_pages) set(main_pages, SumTable::kUnknown);
  return {};
}

Result<std::uint8_t> PageSums::store(std::uint8_t named, std::uint32_t main_pages,
                                     std::uint32_t stamp) {
  CHECK(named < files_.size());
  cut(main_pages);
  if (pages_ < main_pages) return missing_page(std::uint64_t{pages_} + 1);
  const auto other = static_cast<std::uint8_t>(1u - named);
  SumsFile& target = files_[other];
  const std::uint64_t chunks = chunks_for(pages_);
  target.dirty.resize(chunks, true);
  TRY_ASSIGN(const std::uint64_t bytes, target.file->size());
  if (bytes > chunks * kSumsChunkBytes) TRY(target.file->truncate(chunks * kSumsChunkBytes));
  // Somebody else has cut it.
  if (bytes < target.chunks * kSumsChunkBytes) target.dirty.assign(chunks, true);
  if (std::exchange(target.stamp, stamp) != stamp && chunks > 0) target.dirty[0] = true;
  target.chunks = chunks;
  TRY(write_dirty(target, chunks));
  if (!LOCKSTEP_BUG(sums_after_manifest)) {
    // A failed sync is final, whatever its reason: nobody knows what it left.
    if (auto synced = target.file->sync(); !synced) return fail(Errc::io, synced.error().text);
  }
  target.dirty.assign(chunks, false);
  return other;
}

// Neighbours in one write, within reason.
Status PageSums::write_dirty(SumsFile& target, std::uint64_t chunks) {
  constexpr Tunable<std::uint64_t> kChunksPerWrite{"checksum_chunks_per_write", 64};
  std::string buffer;
  for (std::uint64_t number = 0; number < chunks;) {
    const std::uint64_t first = number;
    buffer.clear();
    for (; number < chunks && target.dirty[number] && number - first < kChunksPerWrite(); ++number)
      encode_sums_chunk(number, chunk(number), buffer, target.stamp);
    if (buffer.empty())
      ++number;
    else
      TRY(target.file->write(first * kSumsChunkBytes, buffer));
  }
  return {};
}

// Of pages that a checkpoint has copied since the state was named, memory knows newer sums. Those
// pages are in the state's frames, where a start does not look at their sums.
Result<std::uint64_t> PageSums::mend(std::uint8_t named, std::uint64_t first, std::uint64_t count) {
  CHECK(named < files_.size());
  env::File& file = *files_[named].file;
  const std::uint32_t stamp = files_[named].stamp;
  const std::uint64_t end = std::min(first + count, files_[named].chunks);
  std::uint64_t mended = 0;
  std::string buffer(kSumsChunkBytes, '\0');
  for (std::uint64_t number = first; number < end; ++number) {
    const auto got = file.read_afresh(number * kSumsChunkBytes, buffer);
    if (!got && got.error().code != Errc::corrupt) return std::unexpected(got.error());
    if (got && *got == buffer.size() && decode_sums_chunk(number, buffer, stamp)) continue;
    std::string right;
    encode_sums_chunk(number, chunk(number), right, stamp);
    TRY(file.write(number * kSumsChunkBytes, right));
    ++mended;
  }
  if (mended > 0) TRY(file.sync());
  return mended;
}

SumsChunk PageSums::chunk(std::uint64_t number) {
  SumsChunk sums;
  sums_.get(number * kSumsPerChunk + 1, sums);
  return sums;
}

Status PageSums::rebuild(env::Disk& disk, env::File& main) {
  TRY_ASSIGN(const std::uint64_t bytes, main.size());
  if (bytes == 0 || bytes % kPageBytes != 0)
    return fail(Errc::corrupt, std::string(kMainName) + " has " + std::to_string(bytes) +
                                   " bytes, which is not a whole number of pages");
  constexpr std::uint64_t kPiece = 64 * kPageBytes;
  PageSums sums;
  std::string buffer;
  for (std::uint64_t done = 0; done < bytes; done += kPiece) {
    buffer.resize(std::min(kPiece, bytes - done));
    TRY(env::read_exactly(main, done, buffer));
    sums.written(done, buffer);
  }
  TRY(sums.create(disk, sums.pages_));
  return disk.sync_dir();
}

}  // namespace lockstep::sql
