#include "shell/sql/committer.h"

#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/outcome.h"
#include "base/text/sql_tokens.h"
#include "shell/sql/requests.h"
#include "shell/sql/shown.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {
namespace {

using Role = FramedRequest::Role;
using MovingTime = StreamTransaction::MovingTime;
using Ran = Connection::Ran;

// A node takes 128 MiB of statements in a request, and 64 MiB in one SQL text.
constexpr std::size_t kRequestBytesMax = 128U << 20U;
constexpr std::size_t kOneTextBytesMax = 60U << 20U;
// A key stores 1 MiB of a response. That has 17 bytes for each write, and at most 9 bytes for the
// two of a digit and its comma.
constexpr std::size_t kStoredWritesMax = 50'000;
constexpr std::size_t kStoredRowBytesMax = 32U << 10U;
// The leader gets a stream's statements up to these limits together.
constexpr std::size_t kSmallStatementsMax = 100;
constexpr std::size_t kSmallBytesMax = 64U << 10U;
constexpr int kTrialsMax = 3;

// rqlite's endpoints refuse these, ignore them, or return other rows for them.
bool is_pragma_of_streams(const client::Statement& statement) {
  return statement.pragma.starts_with("lockstep_") ||
         is_one_of(statement.pragma, {"count_changes", "journal_mode", "query_only", "synchronous",
                                      "wal_autocheckpoint", "wal_checkpoint"});
}

bool can_go_with_requests(const client::Statement& setting) {
  // The PRAGMAs of Lockstep's own are on by default, and the others off.
  return !is_pragma_of_streams(setting) ||
         setting.turns_on == setting.pragma.starts_with("lockstep_");
}

// The response has no results then. Only a deferred constraint makes a COMMIT fail like this.
bool is_failed_commit(const Error& error) {
  return error.code == Errc::refused && error.text == "FOREIGN KEY constraint failed";
}

}  // namespace

void Committer::run() {
  if (transaction_.only_reads()) return run_reads();
  if (!needs_stream() && try_request() == Attempt::done) return;
  const StreamTransaction::Plan plan{
      .moving_time = is_stopped_by_proxy_ ? MovingTime::refuse : MovingTime::warn,
      .in_pieces = is_stopped_by_proxy_};
  if (connection_.run(transaction_, plan) == Ran::done) return;
  is_last_attempt_ = true;
  if (connection_.has_own_foreign_keys()) {
    send_text();
  } else {
    send_statements(nullptr);
  }
}

// The queries of a request share one time on the nodes of every release.
void Committer::run_reads() {
  const std::span statements(transaction_.statements);
  const bool fits_request = std::ranges::all_of(statements, is_query) &&
                            counters_called(statements).none() && !needs_stream();
  const MovingTime moving_time = fits_request ? MovingTime::refuse : MovingTime::warn;
  if (connection_.run(transaction_, {.moving_time = moving_time}) != Ran::done)
    read_by_request(session_, transaction_);
}

bool Committer::is_small() const {
  return transaction_.statements.size() <= kSmallStatementsMax &&
         transaction_.bytes <= kSmallBytesMax;
}

bool Committer::needs_stream() const {
  const std::span statements(transaction_.statements);
  const client::CounterSet called = counters_called(statements);
  return transaction_.bytes > kRequestBytesMax || called[kCallsTotal] ||
         (called.any() && !connection_.knows_counters()) ||
         !std::ranges::all_of(session_.pragmas, can_go_with_requests) ||
         std::ranges::any_of(statements, is_pragma_of_streams) ||
         !lasting_temp_names(statements).empty() || objects_.may_be_used_by(statements);
}

// Whether the rows may be too many for a key, and no query could find them after the commit.
bool Committer::could_lose_rows() const {
  const std::vector<client::Statement>& statements = transaction_.statements;
  const auto writes = [](const auto& each) { return each.kind == client::Statement::Kind::write; };
  const auto after_last_write = static_cast<std::size_t>(
      std::find_if(statements.rbegin(), statements.rend(), writes).base() - statements.begin());
  return std::ranges::any_of(transaction_.printing, [&](std::size_t i) {
    return i < after_last_write &&
           (!is_small() || is_query(statements[i]) || returns_stored_rows(statements[i]));
  });
}

