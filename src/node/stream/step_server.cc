// The path of a step through the StepServer: its admission, its claim on the writer, and its reply.
#include "node/stream/step_server.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "node/stream/step_server_guest.h"
#include "sql/idempotency/stored_outcomes.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::node {
namespace {

constexpr Duration kGuestSweepInterval = milliseconds(25);
constexpr std::uint64_t kStepAgeMsMax = UINT32_MAX;
constexpr int kSqliteAuth = 23;
// An owner sends a refused commit again several times in this time.
constexpr Tunable<Duration> kRefusedCommitWait{"refused_commit_wait", milliseconds(250)};

std::string key_command(std::string_view key, const wire::Stamp& stamp) {
  wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
  writer.key(key);
  std::string command = writer.take();
  wire::stamp_command(command, stamp);
  return command;
}

bool begins_exclusive(const sql::TransactionRecord& record, const Step& step) {
  if (record.statements.empty() && step.commands.empty()) return false;
  const Blob& first =
      record.statements.empty() ? step.commands.front() : record.statements.front().command;
  return sql::write_lock_of(sql_of(first)) == sql::WriteLock::exclusive;
}

bool is_commit_command(const Blob& command) {
  return sql::transaction_control_of(sql_of(command)) == sql::TransactionControl::commit;
}

}  // namespace

// A client's key comes from an HTTP header, so it has no line break.
std::string fence_key(StreamId stream) {
  return "stream\n" + hex_of(stream);
}

StepServer::StepServer(env::Env env, StreamOptions options, const raft::Options& raft,
                       std::uint64_t self, Consensus& consensus, Proposer& proposer, ReadGate& gate,
                       AbortedFn aborted)
    : env_(env),
      options_(std::move(options)),
      self_(self),
      consensus_(consensus),
      proposer_(proposer),
      gate_(gate),
      aborted_(std::move(aborted)),
      takeover_(raft),
      changes_(consensus),
      sweeper_(env, kGuestSweepInterval, [this] { sweep(); }),
      row_waker_(env, kGuestSweepInterval, [this] { wake_row_waiters(); }) {}

StepServer::~StepServer() = default;

void StepServer::serve(Step step, Terms terms, StepFn done) {
  const Checked checked(*this);
  const auto turn_away = [&](StepReply reply) {
    env_.turns.post(life_.guard(
        [done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); }));
  };
  const bool is_outdated =
      terms.attempt && terms.attempt->term != term_ && !LOCKSTEP_BUG(attempt_term_ignored);
  if (!term_ || is_outdated) return turn_away(step_to_retry("the leader has changed"));
  reporters_.insert(step.owner);
  if (!step.claim && can_batch(step, terms))
    return join_batch(std::move(step), std::move(terms), std::move(done));
  heard_.insert_or_assign(step.owner, env_.clock.now());
  if (step.stream == frozen_) return turn_away(step_to_retry("leadership is being transferred"));
  std::unique_ptr<Guest>& slot = guests_[step.stream];
  if (slot == nullptr) slot = std::make_unique<Guest>(step.stream, step.owner);
  Guest& guest = *slot;
  sweeper_.start();
  const bool is_sign_of_life = !guest.has_run(step);
  if (auto refusal = admit(guest, step, terms.may_write)) {
    if (refusal->status == StepReply::Status::refused) takeover_.refused(guest.id);
    turn_away(std::move(*refusal));
    erase_if_done(guest);
    return check_takeover();
  }
  if (!step.commands.empty())
    guest.show(step.commands.front());
  else if (guest.transaction && !guest.transaction->record.statements.empty())
    guest.show(guest.transaction->record.statements.back().command);
  guest.user = std::move(step.user);
  guest.client = std::move(step.client);
  if (is_sign_of_life) {
    guest.is_on_probation = false;
    guest.suspicion.reset();
  }
  guest.is_relayed = step.is_relayed;
  const Step& admitted =
      guest.running.emplace(Guest::Running{std::move(step), std::move(terms), std::move(done)})
          .step;
  if (admitted.is_handover() && !admitted.holds_writer && !guest.holds_writer()) {
    guest.recorded_step = admitted.number;
    reply(guest, {.state = admitted.state,
                  .in_transaction = true,
                  .is_open = true,
                  .is_recorded = true,
                  .keys_are_reserved = guest.transaction->keys_were_reserved,
                  .seen = admitted.seen});
  } else if (guest.holds_writer()) {
    run_step(guest);
  } else if (takeover_.is_active() && (admitted.continues != 0 || admitted.claim)) {
    collected_.push_back(guest.id);
  } else if (!guest.hold) {
    queue(guest, false);
  }
  check_takeover();
}

