// Checks the commands that inspect an archive (docs/operations/point-in-time-recovery.md) against
// the databases that a restore gives, which plain SQLite reads.
//
// - The list of events has every transaction that changed the database, with the index before it,
//   the tables that it created and dropped, and the right numbers of rows.
// - The search for the first loss of a table's rows passes over no deletion.
// - A verification succeeds if the newest base and its log restore, and finds a flipped bit there.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

// `objects` has the stored bytes of one history by their names. A damaged history is not checked.
void check_inspection(Violations& violations, TimePoint now,
                      const std::map<std::string, std::string_view>& objects, Rng rng);

}  // namespace lockstep::sim
