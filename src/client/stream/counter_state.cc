#include "client/stream/counter_state.h"

#include "base/bugs.h"

namespace lockstep::client {
namespace {

enum CounterIndex : std::uint8_t { kLastInsertRowid, kChanges, kTotalChanges };

// The numbers come from the network, so their sum may overflow.
std::int64_t wrapping_sum(std::int64_t a, std::int64_t b) {
  return static_cast<std::int64_t>(static_cast<std::uint64_t>(a) + static_cast<std::uint64_t>(b));
}

// Such a statement has set changes(). One that SQLite cannot compile has not, and most other codes
// do not tell the two apart.
bool has_failed_in_change(std::span<const Statement* const> sent, const Reply& reply) {
  return reply.has_run &&
         (reply.code == Code::sqlite_constraint || reply.code == Code::sqlite_mismatch) &&
         reply.results.size() < sent.size() && sent[reply.results.size()]->changes_rows;
}

}  // namespace

void CounterState::note_new_stream(const Counters& values) {
  values_ = values;
  total_of_earlier_streams_ = values.total_changes;
  lost_.set();
}

void CounterState::note(std::span<const Statement* const> sent, const Reply& reply,
                        bool has_stream) {
  for (std::size_t i = 0; i < reply.results.size(); ++i) {
    const StatementResult& result = reply.results[i];
    // A stream that has inserted no rowid reports 0 for an upsert or a WITHOUT ROWID table.
    if (result.last_insert_rowid.value_or(0) != 0) {
      values_.last_insert_rowid = *result.last_insert_rowid;
      if (has_stream) lost_.reset(kLastInsertRowid);
    }
    if (!sent[i]->changes_rows) continue;
    values_.changes = result.changes;
    values_.total_changes = wrapping_sum(values_.total_changes, result.changes);
    if (has_stream) lost_.reset(kChanges);
  }
  if (has_failed_in_change(sent, reply)) {
    values_.changes = 0;
    if (has_stream) lost_.reset(kChanges);
  }
  if (!has_stream) total_of_earlier_streams_ = values_.total_changes;
  if (!has_stream || !reply.counters) return;
  // Unlike the results, these also count triggers and statements that failed halfway.
  const Counters& exact = *reply.counters;
  if (exact.last_insert_rowid != 0) lost_.reset(kLastInsertRowid);
  if (exact.changes != 0) lost_.reset(kChanges);
  if (!lost_[kLastInsertRowid]) values_.last_insert_rowid = exact.last_insert_rowid;
  if (!lost_[kChanges]) values_.changes = exact.changes;
  values_.total_changes = wrapping_sum(total_of_earlier_streams_, exact.total_changes);
}

std::string CounterState::lost_in(const Statement& statement) const {
  for (std::size_t i = 0; i < lost_.size(); ++i)
    if (lost_[i] && statement.counters[i] && !LOCKSTEP_BUG(client_runs_lost_counter))
      return std::string(kCounterNames[i]);
  return {};
}

std::string CounterState::refuse(const Statement& statement) {
  const std::string name = lost_in(statement);
  const std::string loss = "the statement did not run, because the value of " + name +
                           "() was lost when the connection had to be replaced; ";
  if (name != kCounterNames[kTotalChanges]) return loss + "use RETURNING, or look the row up";
  if (!LOCKSTEP_BUG(client_refuses_total_again)) lost_.reset(kTotalChanges);
  return loss + "it counts from 0 again";
}

}  // namespace lockstep::client
