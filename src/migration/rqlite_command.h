// What rqlite's log entries say: messages of Protocol Buffers (rqlite/rqlite,
// command/proto/command.proto, as of 7 to 10). A Command has 1 type, 2 sub-command, 3 whether that
// is compressed; statements are in a Request, field 1 of the sub-command: 1 transaction, 2
// statements, each with 1 SQL, 2 parameters, 3 whether its rows are wanted.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "migration/inflate.h"

namespace lockstep::migration {

struct RqliteCommand {
  enum class Kind : std::uint64_t {
    query = 1,  // a strong read: it changes nothing
    execute = 2,
    noop = 3,
    load = 4,           // a whole database file in place of what there is
    execute_query = 6,  // reads and writes mixed
    load_chunk = 7,     // a piece of such a file (versions 7 and 8)
  };
  Kind kind = Kind::noop;  // may be one that is not named here
  std::string_view body;
  bool compressed = false;
};

// Errc::corrupt: it is no such message. Of all that follow.
Result<RqliteCommand> decode_command(std::string_view data);

// The same as a command of ours (wire/command.h), not stamped yet. Precondition: of kind `execute`
// or `execute_query`.
struct Translated {
  std::string command;
  bool transaction = false;
  // One of its texts has several statements, and is marked as one that returns rows: of such a text
  // rqlite carries out the last statement alone.
  bool ambiguous = false;
  // One of them speaks of PRAGMA foreign_keys, which rqlite's connections keep.
  bool sets_foreign_keys = false;
  bool has_timeout = false;  // rqlite may have ended it early (db_timeout).
};
Result<Translated> translate(const RqliteCommand& command);

// A piece of a database file, or all of it; its bytes are compressed.
struct Chunk {
  std::string_view stream;  // which file
  std::int64_t number = 0;  // from 1 on
  bool last = false;
  bool aborted = false;
  std::string_view data;
  // Of a `load`, what is compressed is the whole message, whose one field is the file (rqlite's
  // command/marshal.go).
  bool is_message = false;
};
// Precondition: of kind `load` or `load_chunk`.
Result<Chunk> decode_chunk(const RqliteCommand& command);
// Gives `put` its bytes of the file, in pieces. Errors are those of `put`, and Errc::corrupt.
Status unpack_chunk(const Chunk& chunk, const Inflater::Put& put);

}  // namespace lockstep::migration
