// One SQL statement with its arguments, and what the client must know about its effect on a stream.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/stream/value.h"

namespace lockstep::client {

// The SQL functions whose values belong to a stream. A CounterSet has a bit for each.
inline constexpr std::array<std::string_view, 3> kCounterNames{"last_insert_rowid", "changes",
                                                               "total_changes"};
using CounterSet = std::bitset<kCounterNames.size()>;

struct Statement {
  enum class Kind : std::uint8_t {
    read,  // It changes nothing, unless it calls a function that writes.
    write,
    setting,  // A PRAGMA that changes the connection.
    toggle,   // A setting that cannot fail and returns no row.
    begin_deferred,
    begin,
    savepoint,
    release,
    rollback_to,
    rollback,
    commit,
    describe,  // The statement is only compiled.
  };

  // Classifies `text`. The arguments are bound by position.
  explicit Statement(std::string text, std::span<const Value> values = {});
  static Statement describing(std::string text);
  // The same for a program's sqlite3_prepare(), which may get a remembered description.
  static Statement preparing(std::string text);

  [[nodiscard]] bool is_setting() const { return kind == Kind::setting || kind == Kind::toggle; }
  [[nodiscard]] std::size_t size() const { return sql.size() + arguments.size(); }

  std::string sql;
  std::string arguments;  // The items of a JSON array.
  std::string stamp;      // In a Record: the time and the seed that it has used, if any.
  std::string pragma;     // Its name in lower case, or "" for any other statement.
  Kind kind = Kind::write;
  CounterSet counters;           // Those that it calls.
  bool turns_on = false;         // It gives a setting a value other than 0.
  bool changes_rows = false;     // It is an INSERT, REPLACE, UPDATE or DELETE.
  bool creates_objects = false;  // It may create a TEMP object or attach a database.
  bool drops_objects = false;
  bool is_preparing = false;
  bool is_malformed = false;  // It is a BEGIN, SAVEPOINT or RELEASE that SQLite does not accept.
  bool runs_alone = false;    // It shares no request with other statements of the caller.
  bool is_recordable = true;  // A transaction with it can be repeated on another stream.
};

// The PRAGMAs of a connection, at most one for each name.
using Pragmas = std::vector<Statement>;
void set_pragma(Pragmas& pragmas, const Statement& setting);
// Returns null if the PRAGMA has not been set.
const Statement* find_pragma(const Pragmas& pragmas, std::string_view name);

}  // namespace lockstep::client
