#include "client/stream/record.h"

#include <algorithm>

#include "base/bugs.h"
#include "base/hash.h"

namespace lockstep::client {
namespace {

constexpr std::size_t kRecordBytesMax = 1U << 20U;
// The server rolls back a transaction that is idle for this long, and later closes its stream.
constexpr Duration kRecordIdleMax = seconds(60);

// These errors depend only on the statement and the data. Others may be a cancellation.
bool is_repeatable(const Reply& reply) {
  using enum Code;
  return reply.code.is_one_of({none, response_too_large, sqlite_auth, sqlite_constraint,
                               sqlite_error, sqlite_mismatch, sqlite_misuse, sqlite_range,
                               sqlite_readonly, sqlite_toobig});
}

std::uint64_t digest_of(const Reply& reply, std::size_t skipped, std::int64_t rowid) {
  RunningHash hash;
  hash.add(reply.code.text());
  hash.add(reply.message);
  hash.add(static_cast<std::uint64_t>(reply.in_transaction));
  // The caller may have decided to commit because the time was fixed.
  hash.add(static_cast<std::uint64_t>(reply.has_fixed_time));
  // Where the old stream repeats a rowid from before the transaction, a new one has none or 0.
  const auto add_rowid = [&](std::int64_t reported) {
    if (reported != 0) rowid = reported;
    hash.add(static_cast<std::uint64_t>(rowid));
  };
  for (std::size_t i = skipped; i < reply.results.size(); ++i) {
    const StatementResult& result = reply.results[i];
    for (const Column& column : result.columns) {
      hash.add(column.name);
      hash.add(column.declared_type);
    }
    if (!LOCKSTEP_BUG(client_record_omits_rows)) hash.add(result.rows.digest());
    hash.add(static_cast<std::uint64_t>(result.changes));
    add_rowid(result.last_insert_rowid.value_or(0));
  }
  // INSERT OR FAIL has no result, but may have generated a key.
  add_rowid(reply.counters ? reply.counters->last_insert_rowid : 0);
  return hash.value();
}

}  // namespace

bool Record::add(std::span<const Statement* const> sent, const Reply& reply, std::size_t skipped,
                 std::int64_t rowid) {
  // A commit that has failed a deferred constraint could succeed if it were repeated.
  const Statement::Kind last = sent.back()->kind;
  const bool may_commit = last == Statement::Kind::commit || last == Statement::Kind::release;
  if (!is_repeatable(reply) || (may_commit && !reply.is_ok())) return false;
  Entry& entry = entries_.emplace_back();
  for (std::size_t i = skipped; i < sent.size(); ++i) {
    bytes_ += sent[i]->size();
    if (bytes_ > kRecordBytesMax || !sent[i]->is_recordable) return false;
    const auto stamp = reply.stamps.find(i);
    const bool has_stamp = stamp != reply.stamps.end() && !LOCKSTEP_BUG(client_claim_omits_stamps);
    entry.statements.emplace_back(*sent[i]).stamp = has_stamp ? stamp->second : "";
  }
  if (!reply.ticket.empty()) ticket_ = reply.ticket;
  entry.digest = digest_of(reply, skipped, rowid);
  return true;
}

bool Record::is_stale(TimePoint now) const {
  return now - active_at_ > kRecordIdleMax;
}

bool Record::has_only_locked() const {
  std::size_t executed = 0;
  for (const Entry& entry : entries_)
    for (const Statement& each : entry.statements)
      if (each.kind != Statement::Kind::describe && ++executed > 1) return false;
  return true;
}

}  // namespace lockstep::client
