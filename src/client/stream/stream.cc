#include "client/stream/stream.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"

namespace lockstep::client {
namespace {

// A request of this size is far below the server's limits, and its response can be stored whole
// with an idempotency key.
constexpr std::size_t kBatchStatementsMax = 2000;
constexpr std::size_t kBatchBytesMax = 4U << 20U;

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
  if (transaction_.failure() != nullptr) return State::failed;
  return transaction_.is_idle() ? State::idle : State::open;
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
    const bool ends_objects = first.kind == Statement::Kind::commit && transaction_.is_open() &&
                              has_dropped_all_objects(options);
    const bool was_idle = state() == State::idle;
    std::optional<Outcome> local = run_locally(first);
    if (!local) local = guard_lost_objects(first, options);
    if ((!local || (state() == State::failed && LOCKSTEP_BUG(failed_transaction_prepares))) &&
        recall(first, receiver, options)) {
      ++done;
      continue;
    }
    if (local) {
      outcome = *std::move(local);
      note_objects({&first, outcome ? 1U : 0U}, was_idle);
      if (outcome && receiver) receiver({});
      if (outcome) ++done;
      continue;
    }
    has_deferred_keys_ |= first.pragma == "defer_foreign_keys";
    const std::size_t size = batch_size(statements.subspan(done), options);
    Batch batch{statements.subspan(done, size), receiver};
    outcome = run_batch(batch, options);
    note_objects(statements.subspan(done, size - batch.rest.size()), was_idle || outcome);
    done += size - batch.rest.size();
    if (outcome && ends_objects) objects_ = Objects::none;
    // SQLite ignores foreign_keys inside a transaction.
    const bool is_ignored = transaction_.is_open() && first.pragma == "foreign_keys";
    if (outcome && first.is_setting() && (!is_ignored || LOCKSTEP_BUG(client_keeps_ignored_pragma)))
      set_pragma(pragmas_, first);
  }
  if (outcome && state() == State::idle && has_dropped_all_objects(options) && holds_objects())
    objects_ = Objects::none;
  outcome.succeeded = done;
  check_invariants();
  return outcome;
}

