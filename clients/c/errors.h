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
};

// `in_transaction` describes the connection before the statement.
Verdict verdict_of(const client::Outcome& outcome, bool in_transaction);

}  // namespace lockstep::library
