// Keeps a reading connection on the current schema. SQLite notices another connection's change only
// when it steps a statement that reads a table, so it would plan, describe and reject statements by
// an old schema. A reader therefore takes this pin before each statement. The pin opens the read
// transaction in which the statement is prepared and run, and reloads the schema if it has changed.
//
// Comparing the schema cookie is enough, because a reader sees only committed states. Every change
// advances the cookie, a load does too, and a Raft snapshot replaces all connections.
// The connection's worker only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

struct sqlite3_stmt;

namespace lockstep::sql {

class Connection;

class SchemaPin {
 public:
  explicit SchemaPin(Connection& connection) : connection_(connection) {}
  SchemaPin(const SchemaPin&) = delete;
  SchemaPin& operator=(const SchemaPin&) = delete;
  // Call this before the connection is closed.
  void close();

  // Returns SQLite's code. After SQLITE_OK, the connection's schema is that of its read
  // transaction, which lasts at least until release(). No budget is charged for loading it.
  int take();
  void release();
  // SQLite's message if the last attempt could not load the schema; otherwise "".
  [[nodiscard]] const std::string& error() const { return error_; }

  // Like take(), but release() has no effect until end_hold(). The view of the database then even
  // survives a statement that runs out of memory, after which SQLite rolls back.
  int hold();
  void end_hold();
  [[nodiscard]] bool is_held() const { return is_held_; }

  // The cookie of the pinned schema, or nullopt unless the pin is taken.
  [[nodiscard]] std::optional<int> cookie() const { return is_taken_ ? cookie_ : std::nullopt; }
  // How often the schema has been found changed.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }

 private:
  Connection& connection_;
  sqlite3_stmt* statement_ = nullptr;  // It reads the cookie, and is active while the pin is taken.
  std::optional<int> cookie_;          // Of the loaded schema.
  std::uint64_t changes_ = 0;
  std::string error_;
  bool is_taken_ = false;
  bool is_held_ = false;
};

}  // namespace lockstep::sql
