#include "client/stream/stream.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"

namespace lockstep::client {
namespace {

// A request of this size is far below the server's limits, and its response can be stored whole
// with an idempotency key.
constexpr std::size_t kBatchStatementsMax = 2000;
constexpr std::size_t kBatchBytesMax = 4U << 20U;
constexpr char kAnyObjectQuery[] =
    "SELECT 1 FROM sqlite_temp_master WHERE name NOT GLOB 'sqlite_*' UNION "
    "SELECT 1 FROM pragma_database_list WHERE name NOT IN ('main', 'temp')";

// Explains an error that does not depend on the statement.
Outcome without_effect(const Reply& reply, const Call& call) {
  Outcome outcome{Outcome::Kind::no_effect, reply.code, reply.message, reply.extended_code,
                  reply.reason};
  const std::string lost = std::string(kTransactionLost) + ". Run it again";
  // The server's text allows for a commit, but the client knows that there was none.
  if (reply.code == Code::baton_reused || (reply.code == Code::outcome_unknown && reply.has_run)) {
    outcome.code = Code::transaction_aborted;
    outcome.message = lost;
  } else if (reply.is_stream_lost && !reply.message.starts_with(kTransactionLost)) {
    outcome.message = lost + ". The server reported: " + reply.message;
  } else if (reply.code == Code::outcome_unknown || reply.code == Code::unavailable) {
    outcome.code = Code::unavailable;
    outcome.message = "no node could run the statement within " + to_string(call.timeout()) +
                      ", and it had no effect" +
                      (call.is_in_doubt ? " unless it calls a function that writes" : "") +
                      ". The last attempt failed with: " + reply.message;
  }
  return outcome;
}

}  // namespace

Stream::Stream(Cluster& cluster, StatementCache* cache)
    : cluster_(cluster), cache_(cache), process_(cluster.platform().process_id()) {}

Stream::State Stream::state() const {
  if (failure_) return State::failed;
  return is_open_ || unsent_begin_ ? State::open : State::idle;
}

Outcome Stream::run(const Statement& statement, const Receiver& receiver,
                    const CallOptions& options) {
  return run({&statement, 1}, receiver, options);
}

Outcome Stream::describe(std::string sql, StatementResult& description,
                         const CallOptions& options) {
  return run(
      Statement::describing(std::move(sql)),
      [&](StatementResult&& result) { description = std::move(result); }, options);
}

Outcome Stream::run(std::span<const Statement> statements, const Receiver& receiver,
                    const CallOptions& options) {
  check_process();
  Outcome outcome;
  std::size_t done = 0;
  while (outcome && done < statements.size()) {
    const Statement& first = statements[done];
    // After the commit, the stream may be gone and unable to tell.
    const bool ends_objects =
        first.kind == Statement::Kind::commit && is_open_ && has_dropped_all_objects(options);
    std::optional<Outcome> local = run_locally(first);
    if ((!local || (failure_ && LOCKSTEP_BUG(failed_transaction_prepares))) &&
        recall(first, receiver, options)) {
      ++done;
      continue;
    }
    if (local) {
      outcome = *std::move(local);
      if (outcome && receiver) receiver({});
      if (outcome) ++done;
      continue;
    }
    has_deferred_keys_ |= first.pragma == "defer_foreign_keys";
    const std::size_t size = batch_size(statements.subspan(done), options);
    Batch batch{statements.subspan(done, size), receiver};
    outcome = run_batch(batch, options);
    done += size - batch.rest.size();
    if (outcome && ends_objects) has_objects_ = has_lost_objects_ = false;
    // SQLite ignores foreign_keys inside a transaction.
    const bool is_ignored = is_open_ && first.pragma == "foreign_keys";
    if (outcome && first.is_setting() && (!is_ignored || LOCKSTEP_BUG(client_keeps_ignored_pragma)))
      set_pragma(pragmas_, first);
  }
  if (outcome && state() == State::idle && has_dropped_all_objects(options)) has_objects_ = false;
  outcome.succeeded = done;
  return outcome;
}

std::size_t Stream::batch_size(std::span<const Statement> statements,
                               const CallOptions& options) const {
  using enum Statement::Kind;
  const bool has_begin = unsent_begin_ || (is_open_ && !began_with_savepoint_);
  // The first request of a transaction is repeated unseen. If it read and then wrote, it could lose
  // every race, and the caller would never learn that it should lock.
  const bool opens_snapshot =
      unsent_begin_ && unsent_begin_->kind == begin_deferred && statements[0].kind == read;
  const std::size_t size_max =
      std::max(kBatchStatementsMax, unsent_begin_ ? options.first_statements_max : 0);
  const std::size_t bytes_max =
      std::max(kBatchBytesMax, unsent_begin_ ? options.first_bytes_max : 0);
  std::size_t size = 0;
  std::size_t bytes = 0;
  for (const Statement& each : statements.first(std::min(statements.size(), size_max))) {
    const bool is_nested =
        has_begin && (each.kind == savepoint || each.kind == release || each.kind == rollback_to);
    bytes += each.size();
    if ((each.runs_alone && !is_nested) || bytes > bytes_max || each.sql.contains('\0')) break;
    if (opens_snapshot && each.kind != read) break;
    ++size;
  }
  return std::max<std::size_t>(size, 1);
}

// Returns nothing if the statement needs a request.
std::optional<Outcome> Stream::run_locally(const Statement& statement) {
  using Kind = Statement::Kind;
  if (statement.sql.contains('\0'))
    return Outcome{Outcome::Kind::error, Code::sqlite_misuse,
                   "the SQL has a zero byte; pass such a value as an argument"};
  if (state() == State::idle) {
    uses_writer_ = false;
    if (statement.kind == Kind::begin_deferred) {
      begin_later(statement);
    } else if (statement.kind == Kind::toggle) {
      set_later(statement);
    } else {
      return std::nullopt;
    }
    return Outcome{};
  }
  std::optional<Outcome> refusal = failure_;
  const bool commits = statement.kind == Kind::commit;
  if (statement.kind == Kind::rollback || (commits && (failure_ || !is_open_))) {
    rollback();
    return commits && refusal ? refusal : Outcome{};
  }
  if (refusal) refusal->message += ". Statements are refused until ROLLBACK";
  return refusal;
}

Outcome Stream::run_batch(Batch& batch, const CallOptions& options) {
  using Kind = Statement::Kind;
  const Kind first = batch.rest.front().kind;
  const bool was_in_transaction = state() == State::open;
  // The reads of a snapshot are valid whatever becomes of the COMMIT.
  const bool ends_snapshot =
      first == Kind::commit && was_in_transaction && !uses_writer_ && !has_objects_;
  batch.only_reads = std::ranges::all_of(
      batch.rest, [](const Statement& each) { return each.kind == Kind::read; });
  if (is_open_) {
    batch.commits = (first == Kind::commit && !ends_snapshot) ||
                    (first == Kind::release && began_with_savepoint_);
  } else {
    began_with_savepoint_ = first == Kind::savepoint && !unsent_begin_;
    batch.commits = !unsent_begin_ && (first == Kind::read || first == Kind::write);
  }
  if (record_ &&
      (ends_snapshot || record_->is_stale(cluster_.platform().now()) ||
       !batch.rest.front().is_recordable || (batch.commits && record_->has_only_locked())))
    record_.reset();

  Call call(cluster_, options, cluster_id_);
  const Reply reply = exchange(batch, call);
  if (reply.is_ok()) return {};
  if (ends_snapshot && reply.is_transient()) {
    rollback();
    batch.rest = {};
    if (batch.receiver) batch.receiver({});
    return {};
  }
  Outcome outcome = outcome_of(reply, call);
  outcome.is_from_sqlite =
      outcome.kind == Outcome::Kind::error && reply.has_run && reply.code.is_sqlite();
  outcome.met_silence = call.met_silence;
  outcome.met_other_cluster = call.met_other_cluster;
  if (outcome.kind != Outcome::Kind::error) {
    rollback();
    // A RELEASE may have been that of an inner savepoint, so only COMMIT is known to be the end.
    if (was_in_transaction && first != Kind::commit &&
        !LOCKSTEP_BUG(client_lost_transaction_continues))
      failure_ = outcome;
  }
  report_lost_objects(outcome);
  return outcome;
}

Outcome Stream::outcome_of(const Reply& reply, const Call& call) {
  using enum Outcome::Kind;
  if (call.is_unknown) {
    replace();
    return {unknown, reply.code, reply.message};
  }
  if (call.is_cancelled() && (reply.is_transient() || reply.code == Code::sqlite_interrupt))
    return {cancelled, Code::sqlite_interrupt, call.why_cancelled()};
  if (reply.is_transient()) return without_effect(reply, call);
  if (reply.code == Code::already_committed)
    return {error, reply.code,
            "the statement committed, but its result was lost: " + reply.message};
  return {error, reply.code, reply.message, reply.extended_code};
}

void Stream::report_lost_objects(Outcome& outcome) {
  outcome.has_lost_objects = std::exchange(has_lost_objects_, false);
  if (outcome.has_lost_objects)
    outcome.message +=
        ". The connection lost its TEMP objects and attached databases; create them again";
}

// A connection that has dropped its last TEMP object can fail over again.
bool Stream::has_dropped_all_objects(const CallOptions& options) {
  if (!std::exchange(may_have_dropped_objects_, false) || !has_objects_) return false;
  bool has_none = false;
  const Outcome asked = run(
      Statement(kAnyObjectQuery),
      [&](StatementResult&& result) { has_none = result.rows.width() == 0; }, options);
  has_lost_objects_ |= asked.has_lost_objects;
  return has_none;
}

void Stream::check_process() {
  const std::int64_t self = cluster_.platform().process_id();
  if (std::exchange(process_, self) == self) return;
  if (is_open_)
    failure_ = Outcome{Outcome::Kind::error, Code::transaction_aborted,
                       "the transaction belongs to the parent of this process"};
  replace();
}

void Stream::set_later(const Statement& setting) {
  set_pragma(pragmas_, setting);
  set_pragma(unsent_pragmas_, setting);
}

void Stream::begin_later(const Statement& begin) {
  unsent_begin_ = begin;
  uses_writer_ = false;
}

void Stream::rollback() {
  check_process();
  may_have_dropped_objects_ |= is_open_;
  end_on_server(false);
  unsent_begin_.reset();
  failure_.reset();
  record_.reset();
}

void Stream::abandon() {
  check_process();
  // If the lost request has left a transaction open, the server ends it when it sees the old baton.
  is_open_ = baton_.has_value();
  end_on_server(true);
  replace();
  rollback();
}

void Stream::close(Pragmas pragmas) {
  check_process();
  end_on_server(true);
  rollback();
  pragmas_ = std::move(pragmas);
  replace();
  has_lost_objects_ = false;
}

}  // namespace lockstep::client
