#include "client/stream/record.h"

#include <algorithm>

#include "base/bugs.h"
#include "base/hash.h"
#include "client/stream/json.h"

namespace lockstep::client {
namespace {

// These two are the server's (node/stream/step.h).
constexpr std::size_t kRecordBytesMax = 1U << 20U;
constexpr std::size_t kItemBytesMin = 8;
// A program prepares a statement before it runs it, which must not halve the limit.
constexpr std::size_t kDescribedBytesMax = 4 * kRecordBytesMax;
// JSON makes no argument more than this many times larger.
constexpr std::size_t kJsonGrowthMax = 16;
// The server rolls back a transaction that is idle for this long, and later closes its stream.
constexpr Duration kRecordIdleMax = seconds(60);

// These errors depend only on the statement and the data. Others may be a cancellation.
bool is_repeatable(const Reply& reply) {
  using enum Code;
  return reply.code.is_one_of({none, response_too_large, sqlite_auth, sqlite_constraint,
                               sqlite_error, sqlite_mismatch, sqlite_misuse, sqlite_range,
                               sqlite_readonly, sqlite_toobig});
}

std::size_t size_of_argument(const Json& argument) {
  std::string_view base64 = argument.text_of("base64");
  while (base64.ends_with('=')) base64.remove_suffix(1);
  const bool is_text = argument.text_of("type") == "text";
  return std::max(
      {kItemBytesMin, base64.size() * 3 / 4, is_text ? argument.text_of("value").size() : 0});
}

std::size_t exact_size_of(const Statement& statement) {
  if (statement.kind == Statement::Kind::describe) return 0;
  if (statement.size() > kJsonGrowthMax * kRecordBytesMax) return statement.size();
  const Result<Json> arguments = parse_json('[' + statement.arguments + ']');
  if (!arguments) return statement.size();
  std::size_t size = std::max(kItemBytesMin, statement.sql.size());
  for (const Json& each : arguments->items) size += size_of_argument(each);
  return size;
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
  if (!is_repeatable(reply) || (!reply.is_ok() && LOCKSTEP_BUG(client_gives_up_after_sql_error)) ||
      (may_commit && !reply.is_ok() && !LOCKSTEP_BUG(client_repeats_failed_commit)))
    return false;
  Entry& entry = entries_.emplace_back();
  for (std::size_t i = skipped; i < sent.size(); ++i) {
    count(*sent[i]);
    if (is_too_large() || (!sent[i]->is_recordable && !LOCKSTEP_BUG(client_repeats_exclusive)))
      return false;
    const auto stamp = reply.stamps.find(i);
    const bool has_stamp = stamp != reply.stamps.end() && !LOCKSTEP_BUG(client_claim_omits_stamps);
    entry.statements.emplace_back(*sent[i]).stamp = has_stamp ? stamp->second : "";
  }
  if (!reply.ticket.empty()) ticket_ = reply.ticket;
  entry.digest = digest_of(reply, skipped, rowid);
  return true;
}

// The statement is not among the entries yet.
void Record::count(const Statement& statement) {
  if (statement.kind == Statement::Kind::describe) {
    described_bytes_ += std::max(kItemBytesMin, statement.size());
    return;
  }
  if (!has_exact_size_) {
    size_ += kItemBytesMin + statement.size();
    if (size_ <= kRecordBytesMax) return;
    has_exact_size_ = true;
    size_ = 0;
    for (const Entry& entry : entries_)
      for (const Statement& each : entry.statements) size_ += exact_size_of(each);
  }
  size_ += exact_size_of(statement);
}

bool Record::is_too_large() const {
  return size_ > kRecordBytesMax || described_bytes_ > kDescribedBytesMax;
}

void Record::forget_baton() {
  start_.baton.reset();
  start_.unsent_pragmas = start_.pragmas;
  start_.counters.note_new_stream(start_.counters.values());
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
