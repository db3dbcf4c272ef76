// Small requests that the backup services make of their node. Event loop only.
#pragma once

#include <functional>

#include "base/result.h"
#include "node/node.h"

namespace lockstep::host {

// Returns the error of a request or of its first failed statement.
Status outcome_of(const Result<node::Answer>& answer);

// Finds out whether the database has a table or view of its users.
void has_user_schema(node::Node& node, node::ReadLevel level,
                     std::move_only_function<void(Result<bool>)> done);

}  // namespace lockstep::host
