// The SQLite extensions of this process. The host loads their libraries and registers them here,
// once, before any other thread uses SQLite. Every connection then gets all of them. SQLite's own
// loader stays switched off, so SQL can never load code.
//
// An entry point may use the database, as sqlean's does to load the functions that users have
// defined. It cannot write when a connection is opened. The executor calls it again before a
// client's write, so that what it writes is replicated.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct sqlite3;
struct sqlite3_api_routines;

namespace lockstep::sql {

class Authorizer;

struct Extension {
  using Init = int (*)(sqlite3*, char** error, const sqlite3_api_routines*);
  std::string name;  // Of its file, such as "rot13.so".
  Init init = nullptr;
};

struct ExtensionList {
  std::string source;              // Where the user said that they are.
  std::vector<std::string> names;  // Sorted.
};

// Replaces the extensions of connections that are opened from now on. They are initialised in the
// order of their names. Errc::invalid names one that failed on a trial connection; then nothing
// has changed.
Status register_extensions(std::vector<Extension> extensions, std::string source);
const ExtensionList& registered_extensions();

// Call it after Connection::equip(), so that an extension can replace a built-in function.
// Errc::invalid names the extension that failed. `authorizer` is that of `db`, or null.
Status add_extensions(sqlite3* db, Authorizer* authorizer);
// Calls the entry points that use the database again, and lets them write. Precondition: no
// transaction is open.
Status let_extensions_write(sqlite3* db, Authorizer* authorizer);
// PRAGMA case_sensitive_like reinstalls the built-in LIKE. This puts back that of an extension,
// such as ICU. Precondition: no statement is running.
Status restore_extension_like(sqlite3* db, Authorizer* authorizer);
bool extensions_replace_like();
// Like sqlite3_close(), but first finalizes the statements that extensions have left behind.
int close_connection(sqlite3* db);

// Whether an extension provides this virtual table module. `name` is in lower case.
bool is_extension_module(std::string_view name);
// Whether a function with this name, in lower case, can only come from an extension, or has been
// replaced by one.
bool is_extension_function(std::string_view name);
// Whether any entry point uses the database, and whether one uses this table (in lower case).
bool extensions_use_database();
bool is_extension_table(std::string_view name);
// Whether any of those tables is missing, as it is before the first write.
bool lacks_extension_tables(sqlite3* db);

}  // namespace lockstep::sql
