// The SQLite extensions of this process. The host loads their libraries and registers them here,
// once, before any other thread uses SQLite. Every connection then gets all of them. SQLite's own
// loader stays switched off, so SQL can never load code.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct sqlite3;
struct sqlite3_api_routines;

namespace lockstep::sql {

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
// Errc::io names the extension that failed.
Status add_extensions(sqlite3* db);
// PRAGMA case_sensitive_like reinstalls the built-in LIKE. This puts back that of an extension,
// such as ICU. Precondition: no statement is running.
Status restore_extension_like(sqlite3* db);

// Whether an extension provides this virtual table module. `name` is in lower case.
bool is_extension_module(std::string_view name);

}  // namespace lockstep::sql
