// Decides whether a connection may run a statement on the cluster that its path leads to.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "database.h"
#include "drop_guard.h"
#include "marker_watch.h"
#include "request.h"
#include "view_deletion.h"

namespace lockstep::library {

class PathGuard {
 public:
  // Runs one of the guard's own statements on the connection's stream.
  using Send = std::function<Response(const client::Statement&)>;
  // Fails the connection's open transaction for this cause.
  using FailTransaction = std::function<void(std::string)>;

  // The arguments belong to the session, and outlive the guard.
  PathGuard(Database& database, const client::Stream& stream, const client::CallOptions& options,
            Send send, FailTransaction fail);

  // Calls `proceed`, which runs the program's statement, unless that statement must be refused.
  Response run(const client::Statement& statement, const std::function<Response()>& proceed);

 private:
  Verdict check_cluster();
  Verdict check_statement(const client::Statement& statement);
  Verdict check_drop(const TableName& name);
  [[nodiscard]] bool in_transaction() const;

  Database& database_;
  const client::Stream& stream_;
  const Send send_;
  const FailTransaction fail_;
  std::optional<MarkerWatch> watch_;  // A path of LOCKSTEP_DATABASES has none.
  DropGuard drops_;
  ViewDeletion view_deletion_;
};

}  // namespace lockstep::library
