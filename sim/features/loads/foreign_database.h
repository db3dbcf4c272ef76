// Databases as other programs make them: drawn schemas and rows, as SQLite files and as SQL text,
// intact or damaged. Plain SQLite generates all of it.
#pragma once

#include <string>
#include <vector>

#include "base/rng.h"

namespace lockstep::sim {

// The statements, without semicolons, that create and fill a drawn schema. Every name begins with
// `prefix`, and the table PREFIXmixed is always there.
std::vector<std::string> draw_foreign_schema(Rng& rng, const std::string& prefix);

// A file with a drawn page size, encoding, journal mode, auto_vacuum and reserved bytes.
std::string draw_foreign_file(Rng& rng, const std::vector<std::string>& statements);
// A file like that which a node must refuse.
std::string draw_damaged_file(Rng& rng, const std::string& prefix);

// One transaction: the statements themselves, or what the sqlite3 shell dumps after running them.
std::string draw_foreign_dump(Rng& rng, const std::vector<std::string>& statements);
// The same text, perhaps with a byte order mark or in UTF-16.
std::string draw_text_encoding(Rng& rng, const std::string& utf8);

}  // namespace lockstep::sim
