// PlainSession: a Hrana stream as one connection to plain SQLite. It keeps its TEMP objects,
// PRAGMAs and change counters, while its main database can be replaced by any state of the log.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sim/clients/hrana/call.h"
#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim::hrana {

class PlainSession {
 public:
  // Each name is "null" for an expression.
  struct Origin {
    std::string database;
    std::string table;
    std::string column;
  };

  // The main database is empty at first. `foreign_keys` is the cluster's setting.
  explicit PlainSession(bool foreign_keys);

  [[nodiscard]] bool has_foreign_keys_by_default() const { return foreign_keys_; }
  // Takes over what a baton carries: the PRAGMAs and the last rowid.
  void inherit(const PlainSession& other);

  // These two exchange the bytes of the main database, outside a transaction. `staging` is any
  // other session. It is of no other use afterwards.
  [[nodiscard]] std::string file();
  void load(const std::string& file, PlainSession& staging);

  // Sets the time and the random numbers of the next statement.
  void set_stamp(WallTime now, wire::Seed seed) { sqlite_.set_stamp(now, seed); }
  // An error has no message if SQLite itself has none for it.
  Outcome run(const Statement& statement, const KeyChoice& choice = {});
  Outcome describe(const std::string& sql);
  // One for each column of the statement, and none if it cannot be prepared.
  [[nodiscard]] std::vector<Origin> origins(const std::string& sql);
  // The extended result code of the statement that has just failed in SQLite.
  [[nodiscard]] int extended_code() const;
  [[nodiscard]] std::int64_t changes() const;
  [[nodiscard]] std::int64_t total_changes() const;
  [[nodiscard]] bool is_autocommit();
  // Does nothing outside a transaction.
  void roll_back();
  [[nodiscard]] std::int64_t last_rowid() const;
  void set_last_rowid(std::int64_t rowid);
  void set_counters(const sql::Counters& counters) { sqlite_.set_counters(counters); }
  // From now on, appends the old and new values of each row change to `trace`, also if it is later
  // undone. The rowids of new rows of kEventTable are left out. `trace` outlives the session.
  void trace_changes(std::string& trace);
  // These return 0 or nothing if there is no such table.
  [[nodiscard]] std::uint32_t root_page(const std::string& table);
  [[nodiscard]] std::set<std::int64_t> rowids(const std::string& table);

 private:
  PlainSqlite sqlite_;
  bool foreign_keys_;
  std::map<std::string, std::string> pragmas_;  // The newest statement for each name.
};

}  // namespace lockstep::sim::hrana
