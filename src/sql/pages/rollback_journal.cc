#include "sql/pages/rollback_journal.h"

#include <algorithm>
#include <array>

#include "sql/util/big_endian.h"

namespace lockstep::sql {
namespace {

constexpr std::uint64_t kJournalHeaderBytes = 512;
constexpr std::size_t kJournalWordBytes = 4;
constexpr std::uint64_t kJournalRecordBytes = kPageBytes + 2 * kJournalWordBytes;
// The offsets of a record's three words in `words_`.
constexpr std::size_t kRecordChecksumAt = kJournalWordBytes;
constexpr std::size_t kRecordReferenceAt = 2 * kJournalWordBytes;
constexpr std::size_t kRecordWordsBytes = 3 * kJournalWordBytes;

using JournalWord = std::array<char, kJournalWordBytes>;

std::uint64_t words_of_record(std::uint64_t record) {
  return kJournalHeaderBytes + record * kRecordWordsBytes;
}

// What lies beyond the end of a part has never been written.
Status read_or_zeros(ScratchFile& file, std::uint64_t offset, std::span<char> into) {
  TRY_ASSIGN(const std::size_t got, file.read(offset, into));
  std::ranges::fill(into.subspan(got), '\0');
  return {};
}

}  // namespace

RollbackJournal::RollbackJournal(DatabaseFiles& files, Overlay& overlay, std::size_t copied_pages)
    : overlay_(overlay),
      copied_pages_(copied_pages),
      words_(files, copied_pages),
      pages_(files, copied_pages) {}

RollbackJournal::Place RollbackJournal::place_of(std::uint64_t offset) {
  if (offset < kJournalHeaderBytes)
    return {.offset = offset, .bytes = kJournalHeaderBytes - offset};
  const std::uint64_t record = (offset - kJournalHeaderBytes) / kJournalRecordBytes;
  std::size_t at = (offset - kJournalHeaderBytes) % kJournalRecordBytes;
  if (at < kJournalWordBytes)
    return {.offset = words_of_record(record) + at, .bytes = kJournalWordBytes - at};
  at -= kJournalWordBytes;
  if (at < kPageBytes)
    return {.is_page = true, .offset = record * kPageBytes + at, .bytes = kPageBytes - at};
  at -= kPageBytes;
  return {.offset = words_of_record(record) + kRecordChecksumAt + at,
          .bytes = kJournalWordBytes - at};
}

Status RollbackJournal::read_page(std::uint64_t record, Page& page) {
  JournalWord reference{};
  if (!pages_.has(record))
    TRY(read_or_zeros(words_, words_of_record(record) + kRecordReferenceAt, reference));
  const std::uint32_t number = big32(reference.data());
  return number != 0 ? overlay_.read_old_page(number, page)
                     : read_or_zeros(pages_, record * kPageBytes, page);
}

Result<std::size_t> RollbackJournal::read(std::uint64_t offset, std::span<char> into) {
  const std::size_t total = std::min<std::uint64_t>(into.size(), size_ - std::min(size_, offset));
  for (into = into.first(total); !into.empty();) {
    const Place place = place_of(offset);
    const std::size_t bytes = std::min(into.size(), place.bytes);
    if (place.is_page) {
      Page page;
      TRY(read_page(place.offset / kPageBytes, page));
      bytes_of(page).copy(into.data(), bytes, place.offset % kPageBytes);
    } else {
      TRY(read_or_zeros(words_, place.offset, into.first(bytes)));
    }
    offset += bytes;
    into = into.subspan(bytes);
  }
  return total;
}

Status RollbackJournal::write_page(std::uint64_t offset, std::string_view bytes, bool is_appended) {
  const std::uint64_t record = offset / kPageBytes;
  Page page;
  if (bytes.size() < kPageBytes) {
    TRY(read_page(record, page));
    bytes.copy(page.data() + offset % kPageBytes, bytes.size());
    return pages_.write(record * kPageBytes, bytes_of(page));
  }
  if (!is_appended || record < copied_pages_) return pages_.write(offset, bytes);
  JournalWord word{};
  TRY(read_or_zeros(words_, words_of_record(record), word));
  const std::uint32_t number = big32(word.data());
  if (number == 0 || number == kLockPage) return pages_.write(offset, bytes);
  TRY(overlay_.read_old_page(number, page));
  if (bytes_of(page) != bytes) return pages_.write(offset, bytes);
  return words_.write(words_of_record(record) + kRecordReferenceAt, {word.data(), word.size()});
}

Status RollbackJournal::write(std::uint64_t offset, std::string_view bytes) {
  const bool is_appended = offset >= size_;
  size_ = std::max(size_, offset + bytes.size());
  while (!bytes.empty()) {
    const Place place = place_of(offset);
    const std::string_view part = bytes.substr(0, place.bytes);
    TRY(place.is_page ? write_page(place.offset, part, is_appended)
                      : words_.write(place.offset, part));
    offset += part.size();
    bytes.remove_prefix(part.size());
  }
  return {};
}

Status RollbackJournal::truncate(std::uint64_t size) {
  if (size != 0) return fail(Errc::invalid, "the rollback journal can only be emptied as a whole");
  size_ = 0;
  TRY(words_.truncate(0));
  return pages_.truncate(0);
}

}  // namespace lockstep::sql
