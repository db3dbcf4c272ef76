// DatabaseCopy builds a database of its own from the committed log, for plain SQLite to read. Its
// readers therefore see the state after any commit, and never change the run.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "raft/messages.h"
#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim {

// The main file that every node starts with. Making it also sets the library up for PlainSqlite.
std::string new_database();

class DatabaseCopy {
 public:
  // `file` is the main file of the database before the first entry.
  explicit DatabaseCopy(std::string file = new_database()) : file_(std::move(file)) {}

  // Takes the next committed entry. Returns whether it commits a transaction that changed a page.
  bool apply(const raft::Entry& entry);
  // Calls `reader` with a read-only connection to the state after the newest whole transaction.
  void read(const std::function<void(PlainSqlite& database)>& reader);
  // The same with a writable copy of that state, which is dropped afterwards.
  void try_out(const std::function<void(PlainSqlite& database)>& writer) const;

 private:
  std::string file_;
  std::optional<std::string> before_run_;  // `file_` before a transaction of several entries.
};

}  // namespace lockstep::sim
