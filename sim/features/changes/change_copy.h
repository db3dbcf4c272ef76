// ChangeCopy is the database of a consumer that applies the events of the change feed.
#pragma once

#include <set>
#include <string>

#include "sim/oracles/plain_sqlite.h"

namespace lockstep::sim {

class ChangeCopy {
 public:
  // Starts from a database file, as from a backup, or without one from an empty database.
  explicit ChangeCopy(std::string file);

  // Applies an event in JSON. Returns why that is impossible, or "".
  std::string apply(const std::string& event);
  // The first table whose rows are not those of this database file, or "".
  std::string difference_from(std::string file);

 private:
  PlainSqlite copy_;
  std::set<std::string> virtual_tables_;  // And their content tables. The copy ignores them.
};

}  // namespace lockstep::sim
