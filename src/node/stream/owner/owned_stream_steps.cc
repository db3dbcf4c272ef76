// The steps that an OwnedStream sends to the leader, and what their replies mean for it.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/consensus/consensus.h"
#include "node/stream/owner/owned_stream.h"
#include "node/stream/owner/statement_rules.h"
#include "node/stream/step_position.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

using ErrorKind = StreamError::Kind;
using Control = sql::TransactionControl;

constexpr Tunable<std::size_t> kAheadStatementsMax{"step_statements_max", 1024};

}  // namespace

Step OwnedStream::make_step(Step::Kind kind) const {
  Step step{.owner = services_.node.run,
            .stream = id_,
            .may_record = services_.record_memory.has_room(),
            .is_relayed = is_relayed_,
            .user = owner_.user,
            .client = owner_.client,
            .state = state_,
            .kind = kind,
            .is_read_only = transaction_.is_read_only()};
  if (kind != Step::Kind::handover) step.key = request_->given.key;
  step.wants_fixed_time = fixed_time_.has_value();
  if (record_) record_->describe_in(step, services_.now());
  // The leader has taken the writer from a transaction that was idle for this long.
  const Duration limit = services_.options.idle_timeout;
  if (!request_ && limit != Duration::zero() && services_.now() - idle_since_ >= limit)
    step.holds_writer = false;
  return step;
}

void OwnedStream::write() {
  if (request_->given.may_write) release_snapshot();
  request_->schema_version.reset();
  if (!statement_->only_describes() && !LOCKSTEP_BUG(writer_use_not_reported))
    request_->has_used_writer = true;
  if (statement_->control == Control::begin_read_only) {
    statement_->command = command_for("BEGIN");
    transaction_.expect_read_only();
  }
  Step step = make_step(statement_->kind);
  step.commands.emplace_back(std::move(statement_->command));
  step.expects_transaction =
      transaction_.is_live() ||
      (!statement_->only_describes() &&
       sql::write_lock_of(sql_of(step.commands.front())) != sql::WriteLock::none);
  if (step.continues == 0 && !sql::begins_with_word(sql_of(step.commands.front()), "pragma"))
    step.claim = std::exchange(request_->given.claim, std::nullopt);
  if (!has_unsent_claim())
    add_look_ahead(step, statement_->control, statement_->look_ahead,
                   std::min(request_->ahead_max, kAheadStatementsMax()));
  if (ends_chain(step)) step.ends_request = request_->blank_replies;
  if (step.ends_request > 0U && !step.expects_transaction &&
      LOCKSTEP_BUG(keyed_write_ignores_pragmas)) {
    step.state.foreign_keys.reset();
    step.state.pragmas.clear();
  }
  send(std::move(step));
}

// Whether the step's outcomes say all that is needed for the response to a request with a key.
bool OwnedStream::ends_chain(const Step& step) const {
  return step.key && step.kind == Step::Kind::statements && request_->blank_replies &&
         !request_->has_unsealed_commit &&
         *request_->blank_replies + step.commands.size() == request_->given.chain_length &&
         services_.node.consensus.cluster_version() >= wire::kLatencyVersion;
}

void OwnedStream::send(Step step) {
  CHECK(work_ == Work::none && !closed_);
  work_ = Work::step;
  services_.listing.set(id_, true);
  const bool commits = may_commit(step);
  auto done = [this](StepSender::Outcome outcome) {
    on_step(std::move(outcome));
    services_.table.end_event(*this);
  };
  services_.sender.send({.step = std::move(step),
                         .may_commit = commits,
                         .record = record_ ? &*record_ : nullptr,
                         .begins = transaction_.is_reading(),
                         .request = [this] { return request_ ? &request_->given : nullptr; },
                         .done = done});
}

void OwnedStream::on_new_leader() {
  if (work_ == Work::step) return;
  if (state_.has_connection) {
    close({ErrorKind::closed, "the leader has changed, and the stream's TEMP objects were lost"});
  } else if (has_written() && !record_->is_complete()) {
    abort(unrepeatable_error("the leader has changed"));
  }
}

void OwnedStream::hand_over() {
  if (work_ == Work::none && !statement_ && has_written() && record_->is_complete() &&
      record_->term() < services_.leader_term)
    send(make_step(Step::Kind::handover));
}

void OwnedStream::ask_why_aborted(std::uint64_t last_step) {
  if (work_ == Work::none && !statement_ && has_written() && record_->last_step() <= last_step)
    send(make_step(Step::Kind::handover));
}

void OwnedStream::on_step(StepSender::Outcome outcome) {
  using Status = StepReply::Status;
  CHECK(work_ == Work::step);
  work_ = Work::none;
  const Step& step = outcome.step;
  StepReply& reply = outcome.reply;
  if (request_ && request_->given.read_session && !step.is_handover())
    observe_step(*request_->given.read_session, reply);
  const bool is_left_open = outcome.is_left_open();
  if (outcome.is_stopped()) {
    apply_failure(step, *outcome.stop, true);
  } else if (reply.status == Status::done) {
    apply_done(step, std::move(reply), outcome.term);
  } else if (reply.status == Status::known) {
    apply_known(std::move(reply));
  } else if (step.claim && reply.error.kind == ErrorKind::claim_refused) {
    close(reply.error);
    this->reply(std::unexpected(std::move(reply.error)));
  } else if (reply.status == Status::refused && !step.commands.empty()) {
    apply_refusal(std::move(reply.error));
  } else {
    apply_failure(step, std::move(reply.error), reply.has_lost_connection);
  }
  const bool has_other_leader = outcome.term != services_.leader_term;
  if (is_left_open || outcome.was_retried) services_.listing.repeat_reports();
  services_.listing.set(id_, needs_leader());
  if (is_left_open || has_other_leader) services_.listing.report();
  if (step.is_handover() && statement_) return dispatch();
  if (request_ && request_->done) return step.is_handover() ? continue_ending() : finish_request();
  // The reply of an earlier leader has come late.
  if (!request_ && has_written() && has_other_leader) services_.table.hand_over();
}

