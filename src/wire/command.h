// Commands: the form in which api/ hands SQL to node/ and sql/. One encoding end to end: what the
// JSON parser builds is what the executor reads. Release 0.1.0 and earlier stored them in the log.
//
// Format (version 3), little-endian:
//   offset size  meaning
//   0      1     version = 3 with a key, 2 without
//   1      1     kind (CommandKind)
//   2      1     flags: bit 0 transaction, bit 1 rows for RETURNING are not wanted (noparse),
//                bit 2 the cluster's settings are given, bit 3 foreign keys are enforced (0 if
//                they are not given), bit 4 the command ends with the seed's high half,
//                bit 7 written vectors are checked
//   3      1     reserved, 0
//   4      8     stamp: wall clock of the proposer, unix milliseconds, signed
//   12     8     low half of the seed of random() and randomblob()
//   20     8     db_timeout in nanoseconds, 0 = none; becomes a number of operations
//   28     4     pages that the database may have, 0 = any number
//   32     4     pages that the entry may change, 0 = any number
//   36     4     number of statements
//   40     ..    version 3: string key, 1 to 255 bytes
//   ..     ..    statements, each: string sql, u32 number of parameters, then each of those:
//                string name ("" = positional), u8 tag, value
//   ..     8     with bit 4: high half of the seed. The node that runs a command adds it, so it is
//                never sent or stored, and release 0.2.0 need not know it.
// Values by tag: 0 null: nothing; 1 integer: i64; 2 real: f64; 3 text: string; 4 blob: string.
// Strings are u32 length + bytes. Version 1 has no numbers of pages. There is no checksum: the
// log's and the link's cover it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/codec.h"
#include "base/result.h"
#include "base/siphash.h"
#include "base/time.h"

namespace lockstep::wire {

enum class CommandKind : std::uint8_t {
  execute = 1,      // POST /db/execute: counters, or rows for RETURNING
  strong_read = 2,  // a read at level strong: changes nothing; only the proposer runs it
  request = 3,      // POST /db/request: reads and writes mixed
  query = 4,        // a local read; never in the log
  backup = 5,       // a copy of all there is, as a read (sql/backup/backup.h); never in the log
  load = 6,         // a whole database in place of what there is (sql/restore/loader.h)
  stage = 7,        // a step of a load whose file is too long for one entry (wire/staged_file.h)
};

struct Null {
  friend bool operator==(Null, Null) = default;
};
struct BlobBytes {
  std::string_view bytes;
  friend bool operator==(BlobBytes, BlobBytes) = default;
};
// text is string_view, blob BlobBytes; both point into the command's bytes.
using Value = std::variant<Null, std::int64_t, double, std::string_view, BlobBytes>;

struct Parameter {
  std::string_view name;  // without ':', '@' or '$'; empty: positional
  Value value;
};

struct Statement {
  std::string_view sql;
  std::vector<Parameter> parameters;
};

// How much of the disk a write may take, in pages of the database, so that what has no room fails
// instead of waiting for a disk to grow (node/health/room.h).
struct Room {
  std::uint32_t pages_max = 0;   // that the database may have; 0: any number
  std::uint32_t writes_max = 0;  // that the entry may change, each as often as it is written
  friend bool operator==(const Room&, const Room&) = default;
};

// The 128-bit key of a request's random numbers. A single number is enough for a test.
struct Seed : SipKey {
  // NOLINTNEXTLINE(google-explicit-constructor)
  constexpr Seed(std::uint64_t low_half = 0, std::uint64_t high_half = 0)
      : SipKey{.low = low_half, .high = high_half} {}
};

// A decoded command; its views point into the bytes it was decoded from.
struct Command {
  CommandKind kind = CommandKind::execute;
  bool transaction = false;
  bool no_parse = false;
  bool own_commit = false;     // See request_own_commit().
  bool check_vectors = false;  // The cluster setting (sql/vectors/write_check.h).
  // Whether foreign keys are enforced; nullopt: as this node was told, for entries of 0.1.0.
  std::optional<bool> foreign_keys = {};
  WallTime stamp;
  Seed seed = {};
  // Release 0.1.0 has stamped it, with a seed that has only its low half.
  bool has_old_seed = false;
  Duration db_timeout{};
  Room room = {};
  // By which its client will know it again: it is executed once, and its first answer is given
  // again. Empty: none.
  std::string_view key = {};
  std::vector<Statement> statements;
};
inline constexpr std::size_t kKeyBytesMax = 255;

// Builds the bytes without an intermediate tree: header, then statement() followed by its
// parameters.
class CommandWriter {
 public:
  CommandWriter(CommandKind kind, bool transaction, bool no_parse, Duration db_timeout);
  // Precondition: no statement was begun, and `key` has 1 to kKeyBytesMax bytes. At most once.
  void key(std::string_view key);
  void statement(std::string_view sql);
  // Precondition: a statement was begun. `name` empty: positional.
  void parameter(std::string_view name, const Value& value);
  [[nodiscard]] std::uint32_t statements() const { return statements_; }
  // Ends the command; stamp and seed are zero until stamp_command().
  [[nodiscard]] std::string take();

 private:
  void end_statement();
  std::string out_;
  std::uint32_t statements_ = 0;
  std::uint32_t parameters_ = 0;
  std::size_t count_at_ = 0;  // where the open statement's parameter count stands
};

// What the proposer, or whoever reads, adds to a command.
struct Stamp {
  WallTime now;
  Seed seed = {};
  std::optional<bool> foreign_keys = {};
  Room room = {};
  // Like the room, it is not recorded with a statement: a repeat follows the current setting.
  bool check_vectors = false;
};
// Sets stamp, seed, settings and room. The first call appends 8 bytes, for which CommandWriter has
// reserved space. Precondition: `command` came from CommandWriter.
void stamp_command(std::string& command, const Stamp& stamp);
// The time and the seed that stamp_command() has set, if it has been called.
std::optional<Stamp> stamp_of(std::string_view command);
// Overwrites the kind in place (a `query` that must go through the log becomes a `strong_read`).
void set_command_kind(std::string& command, CommandKind kind);
// Sets flag bit 6, with which the command shares its log entry with no other. Only the leader calls
// this, so no earlier release sees the flag.
void request_own_commit(std::string& command);
// Errc::corrupt unless the bytes are exactly one well-formed command.
Result<Command> decode_command(std::string_view bytes);
// What decode_command() would find, if it takes the bytes at all; without the work.
bool is_of_kind(std::string_view bytes, CommandKind kind);
std::string_view key_of(std::string_view bytes);
// The text of the first statement; empty if there is none.
std::string_view first_sql_of(std::string_view bytes);
// Precondition, here and below: decode_command() takes it.
bool has_key(std::string_view command);
// Of what a command asks for: equal for the same request sent again, whoever proposes it and
// whenever. Its key, its db_timeout and what stamp_command() sets are no part of it.
std::uint64_t digest_of(std::string_view command);

}  // namespace lockstep::wire