// Returns the reply if the step cannot run. Otherwise the guest has the step's transaction.
std::optional<StepReply> StepServer::admit(Guest& guest, Step& step, bool may_write) {
  if (step.number <= guest.last_step) {
    LOCKSTEP_DEFENCE(overtaken_step_refused);
    return step_to_retry("a later step has overtaken it");
  }
  guest.last_step = step.number;
  if (guest.running) {
    // The owner has given up waiting for that step.
    if (guest.holds_writer() && guest.transaction) guest.transaction->cause = cause_after_retry();
    give_up_writer(guest);
    return step_to_retry("the stream's previous statement is still running");
  }
  if (!may_write) step.fenced = 0;
  if (!may_write && !step.commands.empty())
    return StepReply{
        .status = StepReply::Status::refused,
        .error = {StreamError::Kind::sql,
                  "not authorized: writing and taking the write lock need the execute permission",
                  kSqliteAuth}};
  // This step commits writes that an earlier leader, or an earlier users file, has allowed.
  if (!may_write && step.kind == Step::Kind::end_request)
    return StepReply{.status = StepReply::Status::failed,
                     .error = {StreamError::Kind::aborted,
                               "the transaction was rolled back: not authorized: committing a "
                               "write needs the execute permission"}};
  if (step.continues != 0 && guest.failure) {
    return StepReply{
        .status = StepReply::Status::failed, .error = *guest.failure, .has_lost_connection = true};
  }
  if (step.continues != 0 && step.continues == guest.recorded_step && guest.transaction)
    return std::nullopt;
  if (!step.record) return StepReply{.status = StepReply::Status::needs_record};
  adopt(guest, step);
  return std::nullopt;
}

// Replaces what the guest has, which is an earlier transaction or the result of a lost reply.
void StepServer::adopt(Guest& guest, Step& step) {
  Transaction adopted{.record = *std::exchange(step.record, std::nullopt)};
  const bool is_known = step.continues != 0 && guest.transaction;
  adopted.is_exclusive = begins_exclusive(adopted.record, step);
  adopted.is_locking = is_known ? guest.transaction->is_locking
                                : adopted.is_exclusive || step.wants_fixed_time || !is_concurrent();
  adopted.keys_were_reserved =
      adopted.keeps_keys() &&
      (step.continues == 0 || (takeover_.is_active() && step.reserved_in >= previous_term_.value) ||
       (guest.transaction && guest.transaction->keys_were_reserved));
  if (step.continues == 0) adopted.reads_valid_at = step.seen;
  if (step.claim) adopted.claim = Claim{*step.claim};
  // An owner that was cut off does not know that its transaction has lost the writer.
  const bool has_kept_writer =
      takeover_.is_active() && step.holds_writer && !changes_.has_any_after(step.seen);
  if (is_known) {
    adopted.claim = guest.transaction->claim;
    adopted.times_valid_at = guest.transaction->times_valid_at;
  } else if (step.continues == 0 || has_kept_writer) {
    adopted.times_valid_at = consensus_.core().last_index();
  }
  give_up_writer(guest);
  drop_transaction(guest);
  guest.failure.reset();
  guest.has_connection = guest.has_connection || step.state.has_connection;
  guest.has_lost_connection = false;
  guest.recorded_step = step.continues;
  Transaction& transaction = guest.transaction.emplace(std::move(adopted));
  if (step.continues != 0) {
    transaction.cause = cause_after_retry();
    transaction.since = env_.clock.now() - milliseconds(std::min(step.age_ms, kStepAgeMsMax));
  }
  for (const sql::RecordedStatement& statement : transaction.record.statements) {
    transaction.bytes += counted_size(statement.command, statement.keys.size());
    keep_highest(transaction.highest, statement.keys);
  }
}

