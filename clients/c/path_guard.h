// Decides whether a connection may run a statement on the cluster that its path leads to.
#pragma once

#include <functional>

#include "database.h"
#include "request.h"

namespace lockstep::library {

class PathGuard {
 public:
  // Runs one of the guard's own statements on the connection's stream.
  using Send = std::function<Response(const client::Statement&)>;

  // The arguments belong to the session, and outlive the guard.
  PathGuard(Database& database, const client::Stream& stream, const client::CallOptions& options,
            Send send);

  // Calls `proceed`, which runs the program's statement, unless that statement must be refused.
  Response run(const client::Statement& statement, const std::function<Response()>& proceed);

 private:
  Verdict check_cluster();

  Database& database_;
  const client::Stream& stream_;
  const client::CallOptions& options_;
  const Send send_;
  bool is_checked_ = false;
};

}  // namespace lockstep::library
