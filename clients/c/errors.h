// Errors as a SQLite program sees them. docs/reference/sqlite-library.md has the table.
#pragma once

#include <sqlite3.h>

#include <string>

#include "client/stream/stream.h"

namespace lockstep::library {

struct Verdict {
  [[nodiscard]] bool is_ok() const { return code == SQLITE_OK; }

  int code = SQLITE_OK;      // An extended result code.
  std::string message = {};  // If it is empty, SQLite's text for the code applies.
  // SQLITE_ERROR has this if the statement is not at fault, and would work on a file.
  bool is_from_cluster = false;
  bool has_committed = false;  // The statement has taken effect, and only its result is lost.
};

// SQLITE_ERROR for something that the cluster cannot do, or has lost.
Verdict cluster_error(std::string message);
// SQLITE_ERROR for a statement that has taken effect.
Verdict lost_result_error(std::string message);

// `in_transaction` describes the connection before the statement.
Verdict verdict_of(const client::Outcome& outcome, bool in_transaction);

}  // namespace lockstep::library
