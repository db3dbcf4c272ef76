// What the outcome of a step means for its stream: its record, its transaction, and the replies to
// its statements.
#include <algorithm>
#include <utility>

#include "node/stream/stream_state.h"

namespace lockstep::node {
namespace {

constexpr std::size_t kAheadStatementsMax = 1024;

StatementReply take_reply(StepReply& reply, std::size_t statement) {
  StepReply::Details& details = reply.details[statement];
  return reply_of({.result = std::move(reply.results.statements[statement]),
                   .counters = details.counters,
                   .description = std::move(details.description)});
}

}  // namespace

void Streams::update_record(Stream& s, const Step& step, const StepReply& reply) {
  if (!reply.is_open) return drop_record(s);
  Stream::Record& record = s.record ? *s.record : s.record.emplace(Stream::Record{});
  if (record.last_step == 0) {
    record.first_write = env_.clock.now();
    record.transaction.start = step.state;
    record.transaction.begins = s.mode == Stream::Mode::reading;
  }
  record.last_step = step.number;
  record.seen = reply.seen;
  record.holds_writer = reply.holds_writer;
  record.is_complete = record.is_complete && reply.is_recorded;
  recorded_bytes_ -= record.bytes;
  if (record.is_complete) {
    record.bytes += add_to_record(record.transaction, step, reply);
  } else {
    record.bytes = 0;
    record.transaction.statements = {};
  }
  recorded_bytes_ += record.bytes;
}

void Streams::drop_record(Stream& s) {
  if (s.record) recorded_bytes_ -= s.record->bytes;
  s.record.reset();
}

void Streams::apply_done(Stream& s, const Step& step, StepReply reply) {
  update_record(s, step, reply);
  if (step.is_handover()) return;
  release_snapshot(s);
  s.state = std::move(reply.state);
  if (step.commands.empty()) return;
  const std::size_t count = reply.details.size();
  Stream::Request& request = *s.request;
  if (step.commands.size() > 1) request.ahead_max = std::min(2 * count, kAheadStatementsMax);
  if (reply.is_open && (!reply.in_transaction || (count > 1 && !step.expects_transaction)))
    request.has_unsealed_commit = true;
  if (!s.in_live_transaction()) s.began = s.statement->started;
  if (count > 1 && step.expects_transaction) s.mode = Stream::Mode::writing;
  StatementReply last = take_reply(reply, count - 1);
  apply_last(s,
             count == 1 ? s.statement->control
                        : sql::transaction_control_of(sql_of(step.commands[count - 1])),
             reply.in_transaction, last);
  for (std::size_t i = count - 1; i > 0; --i)
    s.ahead.push_back({.command = step.commands[i],
                       .reply = std::exchange(last, take_reply(reply, i - 1)),
                       .follows_autocommit = !step.expects_transaction});
  this->reply(s, std::move(last));
}

void Streams::apply_last(Stream& s, sql::TransactionControl control, bool in_transaction,
                         const StatementReply& last) {
  if (in_transaction) {
    s.mode = Stream::Mode::writing;
    return;
  }
  if (!s.in_live_transaction()) return;
  // ON CONFLICT ROLLBACK is the client's own doing. It cannot foresee a rollback for a full disk.
  if (!last && !sql::is_constraint_error({.text = {}, .code = last.error().sqlite_code}) &&
      control != sql::TransactionControl::commit)
    return fail_transaction(
        s, {StreamError::Kind::aborted, "the transaction was rolled back: " + last.error().text});
  const bool is_undone = !last || control == sql::TransactionControl::rollback;
  ++(is_undone ? ended_.rolled_back : ended_.committed);
  s.end_transaction();
}

// The leader does not let the user write.
void Streams::apply_refusal(Stream& s, StreamError why) {
  // This node would have let it, and has released the snapshot that later reads would need.
  if (s.mode == Stream::Mode::reading && s.record && !s.snapshot) {
    fail_transaction(s,
                     {StreamError::Kind::aborted, "the transaction was rolled back: " + why.text});
    drop_record(s);
  }
  reply(s, std::unexpected(std::move(why)));
}

void Streams::apply_known(Stream& s, StepReply reply) {
  StreamError why = std::move(reply.error);
  drop_record(s);
  s.request->end = std::unexpected(why);
  if (reply.response) {
    s.request->end = std::move(reply.response);
    why = {StreamError::Kind::repeated, "the request was carried out before"};
  }
  close(s, why);
  if (s.statement) this->reply(s, std::unexpected(std::move(why)));
}

void Streams::apply_failure(Stream& s, const Step& step, StreamError why,
                            bool has_lost_connection) {
  using enum sql::TransactionControl;
  const bool is_unknown = why.kind == StreamError::Kind::unknown;
  const bool has_statement = !step.commands.empty();
  const auto control = has_statement ? s.statement->control : none;
  // Any of the statements after a BEGIN may have failed. If the BEGIN got the error, the rest would
  // run outside a transaction.
  const bool has_begun = !is_unknown && step.commands.size() > 1 && step.expects_transaction &&
                         !s.in_live_transaction();
  if (s.in_live_transaction() || has_begun) fail_transaction(s, why);
  drop_record(s);
  if (control == commit || control == rollback) s.mode = Stream::Mode::autocommit;
  const bool ends_only_transaction = step.is_handover() ||
                                     why.kind == StreamError::Kind::conflict ||
                                     why.kind == StreamError::Kind::timed_out;
  const bool fails_key = s.has_key() && (!ends_only_transaction || s.request->has_unsealed_commit);
  // Otherwise the statements after the first would be reported as not having run.
  const bool fails_request = fails_key || (is_unknown && step.commands.size() > 1);
  if (fails_request && s.request->end) s.request->end = std::unexpected(why);
  if ((is_unknown || fails_key || (has_lost_connection && s.state.has_connection)) && !s.closed)
    s.closed = {StreamError::Kind::closed, why.text};
  if (!has_statement) return;
  reply(s, control == rollback || has_begun ? StatementReply() : std::unexpected(std::move(why)));
}

}  // namespace lockstep::node
