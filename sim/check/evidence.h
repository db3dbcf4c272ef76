// Whether a history contains anything to check. Every model accepts an empty history, but to call
// it valid would hide a test that recorded nothing.
#pragma once

#include <optional>
#include <string>

#include "sim/check/history/history.h"
#include "sim/check/txn/lists.h"

namespace lockstep::check {

// The reason why the verdict must be unknown, if there is one. `of_levels` selects the read level
// checker, which needs the committed log; otherwise the question is linearizability.
std::optional<std::string> lacks_evidence(const History& history, bool of_levels);
std::optional<std::string> lacks_evidence(const ListHistory& history);

// A note on the successful reads that the linearizability check leaves out, if there are any.
std::optional<std::string> unchecked_reads(const History& history);

}  // namespace lockstep::check