// This may destroy the guest.
void StepServer::queue(Guest& guest, bool goes_first) {
  guest.has_undecided_claim() ? queue_claim(guest) : acquire(guest, goes_first);
}

// A guest is not destroyed while it has a hold or a step, so the callbacks may refer to it.
void StepServer::acquire(Guest& guest, bool goes_first) {
  auto claim = std::make_shared<WriterHold>();
  claim->granted = life_.guard([this, &guest] { on_granted(guest); });
  claim->wanted = life_.guard([this, &guest] { yield_if_wanted(guest); });
  claim->proposed = life_.guard([this, &guest](raft::Position at) {
    if (guest.hold->stores_only_key) changes_.note_key_only(at.index);
    if (options_.observer) options_.observer(at, guest.hold->observed);
  });
  auto ended = [this, &guest](Result<Answer> answer) {
    // The next write starts before on_hold_ended(), and must not skip a cancelled one's rowids.
    if (!answer && answer.error().code == Errc::invalid && guest.transaction &&
        !guest.hold->is_given_up)
      guest.transaction->keys_were_reserved = false;
    env_.turns.post(
        life_.guard([this, &guest, answer = std::move(answer)] { on_hold_ended(guest, answer); }));
  };
  guest.hold = Guest::Hold{.claim = claim, .is_resumed = goes_first};
  ++waiting_holds_;
  guest.hold->write_id = proposer_.acquire(command_for(guest.sql), std::move(claim),
                                           life_.guard(std::move(ended)), goes_first);
}

void StepServer::on_granted(Guest& guest) {
  const Checked checked(*this);
  CHECK(guest.running && guest.transaction && !guest.hold->is_given_up);
  --waiting_holds_;
  guest.hold->phase = Guest::Hold::Phase::holding;
  guest.hold->since = env_.clock.now();
  if (!guest.transaction->since) guest.transaction->since = guest.hold->since;
  const Step& step = guest.running->step;
  const bool has_unchecked_reads = step.continues == 0 && !step.is_recorded &&
                                   step.seen != LogIndex{} &&
                                   step.seen != consensus_.core().last_index();
  if (has_unchecked_reads) {
    LOCKSTEP_DEFENCE(unchecked_reads_conflict);
    return abort(guest, first_write_conflict(false, is_concurrent()));
  }
  // It would be told the rowids of the refused commit. A new locking transaction would then fail
  // once that commit is redone. A concurrent one would reserve them, so that the commit would fail.
  const bool may_be_refused_one = step.continues != 0 && guest.transaction->is_locking;
  if (!may_be_refused_one && !guest.has_connection && env_.clock.now() < awaits_commit_until_) {
    proposer_.stop(guest.hold->write_id, refusal_error(raft::Refusal::transferring));
    return;
  }
  if (!guest.has_undecided_claim() || accept_claim(guest)) run_step(guest);
}

void StepServer::run_step(Guest& guest) {
  const Execution& execution = proposer_.execution();
  // The hold may have been lost a moment ago. The step then shares its error.
  if (!execution.is_held() || execution.holder().id != guest.hold->write_id) return;
  CHECK(execution.holder().hold == guest.hold->claim);
  guest.running->has_started = true;
  proposer_.execution().run_held(guest.hold->write_id, work_for(guest),
                                 life_.guard([this, &guest](sql::StreamProgress progress) {
                                   on_progress(guest, std::move(progress));
                                 }));
}

