// The part of Stream that answers from the process's cache, and fills it (statement_cache.h). Like
// a connection to a file, a stream knows the schema that its own last statement has seen.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "client/stream/stream.h"

namespace lockstep::client {
namespace {

bool is_transaction_control(const Statement& statement) {
  using enum Statement::Kind;
  return statement.kind != read && statement.kind != write && statement.kind != describe &&
         !statement.is_setting();
}

}  // namespace

// Returns whether the statement has succeeded without a request.
bool Stream::recall(const Statement& statement, const Receiver& receiver,
                    const CallOptions& options) {
  using enum StatementCache::Part;
  if (cache_ == nullptr || (!statement.is_preparing && !may_skip(statement))) return false;
  std::optional<StatementResult> found =
      cache_->find(statement.is_preparing ? description : result, statement.sql, scope());
  if (!found || cluster_.platform().is_stopped(options.waiting.stop)) return false;
  if (receiver) receiver(*std::move(found));
  return true;
}

// The server ends a transaction that has only read without SQLite, and so names no version.
void Stream::note_schema_version(std::span<const Statement> own, const Reply& reply,
                                 std::optional<std::int64_t> before) {
  const bool keeps_schema = reply.is_ok() ? std::ranges::all_of(own, is_transaction_control) ||
                                                LOCKSTEP_BUG(own_change_keeps_version)
                                          : LOCKSTEP_BUG(failed_transaction_prepares);
  if (server_.baton)
    schema_version_ = reply.schema_version || !keeps_schema ? reply.schema_version : before;
}

void Stream::note_result(const Statement& statement, StatementResult& result) {
  if (cache_ == nullptr) return;
  result.scope = scope();
  if (may_skip(statement)) cache_->add(StatementCache::Part::result, statement.sql, result);
}

// Inside a transaction, such a PRAGMA opens the snapshot. Outside one, it can end the effect of
// PRAGMA defer_foreign_keys.
bool Stream::may_skip(const Statement& statement) const {
  return (state() == State::idle || LOCKSTEP_BUG(pragma_skipped_in_transaction)) &&
         (!has_deferred_keys_ || LOCKSTEP_BUG(pragma_skipped_while_deferring)) &&
         is_pragma_without_effect(statement);
}

// Returns "" if the stream knows no version, so that nothing is found or remembered.
std::string Stream::scope() const {
  if (!schema_version_ || server_.cluster_id.empty()) return {};
  return scope_of(server_.cluster_id, *schema_version_, pragmas_);
}

}  // namespace lockstep::client
