// The part of Connection that gives a script one set of counters, although some of its writes go
// past the stream.
#include <algorithm>

#include "base/text/sql_tokens.h"
#include "shell/sql/connection.h"

namespace lockstep::shell {
namespace {

// The shell writes this many rows to keep total_changes() right although no statement has called
// it.
constexpr std::int64_t kEagerRowsMax = 100'000;

bool may_insert(const client::Statement& statement) {
  std::string_view sql = statement.sql;
  return statement.changes_rows && !is_one_of(next_token(sql), {"update", "delete"});
}

}  // namespace

CounterWrite Connection::counters_for(std::span<const client::Statement> statements) const {
  return {.rowid = counters_.last_insert_rowid,
          .changes = counters_called(statements)[kCallsChanges] ? counters_.changes : 0};
}

void Connection::note_request(const std::optional<client::Counters>& after, const CounterWrite& set,
                              std::span<const client::Statement> statements) {
  if (!after || std::ranges::none_of(statements, &client::Statement::changes_rows)) return;
  if (after->last_insert_rowid != set.rowid) knows_counters_ = true;
  counters_ = {after->last_insert_rowid, after->changes,
               counters_.total_changes + after->total_changes - set.rows()};
}

void Connection::note_failed_request(const Error& error) {
  was_unavailable_ = error.code == Errc::unknown || error.code == Errc::refused;
  if (error.code != Errc::exists && error.code != Errc::unknown) return;
  knows_counters_ = false;
  // The stream then refuses a statement that calls a counter.
  if (!has_objects()) stream_->close(stream_->pragmas());
  counters_ = stream_->counters();
}

// `run` are the statements that have succeeded on the stream since it had the counters `before`.
void Connection::follow_counters(const client::Counters& before,
                                 std::span<const client::Statement> run) {
  const client::Counters& after = stream_->counters();
  if (after.last_insert_rowid != before.last_insert_rowid) {
    counters_.last_insert_rowid = after.last_insert_rowid;
    knows_counters_ = true;
  }
  if (after.changes != before.changes || std::ranges::any_of(run, &client::Statement::changes_rows))
    counters_.changes = after.changes;
  counters_.total_changes += after.total_changes - before.total_changes;
}

// Gives the stream the counters that the statements need.
Status Connection::restore_counters(std::span<const client::Statement> statements) {
  using client::Statement;
  client::CounterSet needed = counters_called(statements);
  const client::Counters has = stream_->counters();
  const bool changes_rows = std::ranges::any_of(statements, &Statement::changes_rows);
  // An insert with the stream's outdated rowid would otherwise look like one without a rowid.
  if (std::ranges::any_of(statements, may_insert)) needed.set(kCallsRowid);
  // total_changes() shrinks only on a new stream. One that cannot be replaced must therefore get
  // all the counters at once, and before it has changed more rows.
  const bool is_kept = has_objects() ? changes_rows || needed.any()
                                     : std::ranges::any_of(statements, &Statement::creates_objects);
  if (is_kept && counters_.total_changes - has.total_changes <= kEagerRowsMax) needed.set();
  if ((!needed[kCallsRowid] || has.last_insert_rowid == counters_.last_insert_rowid) &&
      (!needed[kCallsChanges] || has.changes == counters_.changes) &&
      (!needed[kCallsTotal] || has.total_changes == counters_.total_changes))
    return {};
  CounterWrite write{.rowid = counters_.last_insert_rowid,
                     .changes = needed[kCallsChanges] ? counters_.changes : 0};
  if (needed[kCallsTotal]) {
    if (counters_.total_changes - has.total_changes < write.rows() && knows_counters_ &&
        !has_objects() && !in_transaction())
      renew_stream();
    const client::Counters& now = stream_->counters();
    write.rows_min = std::max<std::int64_t>(counters_.total_changes - now.total_changes,
                                            now.last_insert_rowid != write.rowid ? 1 : 0);
  }
  std::vector<client::Statement> writes;
  const bool is_read_only = session_.is_query_only();
  if (is_read_only) writes.emplace_back("PRAGMA query_only = OFF");
  for (const std::string& each : write.statements()) {
    client::Statement& added = writes.emplace_back(each);
    added.creates_objects = added.drops_objects = false;  // The table does not last.
  }
  client::Outcome outcome = stream_->run(writes, {}, call_options());
  if (is_read_only) {
    const client::Statement protects("PRAGMA query_only = ON");
    if (!stream_->run(protects, {}, call_options())) stream_->set_later(protects);
  }
  if (!outcome) return fail(Errc::refused, "the statement did not run: " + explain(outcome));
  return {};
}

}  // namespace lockstep::shell
