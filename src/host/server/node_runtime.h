// The threads and sockets that a NodeSupervisor gets from the server (api/life/supervisor_host.h).
// Event-loop thread only.
#pragma once

#include <memory>

#include "api/life/supervisor_host.h"
#include "base/log.h"
#include "host/server/join_resolver.h"

namespace lockstep::host {

class Loop;

// Returns a task queue on `loop`, with worker threads.
std::unique_ptr<api::NodeRuntime> new_thread_runtime(Loop& loop);

// Runs a JoinResolver for `lookup`, with the `login` and `https` of `options`. Destroying the
// result cancels it.
std::shared_ptr<void> resolve_join_over_http(Loop& loop, LogSink& log, api::JoinLookup lookup,
                                             JoinOptions options);

// Exits the process with this code if it is still running after 5 s. A worker's job cannot be
// cancelled, and a write of minutes would delay a restart; exiting during one is as safe as a
// crash.
void end_soon(int exit_code);

}  // namespace lockstep::host
