// When the manual lets an application's locking transaction fail although no other one has touched
// its rows: a repeat must generate SQLite's own keys, and these can differ from those that it saw.
#pragma once

#include <string_view>

#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A comment for the statements of a transaction, or "" if it is concurrent.
std::string_view lost_keys_comment(const Swarm& swarm, std::string_view begin,
                                   Duration longest_pause);
// Whether `response` reports such a failure, and the comment in `sql` and the run justify it.
bool has_lost_keys_for_a_cause(const World& world, std::string_view sql, std::string_view response);

}  // namespace lockstep::sim
