// PlainSqlite: what a request means (docs/reference/http-api.md), said a second time and as simply
// as can be: one bare connection to a database in memory, one statement after the other, each
// committed by SQLite itself. It has no batches, no savepoints of its own and no cached statements,
// and shares no code with sql/ but the types of results; so it does not make the mistakes that all
// replicas make alike. It knows nothing of keys, of bounds on what a request may cost, or of
// forbidden SQL.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "sim/oracles/plain_keys.h"
#include "sql/result.h"
#include "wire/command.h"

struct sqlite3;
struct sqlite3_stmt;

namespace lockstep::sim {

// The Hrana workload (sim/clients/hrana/) has its own oracle. Its objects have this prefix.
inline constexpr char kHranaPrefix[] = "hr_";
// Likewise for the generated programs (sim/features/sql/), which have their own oracle.
inline constexpr char kGeneratedPrefix[] = "gen_";

// A value of the current row.
sql::Cell plain_cell(sqlite3_stmt* row, int column);

class PlainSqlite {
 public:
  // Begins with the database whose main file has these bytes; none: with an empty one.
  // Precondition: sql/ has set the library up, as it does when it opens its first database.
  explicit PlainSqlite(std::string file = {});
  ~PlainSqlite();

  // Carries out a command of kind `execute` or `request`, however long that takes.
  sql::CommandResult run(const wire::Command& command, KeyChoice choice = {});
  // The same for a statement of a stream, whose transaction stays open until end_stream().
  void run_in_stream(const wire::Command& command, KeyChoice choice);
  void end_stream();
  // The root page of each table, by name.
  std::map<std::string, std::uint32_t> root_pages();
  // One SELECT, as by a connection that has never written. An endless one is an error.
  sql::StatementResult read(const wire::Statement& select);
  // It takes many steps, or handles long values: a node may have ended it for its cost.
  bool is_long(const wire::Statement& select);
  // What last_insert_rowid() and changes() answer from here on.
  void set_counters(const sql::Counters& counters);
  [[nodiscard]] sql::Counters counters() const;
  // The bytes of the main database, which must not be empty.
  [[nodiscard]] std::string file() const;
  // The rows of the schema and of each table that a client made, by the table's name. The schema
  // leaves out the objects of the Hrana workload.
  std::map<std::string, sql::CommandResult> tables();
  // The connection, for a caller that runs statements itself, and their time and random numbers.
  [[nodiscard]] sqlite3* handle() const;
  void set_stamp(WallTime now, wire::Seed seed);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::sim
