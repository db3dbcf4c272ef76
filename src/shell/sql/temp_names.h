// Finds the TEMP objects that statements use, and those that later statements may rely on.
#pragma once

#include <set>
#include <span>
#include <string>

#include "client/stream/statement.h"

namespace lockstep::shell {

// Returns the names, in lower case, of the TEMP objects that the statements create and do not drop.
// An attached database has the name "".
std::set<std::string> lasting_temp_names(std::span<const client::Statement> statements);

// The TEMP objects and attached databases of a stream.
struct TempObjects {
  // Returns false only if the statements certainly do the same without the objects.
  [[nodiscard]] bool may_be_used_by(std::span<const client::Statement> statements) const;
  // Returns the tables that a CREATE TEMP TABLE IF NOT EXISTS among the statements will find.
  [[nodiscard]] std::set<std::string> found_by(std::span<const client::Statement> statements) const;

  std::set<std::string> names;  // They are in lower case.
  // A write may reach a trigger, a view or an attached database without naming it.
  bool has_more_than_tables = false;
};

}  // namespace lockstep::shell
