// api::Handler: rqlite's HTTP/JSON API without a transport. Beast sessions and simulated clients
// build the same Request; lost replies and retries of HTTP itself are therefore simulated too.
//
// A Request needs no thread of its own: handle() is a turn. Contract: ../docs/reference/http-api.md
// (rqlite's API to the byte).
#pragma once

#include <functional>
#include <memory>

#include "api/http/message.h"
#include "api/http/options.h"
#include "node/node.h"

namespace lockstep::api {

class Handler {
 public:
  // `node`, `env` outlive the handler.
  Handler(node::Node& node, const env::Clock& clock, HandlerOptions options);
  ~Handler();
  void handle(Request&& request, Responder&& responder);
  // For Node::start(): serves what another node forwarded; never forwards it again. That node has
  // judged the client.
  void serve_forwarded(wire::Forward request, std::shared_ptr<sql::Demand> demand,
                       std::move_only_function<void(wire::ForwardReply)> done);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::api
