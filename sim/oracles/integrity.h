// Runs plain SQLite's PRAGMA integrity_check on a database file. Replicas get the leader's pages,
// so their hashes agree even if the leader has broken an index or the list of free pages.
#pragma once

#include <string>
#include <string_view>

#include "sim/oracles/violation.h"

namespace lockstep::sim {

// Returns SQLite's first complaint, or "".
std::string integrity_error(std::string file);
// `what` names the database in the report.
void judge_integrity(Violations& violations, TimePoint now, std::string file,
                     std::string_view what);

}  // namespace lockstep::sim
