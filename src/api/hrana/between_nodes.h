// Hrana between nodes: a request goes to the node that owns its stream, and that node sends the
// statements that write to the leader, as steps. Event-loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "api/auth/permissions.h"
#include "api/hrana/lost_stream.h"
#include "api/request/context.h"

namespace lockstep::api::hrana {

inline constexpr Rule kWriteRule{.all = {Permission::query, Permission::execute}};

// The headers from which another node identifies the request's user.
Headers credentials_of(const Exchange& exchange);

// Passes the request to `owner`, at most once, and its response to the client. Calls `on_lost`
// instead if the owner lacks the stream, or is silent and may have executed the request.
using LostFn = std::move_only_function<void(ExchangePtr, LostStream)>;
void ask_owner(Context& context, ExchangePtr exchange, NodeId owner, LostFn on_lost);

// Notes the kind of a forwarded request in its headers, for is_for_owner().
void mark_kind(wire::Forward& request);
// Whether the request came from ask_owner(). This node then continues its stream or responds with
// stream_missing(), and never passes it on.
[[nodiscard]] bool is_for_owner(const Exchange& exchange);
Response stream_missing(const LostStream& lost);

// Serves a Forward of kind `step`. This node's users file decides whether its user may write.
void serve_step(Context& context, wire::Forward request, std::shared_ptr<sql::Demand> demand,
                std::move_only_function<void(wire::ForwardReply)> done);

}  // namespace lockstep::api::hrana
