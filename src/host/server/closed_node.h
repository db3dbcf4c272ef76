// What clients are told while the node of this process is not open: that it lives, where other
// nodes reach it, and what is wrong with it, if anything.
#pragma once

#include <functional>
#include <string>

#include "api/handler.h"
#include "host/http/http_clients.h"

namespace lockstep::host {

struct ClosedNode {
  std::string raft_addr;
  std::string damage;  // that is being repaired; "": none
};

// Answers with the headers that `options` say, to whom its `access` lets in. `now` is asked anew
// for each request; what it uses outlives the answer.
HttpClients::Handle serve_closed(const api::HandlerOptions& options,
                                 std::function<ClosedNode()> now);

}  // namespace lockstep::host
