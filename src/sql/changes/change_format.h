// The encoding of captured changes. The events of one log entry are stored in parts, each of which
// can be decoded alone. A part is a sequence of records that begin with a tag byte:
//
// | tag | record | fields                                                        |
// |-----|--------|---------------------------------------------------------------|
// | 1   | INSERT | new rowid, a value for each column                            |
// | 2   | UPDATE | old rowid, new rowid, the old values, the new values          |
// | 3   | DELETE | old rowid, a value for each column                            |
// | 4   | SCHEMA | text table, text SQL                                          |
// | 5   | LOAD   |                                                               |
// | 6   | GAP    | text reason                                                   |
// | 7   | table  | text name, varint count, text for each column, text error     |
// | 8   | SCHEMA | text table, text new name of the table, text SQL              |
//
// A table record applies to the row records after it. With an error it has no columns. A GAP record
// directly after a table record concerns only that table; release 0.2.0 reads it as a GAP for all.
// A varint is LEB128, an integer or rowid a zigzag varint, and a text a varint length and bytes. A
// value is a tag and its data: 0 NULL, 1 integer, 2 real (8 bytes, little-endian), 3 text, 4 blob
// (as text).
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "wire/command.h"

namespace lockstep::sql {

enum class ChangeOp : std::uint8_t { insert = 1, update, remove, schema, load, gap };

// The views are valid during the callback that receives the event.
struct ChangeEvent {
  ChangeOp op = ChangeOp::insert;
  std::string_view table = {};
  std::string_view new_table = {};  // Of a SCHEMA event that renames `table`.
  std::int64_t old_row_id = 0;
  std::int64_t new_row_id = 0;
  std::span<const std::string_view> columns = {};
  std::span<const wire::Value> before = {};  // Each is empty, or has a value for each column.
  std::span<const wire::Value> after = {};
  std::string_view sql = {};
  std::string_view error = {};
};

std::string table_record(std::string_view name, std::span<const std::string> columns,
                         std::string_view error = {});
// Appends a row record up to its values.
void begin_row_record(std::string& out, ChangeOp op, std::int64_t old_row_id,
                      std::int64_t new_row_id);
void append_change_value(std::string& out, const wire::Value& value);
std::string schema_record(std::string_view table, std::string_view sql,
                          std::string_view new_table = {});
std::string load_record();
std::string gap_record(std::string_view reason);
// The reason of the GAP event for rows that a rename has brought into `new_table`.
std::string renamed_rows_reason(std::string_view table, std::string_view new_table);

// Calls `each` for the events of a part, in order. Errc::corrupt: the part is malformed.
Status decode_changes(std::string_view part, const std::function<void(const ChangeEvent&)>& each);

// Row 0 of the change log. Its `entry` column is `floor`, and its `events` column holds a format
// byte (1), `delivered` and `dropped`, each in 8 bytes, little-endian. Its `stamp` column is
// `floor_stamp`, which release 0.2.0 ignores and resets to NULL.
struct ChangeLogState {
  std::uint64_t floor = 0;       // Every change after this log index is retained.
  std::uint64_t delivered = 0;   // The webhook's high-water mark.
  std::uint64_t dropped = 0;     // Commits that were removed before the webhook accepted them.
  std::int64_t floor_stamp = 0;  // The stamp of the removed commit at `floor`; 0 if unknown.
  friend bool operator==(const ChangeLogState&, const ChangeLogState&) = default;
};
std::string encode_log_state(const ChangeLogState& state);
Result<ChangeLogState> decode_log_state(std::int64_t floor, std::string_view bytes);

// The id of a part is (the index at which its transaction was executed << kPartBits) + its number.
inline constexpr unsigned kPartBits = 16;
inline constexpr std::int64_t kPartMask = (std::int64_t{1} << kPartBits) - 1;

}  // namespace lockstep::sql
