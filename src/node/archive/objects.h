// The names and the encoding of archive objects (docs/reference/formats.md#archive).
//
// A history is an unbroken stretch of one cluster's log. Its objects are named
//   HISTORY/KIND-FIRST-LAST-PART-TIME-WRITER
// and are never changed. Format (version 1), little-endian:
//   offset size  meaning
//   0      8     "LSARCHIV"
//   8      4     version
//   12     8     XXH3 of all later bytes, seeded with the XXH3 of the object's name
//   20     4     size of the body
//   24     ..    the body, compressed with zstd
// The body of a `part` is pages. That of a `base` or `start` is a state. That of a `log` is the
// state after its last entry, and for each entry: u64 term, i64 time, u32 length, and a page entry
// or nothing.
// A state is: u64 term, u64 sum of page hashes, u32 pages, i64 last_insert_rowid(), i64 changes().
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/blob.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "wire/page_entry.h"

namespace lockstep::node {

inline constexpr std::size_t kObjectBytesMax = 128U << 20U;
inline constexpr std::uint64_t kLogObjectEntriesMax = 4096;

enum class ObjectKind : std::uint8_t { base, part, log, start };

// A `log` holds the entries from `first` to `last`, both included. A base was copied while the
// database went from `first` to `last`, so it needs the entries in between. Its `part` objects are
// numbered from 0, and its `base` object, written after them, has their count. Its `start` object,
// written before them, lets another leader finish the base. Release 0.2.0 ignores `start` objects.
struct ObjectName {
  std::string history;  // The cluster ID, a hyphen and 8 random hexadecimal digits.
  ObjectKind kind = ObjectKind::log;
  LogIndex first;
  LogIndex last;
  std::uint64_t part = 0;    // For a `log` or `start` object, see log_part().
  WallTime time;             // The database was at `last` by then.
  std::uint64_t writer = 0;  // It is random, and the same for all objects of one base.
};

std::string to_string(const ObjectName& name);
// What the names of all objects of one kind begin with.
std::string name_prefix(std::string_view history, ObjectKind kind);
std::optional<ObjectName> parse_object_name(std::string_view text);

// The `part` of a `log` or `start` object: 4 * slack, plus 1 if foreign keys are off or 2 if they
// are on. Release 0.2.0 writes 0 there, and never reads it.
std::uint64_t log_part(std::uint64_t slack, std::optional<bool> foreign_keys);
// Each entry of a `log` object was committed at most this many milliseconds before its time.
std::uint64_t slack_ms(const ObjectName& name);
// The cluster's setting after each entry of a `log` object, or at the index of a `start` object.
std::optional<bool> foreign_keys_of(const ObjectName& name);

// The database after an entry, not counting an unfinished transaction.
struct ArchivedState {
  Term term;
  std::uint64_t page_sum = 0;
  std::uint32_t pages = 0;
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;

  // Whether an entry with this header can come next.
  [[nodiscard]] bool admits(const wire::PageEntryHeader& header) const;
  void advance(const wire::PageEntryHeader& header);
  // The hash that GET /db/hash reports.
  [[nodiscard]] std::uint64_t hash() const;
};

struct ArchivedEntry {
  Term term;
  WallTime time;  // The entry was committed no later than this.
  Blob pages;     // A wire::PageEntry. It is empty for an entry of another kind.
  // The entry was committed no earlier than this. It equals `time` if that is exact, and in objects
  // of release 0.2.0, which does not record it. The name holds it, so encoding ignores it.
  WallTime earliest = {};
};

struct ArchivedLog {
  ArchivedState state;
  std::vector<ArchivedEntry> entries;  // A `base` object has none.
};

std::string encode_object(std::string_view name, std::string_view body);
// Returns the body. Errc::corrupt: damaged, or stored under another name. Errc::invalid: the format
// is newer than this program.
Result<std::string> decode_object(std::string_view name, std::string_view bytes);

// The body of a `base`, `start` or `log` object.
std::string encode_archived_log(const ArchivedLog& log);
Result<ArchivedLog> decode_archived_log(const ObjectName& name, std::string body);

}  // namespace lockstep::node