// One SQL text tells only its total_changes(), which includes the changes of triggers, of foreign
// keys and of virtual tables.
bool Committer::has_countable_changes() {
  if (session_.output.quiet || session_.foreign_keys().has_value()) return true;
  const bool creates_some = std::ranges::any_of(transaction_.statements, [](const auto& each) {
    return !each.changes_rows &&
           (has_keyword(each.sql, "trigger") || has_keyword(each.sql, "virtual"));
  });
  if (creates_some || connection_.enforces_foreign_keys()) return false;
  const auto found = session_.rows_of(
      "SELECT 1 FROM sqlite_master WHERE rootpage = 0 AND type <> 'view' LIMIT 1", "linearizable");
  return found && found->empty();
}

Committer::Attempt Committer::try_request() {
  const std::size_t count = transaction_.statements.size();
  const bool fits_text =
      transaction_.prints_only_at_end() && transaction_.bytes + 3 * count <= kOneTextBytesMax;
  // PRAGMA foreign_keys does nothing inside the transaction that encloses a list of statements.
  if (connection_.has_own_foreign_keys()) return fits_text ? send_text() : Attempt::gave_way;
  if (count > kStoredWritesMax && fits_text && has_countable_changes()) return send_text();
  return could_lose_rows() ? deliver_rows() : send_statements(nullptr);
}

// A stream delivers the rows before it commits, so a lost response cannot lose them. A request is
// still better for a long transaction with few rows, and is needed if the stream's time would move.
Committer::Attempt Committer::deliver_rows() {
  const bool tries_stream_first = transaction_.statements.size() == 1 || is_small();
  KeptResults trial;
  bool is_passed = false;
  if (!tries_stream_first) {
    if (const Attempt attempt = try_out(trial, is_passed); !is_passed) return attempt;
    if (trial.row_bytes() <= kStoredRowBytesMax) return send_statements(&trial);
  }
  const Ran ran = connection_.run(transaction_, {.moving_time = MovingTime::refuse});
  if (ran == Ran::done) return Attempt::done;
  is_last_attempt_ = ran == Ran::met_limit;
  if (ran == Ran::lacks_fixed_time && tries_stream_first) {
    if (const Attempt attempt = try_out(trial, is_passed); !is_passed) return attempt;
  }
  return send_statements(is_passed ? &trial : nullptr);
}

// Runs the transaction with a last statement that fails, which rolls it back.
Committer::Attempt Committer::try_out(KeptResults& results, bool& is_passed) {
  for (int trials = 1;; ++trials) {
    FramedRequest request = request_with_statements();
    request.add(Role::ignored, "SELECT no_such_function_so_roll_back()");
    Status sent = request.send(session_, results);
    is_passed = sent && !request.has_shown_failed();
    if (sent || request.has_required_failed()) return Attempt::gave_way;
    // The trial has had no effect, and the real request would be cut off too.
    if (are_results_cut_off(sent.error()))
      return report({kStoppedByProxy, "no node has responded to the request"});
    const Errc code = sent.error().code;
    if (code == Errc::exists && trials < kTrialsMax) continue;
    if (code == Errc::exists || code == Errc::unknown)
      sent = fail(Errc::refused,
                  "no node responded to a trial run of the transaction; nothing was changed");
    return report(sent.error());
  }
}

OnProxyLimit Committer::on_proxy_limit() const {
  const bool has_pieces = !is_last_attempt_ && transaction_.statements.size() > 1;
  return has_pieces ? OnProxyLimit::give_up : OnProxyLimit::keep_trying;
}

CounterWrite Committer::counters_to_set() const {
  return connection_.counters_for(transaction_.statements);
}

FramedRequest Committer::request_with_statements() const {
  FramedRequest request(connection_.keyed_batch(true, on_proxy_limit()));
  // This overflows if the cluster's setting has changed since the shell read it.
  request.add(Role::required, "SELECT abs(-9223372036854775807 - (foreign_keys <> " +
                                  std::to_string(int{connection_.enforces_foreign_keys()}) +
                                  ")) FROM pragma_foreign_keys");
  for (const std::string& each : counters_to_set().statements()) request.add(Role::required, each);
  for (const std::string& each : session_.repeated_pragmas(false))
    request.add(Role::required, each);
  for (const client::Statement& each : transaction_.statements) request.add(Role::shown, each.sql);
  return request;
}

