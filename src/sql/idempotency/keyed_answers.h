// KeyedAnswers: what was answered to requests with a key (wire::Command::key), so that one that is
// sent again is not carried out again. They are a table of the database itself, written in the
// transaction of the entry that they are the answer to: so images, restarts and replicas have them
// as they have its effect.
//
// The table is made with the first such entry. SQLite keeps its name from users' statements, and
// the authorizer its rows; anybody may read them. They are forgotten as KeyRetention says.
// Where the rows of a key are is known in memory (sql/idempotency/key_index.h), from the first key
// of a life on.
//
// A sender that numbers its commands (wire/joined_command.h) has one row, of its newest: it
// costs nobody else's key its place.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "sql/exec/connection.h"
#include "sql/idempotency/key_index.h"
#include "sql/result.h"
#include "wire/command.h"

namespace lockstep::sql {

// What a key is found by. A sender's keys have one hash, which is no client's.
std::uint64_t hash_of_key(std::string_view key);

class KeyedAnswers {
 public:
  // A longer answer is not kept, only that there was one.
  static constexpr std::size_t kAnswerBytesMax = 1u << 20;
  // The limit in force, which the simulator may lower.
  static std::size_t stored_bytes_max();

  // The connection is the executor's. `index` describes the table, if it has a value; both outlive
  // it. Precondition: no statement of the command's is under way. Failures are Connection's.
  KeyedAnswers(Connection& connection, std::optional<KeyIndex>& index, KeyRetention retention);
  ~KeyedAnswers();
  KeyedAnswers(const KeyedAnswers&) = delete;
  KeyedAnswers& operator=(const KeyedAnswers&) = delete;

  // A transaction is to begin: the one before is committed, or SQLite has rolled it back.
  void begin();

  // The answer to a command that is not to be carried out: it was before, or its key is another
  // one's. `digest`: wire::digest_of() it.
  Result<std::optional<CommandResult>> find(const wire::Command& command, std::uint64_t digest);
  // Whether the longest answer could take a database of `pages` beyond `pages_max` (0: no limit).
  static bool is_near_quota(std::uint64_t pages, std::uint64_t pages_max);
  // The error for a command whose key and answer do not fit the disk quota of a database of so many
  // pages. `answer` is null if the command has not run yet, and may then be of any size.
  // A command that `frees_space` (deletion.h) may store a short answer beyond the quota, so the
  // caller must ask again with the answer, and lift SQLite's limit for remember().
  Result<std::optional<CommandResult>> refusal_for_room(const wire::Command& command,
                                                        std::uint64_t pages,
                                                        const CommandResult* answer,
                                                        bool frees_space);
  // Whether there is a table. It has to be there before a command with a key is carried out.
  [[nodiscard]] bool has_table();
  // The schema has changed.
  Status make_table();
  // The command was carried out by the entry at `at`, as find() has let it. Returns the id of its
  // row. Precondition: a transaction is open.
  Result<std::int64_t> remember(const wire::Command& command, std::uint64_t digest, LogIndex at,
                                const CommandResult& answer);
  // The entry that carries out the command of this row has another index after all.
  Status move(std::int64_t row, LogIndex at);

 private:
  enum Which : std::uint8_t { all, by_id, insert, replace, remove, set_entry, entry_from, count_ };
  // Prepared and reset.
  Result<sqlite3_stmt*> statement(Which which);
  // SQLITE_ROW or SQLITE_DONE.
  Result<int> step(sqlite3_stmt* statement);
  // Of the table as it is now.
  Result<KeyIndex*> index();
  // The row of the command's key, or of its sender: `by_id` stands there, to be reset. 0: none.
  Result<std::int64_t> look_up(const wire::Command& command);
  // The row of the command's sender, if it is to be written anew where it stands.
  Result<std::optional<std::int64_t>> row_to_replace(const wire::Command& command);
  // Whether a row that the entry at `index` or a later one has written may have expired.
  Result<bool> may_have_forgotten(LogIndex index);
  // The same for a client's key that an entry after `index` has stored (dated_key.h).
  Result<bool> may_have_dropped_key_after(LogIndex index);
  Status forget_row(std::int64_t id);
  Status forget_oldest(WallTime now);
  static void on_rollback(void* self);

  Connection& connection_;
  const KeyRetention retention_;
  std::array<sqlite3_stmt*, count_> statements_{};
  bool has_table_ = false;  // false: not known to be there
  std::optional<KeyIndex>& index_;
};

}  // namespace lockstep::sql
