// Prepares a PATH of `lockstep run --file`, so that the command's tests of that file tell the truth
// about the cluster. docs/reference/database-path.md has the rules.
#pragma once

#include "base/result.h"
#include "client/paths/cluster_tables.h"
#include "client/paths/database_paths.h"

namespace lockstep::shell {

// Asks the cluster only if the marker is missing, or under `lockstep-sim test`. A cluster that does
// not respond is no error, but one that refuses the user or the certificate is.
Status prepare_marker(const client::DatabasePath& database, client::ClusterOptions options,
                      const client::ClusterTables::Warn& warn);

}  // namespace lockstep::shell