std::shared_ptr<sql::StreamWork> StepServer::work_for(Guest& guest) {
  Guest::Running& running = *guest.running;
  Step& step = running.step;
  Transaction& transaction = *guest.transaction;
  auto work = std::make_shared<sql::StreamWork>(guest.id, step.state);
  for (const Blob& command : step.commands)
    work->statements.push_back({command, running.stamps.emplace_back(proposer_.next_stamp())});
  work->stamp = running.stamps.empty() ? proposer_.next_stamp() : running.stamps.front();
  if (!std::exchange(guest.hold->has_entered, true)) prepare_repeat(guest, *work);
  use_claimed_stamps(guest, *work);
  if (step.wants_fixed_time) use_fixed_time(guest, *work);
  // If it uses this leader's clock, its commit is more than a redone one.
  if (guest.hold->is_resumed &&
      (!transaction.times_valid_at || !std::ranges::all_of(step.commands, is_commit_command)))
    for (const auto& [id, each] : guests_)
      if (each->hold) each->hold->is_resumed = false;
  work->reserved = reserved_keys(&guest);
  work->only_describes = step.kind == Step::Kind::describe;
  work->is_read_only = step.is_read_only;
  work->has_quoting_pragmas = consensus_.cluster_version() >= wire::kQuotingVersion;
  work->has_failure_digests = consensus_.cluster_version() >= wire::kFailureDigestVersion;
  work->expects_transaction = step.expects_transaction;
  work->keeps_writer = step.is_handover() || (step.key && !step.commands.empty());
  work->is_observed = options_.observer != nullptr;
  work->wants_schema_version = running.terms.options.schema_version && !step.commands.empty();
  if (!step.is_recorded || !step.may_record || step.state.has_connection)
    transaction.repeatable = sql::Repeatable::never;
  if (proposer_.has_waiting()) work->suspension = suspension_for(guest);
  work->locked.cost_max = can_suspend(guest) ? concurrent_cost_left(transaction) : 0;
  if (work->locked.cost_max > 0) work->locked.rows = rows_to_wait_for(guest);
  if (!step.key) return work;
  work->key_command = key_command(step.key->key, work->stamp);
  work->key_digest = step.key->digest;
  const StreamId fenced = step.is_lookup() ? step.fenced : guest.id;
  if (fenced != 0) work->fence_command = key_command(fence_key(fenced), work->stamp);
  work->stores_fence = step.is_lookup() && fenced != 0;
  if (step.response) work->remember = sql::response_to_store(std::move(*step.response));
  work->ends_request = step.ends_request;
  work->may_commit_empty = may_commit_empty(guest);
  return work;
}

void StepServer::prepare_repeat(Guest& guest, sql::StreamWork& work) {
  const Step& step = guest.running->step;
  Transaction& transaction = *guest.transaction;
  sql::TransactionRecord& record = work.repeat.emplace(transaction.record);
  transaction.cost = 0;
  work.reads_valid_at = transaction.reads_valid_at;
  work.is_concurrent = !transaction.is_locking;
  if (step.continues == 0) {
    // The record has only reads from a snapshot.
    if (step.seen == consensus_.core().last_index()) record.statements.clear();
    return;
  }
  ++repeats_;
  if (!transaction.keys_were_reserved)
    for (sql::RecordedStatement& statement : record.statements) statement.keys.clear();
  if (!transaction.is_locking || LOCKSTEP_BUG(locking_repeat_keeps_clock)) return;
  // The record keeps its old times, so every later repeat needs the current clock too.
  if (transaction.times_valid_at && !guest.hold->is_resumed &&
      changes_.has_any_after(*transaction.times_valid_at))
    transaction.times_valid_at.reset();
  if (transaction.times_valid_at) return;
  for (sql::RecordedStatement& statement : record.statements)
    if (!statement.is_read) statement.stamp.now = work.stamp.now;
}

void StepServer::on_hold_ended(Guest& guest, const Result<Answer>& answer) {
  const Checked checked(*this);
  const Guest::Hold hold = *std::exchange(guest.hold, std::nullopt);
  const bool was_granted = hold.phase != Guest::Hold::Phase::waiting;
  if (!was_granted) --waiting_holds_;
  const bool has_step = guest.running && !guest.running->is_confirming;
  const bool is_confirmed = answer || (LOCKSTEP_BUG(commit_after_step_down) && hold.commits);
  if (is_confirmed && has_step && guest.running->reply) {
    if (hold.commits && guest.transaction)
      conflicts_.committed(guest.transaction->record.statements, guest.transaction->rows);
    if (hold.commits) drop_transaction(guest);
    guest.running->reply->is_confirmed = hold.commits;
    return finish(guest);
  }
  // The executor has dropped the stream's connection, or holds one that may be ahead of the log.
  if (!answer && was_granted && std::exchange(guest.has_connection, false)) {
    guest.has_lost_connection = true;
    proposer_.execution().close_stream(guest.id);
  }
  // The executor has undone the transaction, and a repeat would continue without its statements.
  if (guest.transaction && !guest.transaction->can_repeat() &&
      !(hold.is_given_up && LOCKSTEP_BUG(unrecorded_transaction_continues)))
    drop_transaction(guest);
  if (!answer && !hold.is_given_up) on_hold_lost(guest, answer.error(), was_granted);
  if (!guest.running || guest.running->is_confirming) return erase_if_done(guest);
  if (guest.failure) return reply(guest, failed_step(*guest.failure));
  if (answer && guest.running->wait && !guest.running->has_started && guest.transaction)
    return add_row_waiter(guest);
  // If the owner has sent the step again, running this one would only make the next retry stop it.
  const bool is_awaited = guest.running->step.number == guest.last_step;
  if (hold.is_given_up && is_awaited && !guest.running->has_started && guest.transaction && term_)
    return queue(guest, false);
  reply(guest, step_to_retry(answer ? "the leader has changed" : answer.error().text));
}

