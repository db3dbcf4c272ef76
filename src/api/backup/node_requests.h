// Small requests that the backup services make of their node. Event loop only.
#pragma once

#include <functional>
#include <string_view>

#include "base/result.h"
#include "node/node.h"

namespace lockstep::api {

// Returns the error of a request or of its first failed statement.
Status outcome_of(const Result<node::Answer>& answer);

// Finds out by a linearizable read whether the database has a table, index, trigger or view of its
// users whose SQL is LIKE `pattern`.
void has_user_schema(node::Node& node, std::string_view pattern,
                     std::move_only_function<void(Result<bool>)> done);

// Returns the newest settings in the node's log, or the defaults.
node::ClusterSettings cluster_settings(const node::Node& node);

}  // namespace lockstep::api