// `trial` has the results of a trial run, or is null.
Committer::Attempt Committer::send_statements(KeptResults* trial) {
  FramedRequest request = request_with_statements();
  request.add(Role::counters, FramedRequest::kCountersQuery);
  Shown shown(session_, transaction_);
  const Status sent = request.send(session_, shown);
  if (sent) {
    note_effects(request);
    shown.end_transaction();
    return Attempt::done;
  }
  const Error& error = sent.error();
  if ((request.has_required_failed() || is_failed_commit(error)) && !is_last_attempt_)
    return Attempt::gave_way;
  const bool shows_trial = error.code == Errc::exists && trial != nullptr && trial->replay(shown);
  const Attempt attempt = report(error);
  if (shows_trial) session_.note("The printed rows are those of a trial run just before it.");
  return attempt;
}

// One text stops at its first error, and has only one result. So the queries at its end run again
// after the COMMIT, where they see the same data and time, because no other write interrupts a
// request. After an error, the stream runs the transaction and tells which statement fails.
Committer::Attempt Committer::send_text() {
  std::string text = foreign_keys_pragma(connection_.enforces_foreign_keys()) + ";BEGIN;";
  for (const std::string& each : counters_to_set().statements()) text += each + ';';
  for (const std::string& each : session_.repeated_pragmas(false)) text += terminable(each) + ';';
  for (const client::Statement& each : transaction_.statements) text += terminable(each.sql) + ';';
  FramedRequest request(connection_.keyed_batch(false, on_proxy_limit()));
  request.add(Role::required, text + "COMMIT");
  request.add(Role::ignored, "ROLLBACK");
  request.add(Role::counters, FramedRequest::kCountersQuery);
  Shown shown(session_, transaction_);
  const bool prints = transaction_.prints_only_at_end();
  if (prints && !transaction_.printing.empty()) {
    // A function in a query must not write a second time.
    request.add(Role::ignored, "PRAGMA query_only(ON)");
    const std::size_t first = transaction_.printing.front();
    shown.skip_to(first);
    for (const client::Statement& each : std::span(transaction_.statements).subspan(first))
      if (is_read(each)) request.add(Role::shown, each.sql);
  }
  shown.note_commit();
  if (const Status sent = request.send(session_, shown); !sent) {
    if (!request.has_required_failed()) return report(sent.error());
    if (!is_last_attempt_) return Attempt::gave_way;
    return report({Errc::refused, sent.error().text + "; the transaction was rolled back"});
  }
  if (!prints) session_.note(kQueriesShowNothing);
  if (request.counters())
    shown.set_changed(request.counters()->total_changes - counters_to_set().rows());
  connection_.remember(transaction_.statements);
  connection_.note_request(request.counters(), counters_to_set(), transaction_.statements);
  shown.end_transaction();
  return Attempt::done;
}

// As in SQLite, a rollback restores neither the PRAGMAs nor the counters.
void Committer::note_effects(const FramedRequest& request) {
  const CounterWrite set = counters_to_set();
  const auto run = std::span(transaction_.statements).first(request.shown_succeeded());
  connection_.remember(run);
  const client::Counters after_error{request.rowid().value_or(set.rowid), 0, set.rows()};
  connection_.note_request(request.counters().value_or(after_error), set, run);
}

Committer::Attempt Committer::report(Error error) {
  is_stopped_by_proxy_ = error.code == kStoppedByProxy;
  if ((is_stopped_by_proxy_ || error.reason == Reason::too_large) && !is_last_attempt_)
    return Attempt::gave_way;
  if (error.code == Errc::exists && !are_results_cut_off(error))
    error.text =
        "the transaction has run, but its response was lost, and exceeds the 1 MiB that can be "
        "sent again. It has committed unless a statement failed, so check the data";
  connection_.note_failed_request(error);
  session_.report_failure(with_dump_advice(std::move(error)));
  return Attempt::done;
}

}  // namespace lockstep::shell
