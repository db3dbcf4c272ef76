// ClientSql draws what applications and people send besides the writes of RandomSql: parameters of
// every type, times, generated keys, views, PRAGMAs, EXPLAIN, TEMP objects, migrations and
// mistakes.
//
// No result depends on the layout of the file or on the statistics of ANALYZE, and no view or
// trigger ever names a missing table, which would fail the ALTER TABLE of other workloads.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/clients/hrana/call.h"
#include "sim/features/sql/random_sql.h"

namespace lockstep::sim::generated {

using StatementList = std::vector<hrana::Statement>;

// Whether the statement may store the time, random numbers or a key of concurrent mode.
bool has_leader_inputs(const hrana::Statement& statement);

class ClientSql {
 public:
  struct Migration {
    hrana::Statement change;
    hrana::Statement query;  // Its result shows the change.
  };

  // Where the programs have double-quoted strings.
  enum class Quoting : std::uint8_t { none, in_statements, also_in_schema };

  // In concurrent mode, only the statements with has_leader_inputs() generate keys.
  ClientSql(Rng rng, bool may_be_concurrent, Quoting quoting);

  [[nodiscard]] bool has_quoted_strings() const { return quoting_ != Quoting::none; }
  // The counts of changes include what a full-text table flushes, which depends on the savepoints.
  [[nodiscard]] bool has_exact_change_counts() const { return !has_full_text_; }
  // A PRAGMA that turns double-quoted strings off, or rarely on.
  hrana::Statement quoting_setting();

  // The texts of a request to /db/execute. The first replaces all tables, or fails as a whole.
  StatementList schema(bool foreign_keys);
  // These three include mistakes. statement() is a query, a write or a schema change.
  hrana::Statement query();
  hrana::Statement write();
  hrana::Statement statement();
  // A write of RandomSql.
  hrana::Statement plain_write() { return {hrana::Role::write, tables_.statement()}; }
  Migration migration();
  // A PRAGMA that changes the connection, and a query that shows its effect.
  StatementList setting();
  // Statements that create and use TEMP objects. The first does not depend on the main database.
  StatementList temporary_objects();
  hrana::Statement counters();
  // A query with a value that the server renders in several pieces.
  hrana::Statement large_query();
  // A write that only the endpoints under /db/ can take, or whose order only they report.
  hrana::Statement request_write();
  // One text of several writes, each of which takes some of its positional arguments.
  hrana::Statement script();
  // Queries that together show all rows and the schema.
  [[nodiscard]] StatementList contents() const;
  // A query that returns the one row 'ok' if the generated tables and their indexes are intact.
  static hrana::Statement integrity_check();

 private:
  using Patterns = std::initializer_list<const char*>;

  // In a pattern, # is a digit and ~ is a table of RandomSql. Each parameter gets an argument.
  hrana::Statement draw(hrana::Role role, Patterns patterns);
  sql::Cell value();
  hrana::Statement correct_query();
  hrana::Statement correct_write();
  hrana::Statement correlated_query();
  hrana::Statement quoting_query();
  hrana::Statement quoting_write();
  hrana::Statement with_rare_mistake(hrana::Statement statement);
  std::size_t draw_position(std::string_view text, std::string_view part);

  Rng rng_;
  RandomSql tables_;
  // A virtual table keeps the writes of all workloads from sharing a transaction, so it is rare.
  const bool has_full_text_;
  const bool has_statistics_;
  const Quoting quoting_;
};

}  // namespace lockstep::sim::generated
