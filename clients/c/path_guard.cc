#include "path_guard.h"

#include <string_view>
#include <utility>

#include "base/text/sql_tokens.h"
#include "process.h"

namespace lockstep::library {
namespace {

// A view or a virtual table counts too. Other objects need a table that exists.
bool creates_table(const client::Statement& statement) {
  if (statement.kind != client::Statement::Kind::write || statement.creates_objects) return false;
  std::string_view sql = statement.sql;
  std::string_view first = next_token(sql);
  while (first == ";") first = next_token(sql);
  return is_one_of(first, {"create"}) && is_one_of(next_token(sql), {"table", "view", "virtual"});
}

}  // namespace

PathGuard::PathGuard(Database& database, const client::Stream& stream,
                     const client::CallOptions& options, Send send)
    : database_(database), stream_(stream), send_(std::move(send)) {
  if (database.entry.is_file) watch_.emplace(database, options);
}

Response PathGuard::run(const client::Statement& statement,
                        const std::function<Response()>& proceed) {
  using Kind = client::Statement::Kind;
  const Kind kind = statement.kind;
  if (kind != Kind::toggle && kind != Kind::begin_deferred && kind != Kind::rollback &&
      kind != Kind::commit)
    if (Verdict checked = check_cluster(); !checked.is_ok()) return {std::move(checked)};
  if (!watch_) return proceed();
  drops_.before(statement, in_transaction());
  if (kind != Kind::toggle && kind != Kind::rollback && kind != Kind::rollback_to)
    if (Verdict checked = check_marker(statement); !checked.is_ok()) return {std::move(checked)};
  if (database_.settings.is_disposable)
    if (auto handled = view_deletion_.run(statement, send_)) return *std::move(handled);
  Response response = proceed();
  if (response.verdict.is_ok()) drops_.after(statement, in_transaction());
  return response;
}

Verdict PathGuard::check_marker(const client::Statement& statement) {
  Verdict verdict = watch_->check(in_transaction(), creates_table(statement));
  const std::optional<TableName> dropped = dropped_table(statement);
  if (!verdict.is_ok() || !dropped) return verdict;
  const Verdict refusal = watch_->refusal_of_drop(dropped->table);
  if (refusal.is_ok()) return {};
  verdict = drops_.check(*dropped, send_, refusal);
  return verdict.message == refusal.message ? announced(database_, refusal) : verdict;
}

bool PathGuard::in_transaction() const {
  return stream_.state() != client::Stream::State::idle;
}

// A process does this before its first statement, and again if the cluster has been replaced.
Verdict PathGuard::check_cluster() {
  const std::string id = database_.cluster.id();
  if (const auto lock = lock_process(); !id.empty() && database_.cluster_id == id) return {};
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
