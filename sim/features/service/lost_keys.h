// When the manual lets an application's locking transaction fail although no other one has touched
// its rows: a repeat must generate SQLite's own keys, and these can differ from those that it saw.
#pragma once

#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// What a locking transaction that has been told a key knows when it sends a statement.
struct LockedKeys {
  Term term = {};  // Of the newest committed entry when the transaction began.
  // One of its keys does not follow its own previous key or that of an acknowledged write.
  bool may_have_skipped = false;
  Duration pause = {};  // Before the statement.
};

// Whether `response` reports such a failure, and `keys` and the run justify it.
bool has_lost_keys_for_a_cause(const World& world, const LockedKeys& keys,
                               std::string_view response);

}  // namespace lockstep::sim
