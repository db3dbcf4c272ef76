// The position of a step's reply (node/read/read_session.h): how the leader finds it, how it
// travels, and what the stream's owner makes of it. Event-loop thread only.
//
// The writer reads entries that are not committed yet. A reply that may show one has no position,
// because no committed index covers it and the entry may commit a moment later.
#pragma once

#include <optional>

#include "node/consensus/consensus.h"
#include "node/read/read_session.h"
#include "node/stream/step.h"
#include "wire/forward.h"

namespace lockstep::node {

// Wraps the function that takes the reply to a step which arrives at the StepServer now, so that
// StepReply::position is set. `consensus` outlives the result.
[[nodiscard]] StepFn with_position(const Consensus& consensus, StepFn done);

// The position travels in a header, so that the receipts in the log do not hold it.
void put_position(const std::optional<Position>& position, wire::ForwardReply& reply);
[[nodiscard]] std::optional<Position> position_in(const wire::ForwardReply& reply);

// Is called with the final reply to each step of the session's request.
void observe_step(ReadSession& session, const StepReply& reply);

}  // namespace lockstep::node
