// Makes a command wait for a node that is starting or has no leader, as a statement does. Calls
// block.
#pragma once

#include <functional>

#include "base/result.h"
#include "client/http.h"

namespace lockstep::shell {

class Session;

// Calls `attempt`, which sends one request to the session's present node. If a node responds that
// the request has had no effect, with status 503, this waits until one of the session's nodes is
// ready, and calls it again. It returns the last attempt's result, at the latest when
// Session::retry_time() has passed or Ctrl-C comes. Under the name rqlite, the shell never waits.
Result<client::Answer> ask_when_ready(Session& session,
                                      const std::function<Result<client::Answer>()>& attempt);

}  // namespace lockstep::shell