std::size_t Stream::batch_size(std::span<const Statement> statements,
                               const CallOptions& options) const {
  using enum Statement::Kind;
  const Statement* const unsent_begin = transaction_.unsent_begin();
  const bool is_first = unsent_begin != nullptr;
  const bool has_begin =
      is_first || (transaction_.is_open() && !transaction_.began_with_savepoint());
  // The first request of a transaction is repeated unseen. If it read and then wrote, it could lose
  // every race, and the caller would never learn that it should lock.
  const bool opens_snapshot =
      is_first && unsent_begin->kind == begin_deferred && statements[0].kind == read;
  const std::size_t size_max =
      std::max(kBatchStatementsMax, is_first ? options.first_statements_max : 0);
  const std::size_t bytes_max = std::max(kBatchBytesMax, is_first ? options.first_bytes_max : 0);
  std::size_t size = 0;
  std::size_t bytes = 0;
  for (const Statement& each : statements.first(std::min(statements.size(), size_max))) {
    const bool is_nested =
        has_begin && (each.kind == savepoint || each.kind == release || each.kind == rollback_to);
    bytes += each.size();
    if ((each.runs_alone && !is_nested) || bytes > bytes_max || each.sql.contains('\0')) break;
    if (opens_snapshot && each.kind != read) break;
    // Only the first statement has been checked against the lost objects.
    if (temp_objects_.has_lost() && (!each.changes_rows || each.sql != statements[0].sql)) break;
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
    transaction_.reset();
    if (statement.kind == Kind::begin_deferred) {
      begin_later(statement);
    } else if (statement.kind == Kind::toggle) {
      set_later(statement);
    } else {
      return std::nullopt;
    }
    return Outcome{};
  }
  std::optional<Outcome> refusal;
  if (const Outcome* const failure = transaction_.failure()) refusal = *failure;
  const bool commits = statement.kind == Kind::commit;
  if (statement.kind == Kind::rollback || (commits && !transaction_.is_open())) {
    if (commits && !refusal) temp_objects_.commit();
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
  const bool ends_snapshot = first == Kind::commit && was_in_transaction &&
                             !transaction_.uses_writer() && !holds_objects();
  batch.only_reads = std::ranges::all_of(
      batch.rest, [](const Statement& each) { return each.kind == Kind::read; });
  if (transaction_.is_open()) {
    batch.commits = (first == Kind::commit && !ends_snapshot) ||
                    (first == Kind::release && transaction_.began_with_savepoint());
  } else {
    batch.commits = transaction_.is_idle() && (first == Kind::read || first == Kind::write);
  }
  const Record* const record = transaction_.record();
  // A statement that creates a TEMP object ends the record only once it has run.
  const bool may_follow_repeat =
      batch.rest.front().is_recordable || batch.rest.front().creates_objects;
  if (record != nullptr && (ends_snapshot || record->is_stale(cluster_.platform().now()) ||
                            !may_follow_repeat || (batch.commits && record->has_only_locked())))
    transaction_.drop_record();

  Call call(cluster_, options, server_.cluster_id);
  temp_objects_.set_commit_in_doubt(batch.commits);
  const bool is_too_large = transaction_.is_too_large();
  const Reply reply = exchange(batch, call);
  temp_objects_.set_commit_in_doubt(call.is_unknown || reply.code == Code::already_committed);
  if (reply.is_ok()) return {};
  if (ends_snapshot && reply.is_transient()) {
    temp_objects_.commit();
    rollback();
    batch.rest = {};
    if (batch.receiver) batch.receiver({});
    return {};
  }
  Outcome outcome = outcome_of(reply, call);
  outcome.is_from_sqlite =
      outcome.kind == Outcome::Kind::error && reply.has_run && reply.code.is_sqlite();
  if (is_too_large && reply.is_stream_lost && outcome.kind == Outcome::Kind::no_effect)
    outcome.message +=
        ". The client could not repeat the transaction, because its SQL and arguments exceed 1 MiB";
  outcome.met_silence = call.met_silence;
  outcome.met_other_cluster = call.met_other_cluster;
  if (outcome.kind != Outcome::Kind::error) {
    rollback();
    // A RELEASE may have been that of an inner savepoint, so only COMMIT is known to be the end.
    if (was_in_transaction && first != Kind::commit &&
        !LOCKSTEP_BUG(client_lost_transaction_continues))
      transaction_.fail(outcome);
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

void Stream::check_process() {
  const std::int64_t self = cluster_.platform().process_id();
  if (std::exchange(process_, self) == self) return;
  if (transaction_.is_open() || server_.in_transaction)
    transaction_.fail({Outcome::Kind::error, Code::transaction_aborted,
                       "the transaction belongs to the parent of this process"});
  replace();
}

// These hold whenever a call returns. Within a call, the server's stream can be ahead of the
// transaction's phase, or be replaced under it.
void Stream::check_invariants() {
  CHECK(transaction_.is_open() == server_.in_transaction);
  CHECK(server_.baton || (!server_.in_transaction && !holds_objects() && !schema_version_));
  if (const Record* const record = transaction_.record()) {
    CHECK(!record->entries().empty());
    CHECK(!holds_objects());  // A repeat would run without them.
  }
}

void Stream::set_later(const Statement& setting) {
  set_pragma(pragmas_, setting);
  set_pragma(server_.unsent_pragmas, setting);
}

void Stream::begin_later(const Statement& begin) {
  transaction_.defer(begin);
}

void Stream::rollback() {
  check_process();
  may_have_dropped_objects_ |= server_.in_transaction;
  end_on_server(false);
  transaction_.reset();
  temp_objects_.roll_back();
  check_invariants();
}

void Stream::abandon() {
  check_process();
  // If the lost request has left a transaction open, the server ends it when it sees the old baton.
  server_.in_transaction = server_.baton.has_value();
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
  objects_ = Objects::none;
  temp_objects_ = {};
  check_invariants();
}

}  // namespace lockstep::client
