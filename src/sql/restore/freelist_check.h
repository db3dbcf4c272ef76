// PRAGMA integrity_check skips the freelist if the first table that it meets is a view or a virtual
// table. A page that is both free and in use would later be overwritten, so this checks for that.
#pragma once

#include <string>

struct sqlite3;

namespace lockstep::sql {

// Returns the problem, or "". Precondition: the b-trees have passed their check, and the authorizer
// allows everything.
std::string freelist_objection(sqlite3* db);

}  // namespace lockstep::sql