void OwnedStream::apply_done(const Step& step, StepReply reply, Term term) {
  // The results that the client has from a snapshot are those of an earlier time than the writer's.
  const bool follows_reads =
      step.continues == 0 && record_ && !LOCKSTEP_BUG(fixed_time_confirmed_after_reads);
  if (fixed_time_ && (!reply.has_fixed_time || follows_reads)) fixed_time_->is_kept = false;
  if (reply.is_open) {
    if (!record_) record_.emplace(services_.record_memory, LogIndex{});
    record_->add_step(step, reply, term, transaction_.is_reading(), services_.now());
  } else {
    record_.reset();
  }
  if (step.is_handover()) return;
  release_snapshot();
  state_ = std::move(reply.state);
  if (step.commands.empty()) return;
  const std::size_t count = reply.details.size();
  request_->ticket = reply.ticket;
  request_->schema_version = reply.schema_version;
  request_->last_stamp = shown_stamp(reply, 0);
  request_->has_stored_outcomes = step.ends_request && !reply.is_open;
  if (step.commands.size() > 1) request_->ahead_max = 2 * count;
  if (reply.is_open && (!reply.in_transaction || (count > 1 && !step.expects_transaction)))
    request_->has_unsealed_commit = true;
  if (reply.in_transaction || (count > 1 && step.expects_transaction))
    transaction_.continue_writing(statement_->started);
  StatementReply last = take_reply(reply, count - 1);
  if (!reply.in_transaction && transaction_.is_live()) {
    const Control control = count == 1
                                ? statement_->control
                                : sql::transaction_control_of(sql_of(step.commands[count - 1]));
    if (is_unforeseen_rollback(control, last))
      fail_transaction({.kind = ErrorKind::aborted,
                        .text = "the transaction was rolled back: " + last.error().text,
                        .reason = last.error().is_shortage() ? Reason::limit : Reason::none});
    else
      end_transaction(last && control != Control::rollback);
  }
  for (std::size_t i = count - 1; i > 0; --i)
    ahead_.push_back({.command = step.commands[i],
                      .reply = std::exchange(last, take_reply(reply, i - 1)),
                      .stamp = shown_stamp(reply, i),
                      .follows_autocommit = !step.expects_transaction});
  this->reply(std::move(last));
}

// The leader does not let the user write.
void OwnedStream::apply_refusal(StreamError why) {
  // This node would have let it, and has released the snapshot that later reads would need.
  if (transaction_.is_reading() && record_ && !snapshot_) {
    fail_transaction({ErrorKind::aborted, "the transaction was rolled back: " + why.text});
    record_.reset();
  }
  reply(std::unexpected(std::move(why)));
}

void OwnedStream::apply_known(StepReply reply) {
  StreamError why = std::move(reply.error);
  record_.reset();
  request_->end = std::unexpected(why);
  if (reply.response) {
    request_->end = StoredResponse{
        .bytes = std::move(*reply.response),
        .state = reply.is_recorded ? std::optional(std::move(reply.state)) : std::nullopt};
    why = {ErrorKind::repeated, "the request was carried out before"};
  }
  close(why);
  if (statement_) this->reply(std::unexpected(std::move(why)));
}

void OwnedStream::apply_failure(const Step& step, StreamError why, bool has_lost_connection) {
  const bool is_unknown = why.kind == ErrorKind::unknown;
  const bool has_statement = !step.commands.empty();
  const Control control = has_statement ? statement_->control : Control::none;
  // Any of the statements after a BEGIN may have failed. If the BEGIN got the error, the rest would
  // run outside a transaction.
  const bool has_begun = !is_unknown && step.commands.size() > 1 && step.expects_transaction &&
                         !transaction_.is_live();
  if (transaction_.is_live() || has_begun) fail_transaction(why);
  record_.reset();
  if (control == Control::commit || control == Control::rollback) transaction_.leave();
  const bool ends_only_transaction =
      step.is_handover() || why.kind == ErrorKind::conflict || why.kind == ErrorKind::timed_out;
  const bool fails_key = has_key() && (!ends_only_transaction || request_->has_unsealed_commit);
  // Otherwise the statements after the first would be reported as not having run.
  const bool fails_request = fails_key || (is_unknown && step.commands.size() > 1);
  if (fails_request && request_->end) request_->end = std::unexpected(why);
  if ((is_unknown || fails_key || (has_lost_connection && state_.has_connection)) && !closed_)
    closed_ = {.kind = ErrorKind::closed, .text = why.text, .reason = why.reason};
  if (!has_statement) return;
  reply(control == Control::rollback || has_begun ? StatementReply()
                                                  : std::unexpected(std::move(why)));
}

}  // namespace lockstep::node
