// What this node cannot do goes to the leader: by redirect if the client wants that, else by
// passing the whole request on.
//
// A write is sent again only if it was certainly not executed. From cluster version 2 on, requests
// to the three SQL endpoints are attempts (Node::attempt()), so the log tells that even if the
// leader is lost, and they wait for the next leader.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

// For a request that needs the leader on a node that does not lead. One that another node passed on
// is answered "misdirected" instead.
void pass_on(Context& context, ExchangePtr exchange);

// For a request that was certainly not executed because leadership is on the move: it is served
// again from the start after a pause, here or (if it came from another node) there. Without a
// better outcome in time it is answered 503 and `why`.
void serve_later(Context& context, ExchangePtr exchange, std::string why);

// For a request that needs a leader while none is known. It is served again from the start once
// there is one, if it waits for that, and is answered 503 otherwise.
void await_leader(Context& context, ExchangePtr exchange);

// Whether a change of leader should only delay this request.
bool survives_failover(const Context& context, const Exchange& exchange);

// 301 to the leader's API, or 500 if its address is not known.
Response redirect_response(const std::string& leader_api_addr, const Target& target);

}  // namespace lockstep::api
