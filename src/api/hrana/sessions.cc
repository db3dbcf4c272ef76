#include "api/hrana/sessions.h"

#include <fmt/format.h>

#include <utility>

#include "base/bugs.h"
#include "base/hash.h"

namespace lockstep::api::hrana {
namespace {

constexpr char kInTransactionMark = 't';
constexpr char kAutocommitMark = 'a';
// What a stored text takes besides its own bytes.
constexpr std::size_t kStoredTextOverhead = 128;

}  // namespace

bool was_issued_in_transaction(std::string_view baton) {
  return baton.starts_with(kInTransactionMark);
}

void Sessions::add(node::StreamId stream, std::string user) {
  sessions_.emplace(stream, Session{.user = std::move(user)});
}

void Sessions::remove(node::StreamId stream, const std::string& reason) {
  Session& session = sessions_.at(stream);
  stored_bytes_ -= std::exchange(session.stored, {}).bytes;
  if (session.baton.empty() && session.used_baton.empty()) return forget(stream);
  session.closed_because = reason;
  closed_.push_back(stream);
  if (closed_.size() <= kRememberedClosedStreamsMax) return;
  forget(closed_.front());
  closed_.pop_front();
}

void Sessions::forget(node::StreamId stream) {
  const auto gone = sessions_.extract(stream);
  by_baton_.erase(gone.mapped().baton);
  by_baton_.erase(gone.mapped().used_baton);
}

Sessions::Lookup Sessions::find(std::string_view baton, std::string_view user) const {
  const auto found = by_baton_.find(baton);
  if (found == by_baton_.end()) return {};
  const Session& session = sessions_.at(found->second);
  if (session.user != user) return {};
  const bool is_used = baton != session.baton &&
                       !(LOCKSTEP_BUG(baton_reusable) && was_issued_in_transaction(session.baton));
  if (session.closed_because) return {.is_used = is_used, .reason = *session.closed_because};
  return {.stream = found->second, .is_used = is_used};
}

void Sessions::use_baton(node::StreamId stream) {
  Session& session = sessions_.at(stream);
  by_baton_.erase(session.used_baton);
  session.used_baton = std::exchange(session.baton, {});
}

std::string Sessions::issue_baton(node::StreamId stream, bool in_transaction) {
  std::string baton(1, in_transaction ? kInTransactionMark : kAutocommitMark);
  baton += hex_of(random_());
  baton += hex_of(random_());
  sessions_.at(stream).baton = baton;
  by_baton_.emplace(baton, stream);
  return baton;
}

std::expected<void, Failure> Sessions::StoredSql::resolve(SqlText& sql) const {
  if (!sql.id) return {};
  const auto found = texts.find(*sql.id);
  if (found == texts.end())
    return std::unexpected(failure(
        kInvalidRequest, fmt::format("the stream has no SQL stored with sql_id {}", *sql.id)));
  sql.text = found->second;
  return {};
}

std::expected<void, Failure> Sessions::StoredSql::apply(Operation& operation) {
  const SqlText& sql = operation.sql;
  if (operation.kind == Operation::Kind::close_sql) {
    if (LOCKSTEP_BUG(stored_sql_kept)) return {};
    if (const auto gone = texts.extract(*sql.id))
      bytes -= gone.mapped()->size() + kStoredTextOverhead;
    return {};
  }
  if (operation.kind != Operation::Kind::store_sql) {
    for (Step& step : operation.steps)
      if (auto resolved = resolve(step.stored); !resolved) return resolved;
    return resolve(operation.sql);
  }
  if (!texts.emplace(*sql.id, sql.text).second)
    return std::unexpected(failure(
        kInvalidRequest, fmt::format("sql_id {} is in use; free it with close_sql", *sql.id)));
  bytes += sql.text->size() + kStoredTextOverhead;
  if (texts.size() <= kStoredTextsMax && bytes <= kStoredBytesMax) return {};
  return std::unexpected(failure(
      kRequestTooLarge,
      fmt::format("a stream can store {} SQL texts with {} MiB in total; free some with close_sql",
                  kStoredTextsMax, kStoredBytesMax >> 20U)));
}

std::expected<void, Failure> Sessions::resolve_stored_sql(node::StreamId stream,
                                                          Pipeline& pipeline) {
  if (!pipeline.uses_stored_sql) return {};
  Session& session = sessions_.at(stream);
  StoredSql stored = session.stored;
  for (Operation& operation : pipeline.operations)
    if (auto applied = stored.apply(operation); !applied) return applied;
  const std::size_t all_bytes = stored_bytes_ - session.stored.bytes + stored.bytes;
  if (all_bytes > kAllStoredBytesMax)
    return std::unexpected(
        failure(kUnavailable, fmt::format("the SQL stored by all streams would exceed {} MiB; "
                                          "close unused streams, or send the SQL text itself",
                                          kAllStoredBytesMax >> 20U)));
  stored_bytes_ = all_bytes;
  session.stored = std::move(stored);
  return {};
}

}  // namespace lockstep::api::hrana
