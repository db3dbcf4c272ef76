// Which trace events belong to the topic of an invariant, and which of them are alike.
#pragma once

#include <string>

#include "sim/machine/trace_event.h"
#include "sim/oracles/invariants.h"

namespace lockstep::sim {

bool in_topic(Topic topic, const TraceEvent& event);

// Events with the same key differ only in offsets, indexes and the like, so in a short report the
// latest stands for all of them.
std::string similarity_key(const TraceEvent& event);

// Merges `next` into `last`, the event before it, if they read as one: a message sent to several
// peers, or a write and the sync of its file. Returns whether it did.
bool merge_events(TraceEvent& last, const TraceEvent& next);

}  // namespace lockstep::sim
