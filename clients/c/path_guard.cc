#include "path_guard.h"

#include <utility>

#include "process.h"

namespace lockstep::library {

PathGuard::PathGuard(Database& database, const client::Stream& stream,
                     const client::CallOptions& options, Send send)
    : database_(database), stream_(stream), options_(options), send_(std::move(send)) {}

Response PathGuard::run(const client::Statement& statement,
                        const std::function<Response()>& proceed) {
  using Kind = client::Statement::Kind;
  const Kind kind = statement.kind;
  if (kind != Kind::toggle && kind != Kind::begin_deferred && kind != Kind::rollback &&
      kind != Kind::commit)
    if (Verdict checked = check_cluster(); !checked.is_ok()) return {std::move(checked)};
  return proceed();
}

// A process does this once for each database, before its first statement.
Verdict PathGuard::check_cluster() {
  if (is_checked_) return {};
  if (const auto lock = lock_process(); !database_.cluster_id.empty()) {
    is_checked_ = true;
    return {};
  }
  Verdict verdict = send_(client::Statement::describing("SELECT 1")).verdict;
  if (!verdict.is_ok()) return verdict;
  if (!stream_.has_c_api())
    return {SQLITE_CANTOPEN,
            "the cluster of " + database_.path +
                " runs a release before 0.6.0, which this library cannot use. Upgrade all nodes"};
  if (const Status claimed = claim_cluster(database_); !claimed)
    return {SQLITE_CANTOPEN, claimed.error().text};
  return {};
}

}  // namespace lockstep::library
