// Prepared statements: one at a time from a text of several, parameters bound by rqlite's rules,
// rows read into values; and a bounded cache of statements by their text.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "sql/exec/connection.h"
#include "sql/result.h"
#include "wire/command.h"

struct lockstep_sqlite3_rowid_hook;
struct sqlite3_stmt;

namespace lockstep::sql {

struct StatementShape;

// Least recently used statements leave first, and those that take much memory are not kept at all.
// A statement in use is not in the cache, which only keeps its place.
class StatementCache {
 public:
  ~StatementCache();
  struct Prepared {
    sqlite3_stmt* statement = nullptr;
    Columns columns{};     // as they were
    int renewals = -1;     // when SQLite had prepared it anew so often; -1: they are not known
    int measured_at = -1;  // so many renewals: it was not too long then
    std::shared_ptr<const StatementShape> shape{};  // Null: it is left out of the statistics.
    std::uint32_t recorded_steps = 0;               // Statement::steps() after its last run.
    bool writes = false;
    bool changes_rows = false;  // It is an INSERT, UPDATE or DELETE.
  };
  // Takes it out; no statement if absent.
  Prepared take(std::string_view sql);
  // Gives it back, reset and unbound.
  void put(std::string_view sql, Prepared prepared);
  void clear();
  // Drops the statements if they are of another Connection::generation().
  void enter_generation(std::uint64_t generation);

 private:
  using Order = std::list<const std::string*>;  // texts, the keys of slots_
  struct Slot {
    Prepared prepared{};  // no statement: it is in use
    Order::iterator at{};
  };
  static bool is_long(Prepared& prepared);

  std::map<std::string, Slot, std::less<>> slots_;
  Order order_;   // newest first
  Order in_use_;  // in no order
  std::uint64_t generation_ = 0;
};

// One prepared statement. Destroyed: reset and given back to the cache it may live in, or gone.
class Statement {
 public:
  Statement() = default;
  Statement(Statement&& other) noexcept;
  Statement& operator=(Statement&& other) noexcept;
  ~Statement();

  [[nodiscard]] sqlite3_stmt* get() const { return prepared_.statement; }
  // The first word of its text, lower case.
  [[nodiscard]] std::string_view word() const { return word_; }
  [[nodiscard]] bool is_read_only() const;
  [[nodiscard]] bool is_explain() const;
  // One step: SQLite's code. `hook`, if any, chooses the generated rowids.
  int step(lockstep_sqlite3_rowid_hook* hook = nullptr);
  // The steps of the virtual machine in all its runs so far, modulo 2^32.
  [[nodiscard]] std::uint32_t steps() const;
  // An answer without rows so far. Precondition: it was stepped once (before, what is known of its
  // columns may be out of date).
  [[nodiscard]] Rows no_rows();
  // Ends it now, and records its run in the statistics. Errors were seen at the step.
  void release();

 private:
  friend class Preparer;
  void record_run();

  StatementCache::Prepared prepared_;
  int last_code_ = 0;  // Of step(); SQLITE_OK before the first.
  std::uint64_t rows_ = 0;
  std::string word_;
  std::string_view cached_as_;  // empty: not to be cached
  StatementCache* cache_ = nullptr;
  Authorizer* authorizer_ = nullptr;
};

// Walks through the statements of one text. It ends at its first NUL, as it does for rqlite's
// driver: SQLite reads no further in any case, and what it does not read must not count as left.
class Preparer {
 public:
  // `cache` may be null. `sql` and the Preparer outlive its Statements.
  Preparer(Connection& connection, StatementCache* cache, std::string_view sql);
  Preparer(const Preparer&) = delete;
  Preparer& operator=(const Preparer&) = delete;
  // Nothing but white space and comments is left.
  [[nodiscard]] bool at_end() const;
  // Prepares the next statement, which is counted, also when it comes from the cache. Not
  // SQLITE_OK: its code; then error_text() says why. On a reader it takes the connection's
  // SchemaPin, which the caller releases.
  // Precondition: !at_end().
  int next(Statement& out);

 private:
  Connection& connection_;
  StatementCache* cache_;
  std::string_view rest_;
  // What is left after the first statement, if anything, ended by a NUL: of a text without one
  // SQLite makes a copy for each statement, and of all that follow it.
  std::string text_;
  // The text goes on after `rest_` with a statement that is too deep for SQLite to see.
  bool is_cut_ = false;
};

// What the connection says of its last error, in the authorizer's words where it refused.
std::string error_text(Connection& connection, int code);

// A name that rqlite's driver refuses, whatever the statement: the error text.
std::optional<std::string> check_names(std::span<const wire::Parameter> parameters);
// Returns SQLite's code. The bytes of the value are not copied.
int bind_value(sqlite3_stmt* statement, int position, const wire::Value& value);
// Binds parameters [start, ...) to the statement's positions and every named one to its name; bytes
// are not copied. Returns an error text, or sets `used` to how many positions it consumed.
// `counted` is the M of "got M" when there are too few.
std::optional<std::string> bind_parameters(Connection& connection, sqlite3_stmt* statement,
                                           std::span<const wire::Parameter> parameters,
                                           std::size_t start, std::size_t counted,
                                           std::size_t& used);

// Appends the current row's cells; returns about how many bytes they take. nullopt: there is no
// memory for one of them, and what was appended is no row.
std::optional<std::size_t> append_row(sqlite3_stmt* statement, Rows& rows);

}  // namespace lockstep::sql
