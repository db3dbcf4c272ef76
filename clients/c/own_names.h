// A program's functions, collations, modules and time zone do not reach the server. If the server
// lacks a name, it refuses the statement. If it has the same name, such as lower(), it would
// silently use its own version, so these functions refuse the statement.
#pragma once

#include <functional>

#include "database.h"
#include "errors.h"

namespace lockstep::library {

// Runs a query, and gives its rows.
using Query = std::function<Verdict(const char* sql, client::Spool& rows)>;

// Fails if the statement or the schema uses one of the program's `own` names that the server also
// has. A process reads the schema once for each name.
Verdict check_own_names(Database& database, const Names& own, const client::Statement& statement,
                        bool has_zone_argument, const Query& query);

// Has the schema checked again for the names that a CREATE or ALTER statement uses.
void note_schema_change(Database& database, const client::Statement& statement);

// Adds the reason to an error about a name that only the program has.
void explain_missing_name(const Names& own, Verdict& verdict);

}  // namespace lockstep::library
