// SQL functions that stock SQLite answers from a connection's own state. They are replaced so that
// a request can be repeated: random() and randomblob() draw from its seed, and total_changes()
// counts nothing.
#pragma once

#include "base/rng.h"

struct sqlite3;

namespace lockstep::sql {

// What statements draw from.
struct Chance {
  Rng rng;
  bool* asked = nullptr;  // see DatabaseOptions::asked_chance
};

// `chance` outlives the connection; the caller reseeds it for each entry.
// Returns SQLite's result code.
int install_functions(sqlite3* db, Chance& chance);

}  // namespace lockstep::sql
