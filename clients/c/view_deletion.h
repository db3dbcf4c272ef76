// Laravel empties a test database's views by deleting their rows from sqlite_master, which a
// cluster refuses. Under the option `disposable`, this turns that statement into DROP VIEW. Any
// other change of sqlite_master still fails.
#pragma once

#include <optional>

#include "drop_guard.h"

namespace lockstep::library {

class ViewDeletion {
 public:
  // Handles PRAGMA writable_schema with a value, and the deletion while that is on. Returns nothing
  // for any other statement.
  std::optional<Response> run(const client::Statement& statement, const DropGuard::Send& send);

 private:
  bool is_schema_writable_ = false;
};

}  // namespace lockstep::library
