// Copies of the whole database for its users, of one state: that of the read transaction under way.
// Writes go on meanwhile. They are made piece by piece on a read lane, like any long answer.
//
// A command of kind `backup` has one statement, whose text is the form, with the names of tables as
// its parameters:
//   wal       the database file, as it is: in WAL mode
//   delete    the same with a rollback journal, which any program may open in place
//   vacuum    a database file without unused pages, likewise; it is made in a temporary file first
//   plain     the same as `vacuum`, without the tables sqlite_lockstep_*
//   sql       SQL text that makes it anew, or the tables that are named
//   rowids    the same, and every row keeps its rowid
#pragma once

#include <functional>
#include <string>

#include "sql/backup/origin.h"
#include "sql/exec/connection.h"
#include "wire/command.h"

namespace lockstep::sql {

// Takes the next piece. False: no more is wanted.
using PutPiece = std::function<bool(std::string piece)>;

struct BackupEnd {
  int code = 0;       // SQLite's; SQLITE_INTERRUPT: no more was wanted
  std::string error;  // why it failed; "": the reader tells, by the code
};

// The error of a statement that has just failed, as long as SQLite knows it; "" if it ended for a
// reason that is not its own: whoever asked is gone, or the machine fails.
std::string own_error(Connection& connection, int code);

// A database file is stamped with `origin`.
// Precondition: the connection is a reader; in a transaction, but for `vacuum` and `plain`.
BackupEnd write_backup(Connection& connection, const wire::Statement& form, const Origin& origin,
                       const PutPiece& put);

}  // namespace lockstep::sql
