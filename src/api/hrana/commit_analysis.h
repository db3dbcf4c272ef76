// Tells from the text of a request whether it could commit anything. Pure; any thread.
#pragma once

#include "api/hrana/pipeline.h"

namespace lockstep::api::hrana {

// Returns false only if it is certain that the pipeline commits nothing, whichever of its
// statements fail. `in_transaction` is the state of its stream before it.
[[nodiscard]] bool may_commit(const Pipeline& pipeline, bool in_transaction);

}  // namespace lockstep::api::hrana
