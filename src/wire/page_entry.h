// The payload of a `pages` log entry: how a batch of writes changed the database file.
//
// A transaction is one entry that both begins and commits it, or a run of entries in one term, of
// which the first begins it and the last commits it. Other kinds of entries may come in between. An
// entry that begins a transaction, or an entry of a later term, discards an unfinished run.
//
// Format (version 1), little-endian:
//   offset size  meaning
//   0      1     version
//   1      1     flags: bit 0 begins, bit 1 commits, bit 2 from scratch
//   2      4     size of the database after this entry, in pages
//   6      8     hash of all pages before this entry
//   14     8     hash of all pages after it
//   22     8     last_insert_rowid() after the transaction
//   30     8     changes() after the transaction
//   38     4     length of the receipts (wire/attempt.h), which follow; release 0.2.0 skips them
//   ..     ..    up to the end, in ascending order of pages: u32 page number, u16 length, and a
//                diff of that length (wire/page_diff.h)
// If the database shrinks, it does so before the diffs are applied. If it grows, every new page
// except SQLite's lock-byte page has a diff, which is based on zeros.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "wire/page_diff.h"

namespace lockstep::wire {

// The most diffs in one entry, which bounds the memory needed to apply it.
inline constexpr std::size_t kEntryDiffsMax = 4096;

struct PageEntryHeader {
  bool begins = false;
  bool commits = false;
  // The transaction starts from a database of no pages, whatever the replica holds. Replicas
  // written by release 0.1.0 differ in unused bytes, so their first transaction is like this.
  bool from_scratch = false;
  std::uint32_t pages = 0;
  std::uint64_t hash_before = 0;
  std::uint64_t hash_after = 0;
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;
  friend bool operator==(const PageEntryHeader&, const PageEntryHeader&) = default;
};

struct PageChange {
  std::uint32_t page = 0;
  std::string_view diff;  // Points into the decoded bytes.
};

struct PageEntry {
  PageEntryHeader header;
  std::vector<PageChange> changes;
};

class PageEntryWriter {
 public:
  PageEntryWriter();
  // Precondition: pages are added in ascending order, and `diff` comes from append_diff().
  void add(std::uint32_t page, std::string_view diff);
  [[nodiscard]] std::size_t bytes() const { return out_.size(); }
  [[nodiscard]] std::size_t diffs() const { return diffs_; }
  [[nodiscard]] std::string finish(const PageEntryHeader& header);

 private:
  std::string out_;
  std::size_t diffs_ = 0;
};

// Errc::corrupt unless the bytes are exactly one entry. The diffs are checked by apply_diff().
Result<PageEntry> decode_page_entry(std::string_view bytes);

// Whether the bytes begin a transaction that they do not commit. Reads only the flags.
bool begins_run(std::string_view entry);

// Adds encoded receipts to an entry that has none.
void add_receipts(std::string& entry, std::string_view receipts);
// The encoded receipts of an entry. Reads only the header.
std::string_view receipts_in(std::string_view entry);

// Makes an encoded entry that commits its transaction leave it open instead.
void clear_commit_flag(std::string& entry);

}  // namespace lockstep::wire