// The hold has ended against the server's will. It stays possible to repeat the transaction only if
// the cause is a change of leader.
void StepServer::on_hold_lost(Guest& guest, const Error& error, bool was_granted) {
  if (error.code == Errc::unknown || error.code == Errc::timeout) {
    CHECK(guest.running);
    drop_transaction(guest);
    guest.running->reply = {.status = StepReply::Status::undecided,
                            .error = {StreamError::Kind::unknown, error.text}};
    guest.running->is_confirming = true;
    return env_.turns.post(life_.guard([this, &guest] { finish(guest); }));
  }
  const bool is_passing = error.code == Errc::refused || error.code == Errc::not_leader;
  if (!is_passing || proposer_.awaits_restore())
    return abort(guest, {.kind = StreamError::Kind::aborted,
                         .text = "the transaction had no effect: " + error.text,
                         .is_transient = is_passing,
                         .reason = outcome_of_write(error).reason});
  if (!guest.transaction) return;
  if (was_granted) guest.transaction->cause = Cause::fault;
  if (was_granted && error.code == Errc::refused && guest.recorded_step != 0 &&
      guest.transaction->is_locking)
    awaits_commit_until_ = env_.clock.now() + kRefusedCommitWait();
}

// Sends the step's prepared reply. A constraint error waits for an empty entry, which confirms both
// the rows that caused it and this leadership.
void StepServer::finish(Guest& guest) {
  Guest::Running& running = *guest.running;
  if (const auto end = std::exchange(running.empty_commit_after, std::nullopt))
    return confirm_empty_commit(guest, *end);
  if (!std::exchange(running.needs_confirmation, false))
    return reply(guest, std::move(*running.reply));
  if (!term_) return reply(guest, step_to_retry("the leader has changed"));
  running.is_confirming = true;
  proposer_.append_empty(life_.guard([this, &guest](const Result<Answer>& answer) {
    env_.turns.post(life_.guard([this, &guest, answer] {
      if (!answer) {
        LOCKSTEP_DEFENCE(constraint_error_withheld);
        return reply(guest, step_to_retry(answer.error().text));
      }
      if (guest.hold) guest.hold->is_confirmed = true;
      guest.running->reply->is_confirmed = true;
      finish(guest);
    }));
  }));
}

void StepServer::reply(Guest& guest, StepReply reply) {
  reply.has_lost_connection = guest.has_lost_connection;
  reply.has_fixed_time = guest.running->step.wants_fixed_time;
  env_.turns.post(life_.guard([done = std::move(guest.running->done),
                               reply = std::move(reply)]() mutable { done(std::move(reply)); }));
  guest.running.reset();
  guest.idle_since = env_.clock.now();
  // The owner sends the first step of a transaction again as a whole.
  if (guest.recorded_step == 0) {
    drop_transaction(guest);
    guest.failure.reset();
  }
  yield_if_wanted(guest);
  erase_if_done(guest);
}

void StepServer::erase_if_done(Guest& guest) {
  const bool is_needed = term_ && (guest.transaction || guest.failure || guest.has_connection);
  if (is_needed || guest.running || guest.hold) return;
  drop_transaction(guest);
  guests_.erase(guest.id);
}

}  // namespace lockstep::node
