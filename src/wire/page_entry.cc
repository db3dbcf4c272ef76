#include "wire/page_entry.h"

#include <cstring>
#include <utility>

#include "base/check.h"
#include "base/codec.h"

namespace lockstep::wire {
namespace {

constexpr std::uint8_t kPageEntryVersion = 1;
constexpr std::size_t kPageEntryFlagsAt = 1;
constexpr std::size_t kPageEntryHeaderBytes = 42;
constexpr std::size_t kReceiptsAt = kPageEntryHeaderBytes - sizeof(std::uint32_t);
constexpr unsigned kBeginsFlag = 1;
constexpr unsigned kCommitsFlag = 2;
constexpr unsigned kFromScratchFlag = 4;

}  // namespace

PageEntryWriter::PageEntryWriter() : out_(kPageEntryHeaderBytes, '\0') {}

void PageEntryWriter::add(std::uint32_t page, std::string_view diff) {
  CHECK(diffs_ < kEntryDiffsMax);
  const auto length = static_cast<std::uint16_t>(diff.size());
  out_.append(reinterpret_cast<const char*>(&page), sizeof page);
  out_.append(reinterpret_cast<const char*>(&length), sizeof length);
  out_.append(diff);
  ++diffs_;
}

std::string PageEntryWriter::finish(const PageEntryHeader& header) {
  Encoder out;
  out.reserve(kPageEntryHeaderBytes);
  out.u8(kPageEntryVersion);
  out.u8(static_cast<std::uint8_t>((header.begins ? kBeginsFlag : 0) |
                                   (header.commits ? kCommitsFlag : 0) |
                                   (header.from_scratch ? kFromScratchFlag : 0)));
  out.u32(header.pages);
  out.u64(header.hash_before);
  out.u64(header.hash_after);
  out.i64(header.last_insert_id);
  out.i64(header.rows_affected);
  out.string("");
  CHECK(out.size() == kPageEntryHeaderBytes);
  out_.replace(0, out.size(), out.view());
  return std::move(out_);
}

Result<PageEntry> decode_page_entry(std::string_view bytes) {
  const auto malformed = [] { return fail(Errc::corrupt, "malformed page entry"); };
  Decoder in(bytes);
  const std::uint8_t version = in.u8();
  const unsigned flags = in.u8();
  PageEntry entry;
  PageEntryHeader& header = entry.header;
  header.begins = (flags & kBeginsFlag) != 0;
  header.commits = (flags & kCommitsFlag) != 0;
  header.from_scratch = (flags & kFromScratchFlag) != 0;
  header.pages = in.u32();
  header.hash_before = in.u64();
  header.hash_after = in.u64();
  header.last_insert_id = in.i64();
  header.rows_affected = in.i64();
  in.string();
  const bool is_valid = version == kPageEntryVersion && header.pages > 0 &&
                        flags <= (kBeginsFlag | kCommitsFlag | kFromScratchFlag) &&
                        (header.begins || !header.from_scratch);
  if (!in.ok() || !is_valid) return malformed();
  for (std::uint32_t previous = 0; !in.at_end(); previous = entry.changes.back().page) {
    const std::uint32_t page = in.u32();
    const std::size_t low = in.u8();
    const std::size_t high = in.u8();
    const std::string_view diff = in.bytes(high << 8U | low);
    if (!in.ok() || page <= previous || page > header.pages ||
        entry.changes.size() == kEntryDiffsMax)
      return malformed();
    entry.changes.push_back({.page = page, .diff = diff});
  }
  return entry;
}

bool begins_run(std::string_view entry) {
  if (entry.size() <= kPageEntryFlagsAt) return false;
  const auto flags = static_cast<unsigned char>(entry[kPageEntryFlagsAt]);
  return (flags & (kBeginsFlag | kCommitsFlag)) == kBeginsFlag;
}

void add_receipts(std::string& entry, std::string_view receipts) {
  CHECK(entry.size() >= kPageEntryHeaderBytes && receipts_in(entry).empty());
  Encoder field;
  field.string(receipts);
  entry.replace(kReceiptsAt, sizeof(std::uint32_t), field.view());
}

std::string_view receipts_in(std::string_view entry) {
  Decoder in(entry);
  in.bytes(kReceiptsAt);
  return in.string();
}

void clear_commit_flag(std::string& entry) {
  char& flags = entry.at(kPageEntryFlagsAt);
  flags = static_cast<char>(static_cast<unsigned char>(flags) & ~kCommitsFlag);
}

}  // namespace lockstep::wire
