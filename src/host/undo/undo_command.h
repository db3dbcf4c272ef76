// `lockstep restore --cluster`: reverses one commit of a running cluster, or puts the cluster or
// some of its tables back to an earlier point (docs/operations/undo.md).
//
// It rebuilds both the earlier and the present state from the archive, which proves that the change
// can be undone. It shows their difference, asks, and sends one request to /db/load. Then it waits
// until the archive has the state just before that load, and reports the writes that arrived after
// the preview.
#pragma once

#include <span>
#include <string_view>

namespace lockstep::host {

// Returns the exit code.
int run_undo(std::span<const std::string_view> arguments);

}  // namespace lockstep::host
