// NotOpenHandler serves clients while the node is not open. It tells them that the process is
// alive, where its Raft port is, and what is being repaired. All other requests get 503.
#pragma once

#include <memory>
#include <string>

#include "api/http/message.h"
#include "api/http/options.h"

namespace lockstep::api {

class NotOpenHandler {
 public:
  // It uses the `access` of `options`, and the headers that they ask for.
  NotOpenHandler(const HandlerOptions& options, std::string raft_addr);

  // `damage` is what is being repaired, or empty. The response may outlive this object.
  void handle(Request request, Responder responder, std::string damage, bool is_stopping) const;

 private:
  Access* access_;
  std::shared_ptr<const Headers> common_;
  std::string raft_addr_;
};

// The body of GET /status on a node that is starting or, with `damage`, being repaired.
std::string status_before_open(const std::string& raft_addr, const std::string& damage = {});

}  // namespace lockstep::api
