// The statements of a stream that need the writer: how they become steps, and how a step is sent
// until its outcome is known.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "node/stream/step_link.h"
#include "node/stream/stream_state.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

constexpr std::size_t kAheadBytesMax = std::size_t{256} << 10U;
// A step that has run for long is not given up at its first failures.
constexpr unsigned kStepFailuresMin = 3;
constexpr Duration kListInterval = milliseconds(150);
// A list may be lost, so one that frees something is sent this many times.
constexpr unsigned kListCopies = 3;

bool may_end_transaction(const Blob& command) {
  const std::string word = sql::first_word(sql_of(command));
  return word == "commit" || word == "end" || word == "release";
}

StreamError unrepeatable_error(const std::string& cause) {
  return {StreamError::Kind::aborted,
          "the transaction was rolled back because " + cause +
              ", and it is too large or cannot be repeated; run it again"};
}

}  // namespace

Step Streams::step_for(const Stream& s) const {
  Step step{.owner = parts_.run,
            .stream = s.id,
            .may_record = recorded_bytes_ < kAllRecordsBytesMax,
            .is_relayed = s.is_relayed,
            .user = s.owner.user,
            .client = s.owner.client,
            .state = s.state,
            .is_read_only = s.is_read_only};
  if (!s.record) return step;
  const TimePoint now = env_.clock.now();
  step.continues = s.record->last_step;
  step.seen = s.record->seen;
  step.is_recorded = s.record->is_complete;
  if (step.continues == 0) return step;
  step.age_ms = static_cast<std::uint64_t>((now - s.record->first_write) / milliseconds(1));
  step.reserved_in = s.record->reserved_in.value;
  step.holds_writer =
      s.record->holds_writer && (s.request || options_.idle_timeout == Duration::zero() ||
                                 now - s.idle_since < options_.idle_timeout);
  return step;
}

// Without a statement, the step ends a request with a key.
void Streams::write(Stream& s) {
  if (s.request->given.may_write) release_snapshot(s);
  Step step = step_for(s);
  step.key = s.request->given.key;
  if (!s.statement) {
    step.response = std::move(s.request->response);
    return begin_step(s, std::move(step), true);
  }
  if (s.statement->control == sql::TransactionControl::begin_read_only) {
    s.statement->command = command_for("BEGIN");
    s.is_read_only = s.is_read_only || s.mode == Stream::Mode::autocommit;
  }
  step.commands.emplace_back(std::move(s.statement->command));
  step.only_describes = s.statement->only_describes;
  step.is_read_only = s.is_read_only;
  step.expects_transaction =
      s.in_live_transaction() ||
      (!step.only_describes &&
       sql::write_lock_of(sql_of(step.commands.front())) != sql::WriteLock::none);
  look_ahead(s, step);
  const bool may_commit = !step.key && (!step.expects_transaction ||
                                        std::ranges::any_of(step.commands, may_end_transaction));
  begin_step(s, std::move(step), may_commit);
}

// A step has at most one entry, so it ends with the statement that commits.
void Streams::look_ahead(Stream& s, Step& step) {
  const std::string word = sql::first_word(sql_of(step.commands.front()));
  const bool goes_on = step.expects_transaction
                           ? s.statement->control == sql::TransactionControl::none
                           : step.key && !sql::is_transaction_word(word);
  if (!s.statement->look_ahead || !goes_on || step.is_read_only) return;
  for (std::string& command : s.statement->look_ahead({.is_autocommit = !step.expects_transaction,
                                                       .statements_max = s.request->ahead_max,
                                                       .bytes_max = kAheadBytesMax})) {
    const auto control = sql::transaction_control_of(wire::first_sql_of(command));
    const bool commits = control == sql::TransactionControl::commit && step.expects_transaction;
    if (control != sql::TransactionControl::none && !commits) break;
    step.commands.emplace_back(std::move(command));
    if (commits) break;
  }
}

// A stream is not destroyed while it sends a step, so the callbacks may refer to it.
void Streams::begin_step(Stream& s, Step step, bool may_commit) {
  CHECK(!s.sending);
  s.sending = std::make_unique<Stream::Sending>(std::move(step), may_commit);
  update_listing(s);
  send_step(s);
}

void Streams::send_step(Stream& s) {
  Stream::Sending& sending = *s.sending;
  if (sending.stop) return end_step(s, {.status = StepReply::Status::failed});
  sending.step.number = ++last_step_;
  sending.term = parts_.consensus.core().term();
  Step step = sending.step;
  if (step.continues == 0) {
    step.record = s.record ? s.record->transaction : sql::TransactionRecord{};
    step.record->start = step.state;
    step.record->begins = s.mode == Stream::Mode::reading;
  } else if (s.record->is_complete && (sending.needs_record || s.record->term != sending.term)) {
    step.record = s.record->transaction;
  }
  StepLink::Terms terms{.may_commit = sending.may_commit, .demand = sending.demand};
  if (s.request) {
    terms.may_write = s.request->given.may_write;
    terms.credentials = s.request->given.credentials;
  }
  parts_.link.send(std::move(step), std::move(terms), life_.guard([this, &s](StepReply reply) {
    on_step_reply(s, std::move(reply));
  }));
}

void Streams::on_step_reply(Stream& s, StepReply reply) {
  using enum StepReply::Status;
  const Stream::Sending& sending = *s.sending;
  if (reply.status == retry || reply.status == needs_record) return retry_step(s, reply);
  const bool is_well_formed = reply.details.size() <= sending.step.commands.size() &&
                              reply.details.empty() == sending.step.commands.empty();
  if (reply.status == done && !is_well_formed)
    reply = {.status = undecided, .error = {.text = "the leader's response was malformed"}};
  if (reply.status == undecided)
    reply.error = {StreamError::Kind::unknown,
                   reply.error.text + "; the commit may or may not take effect"};
  end_step(s, std::move(reply));
}

// The step has had no effect. It ends in a later task, because the link may have replied at once.
void Streams::retry_step(Stream& s, const StepReply& reply) {
  Stream::Sending& sending = *s.sending;
  const TimePoint now = env_.clock.now();
  const bool needs_record = reply.status == StepReply::Status::needs_record;
  if (sending.failures++ == 0) sending.first_failure = now;
  sending.needs_record = true;
  const bool is_overdue =
      sending.failures > kStepFailuresMin && now - sending.first_failure >= kStreamRetryTime;
  if (sending.stop) {
    // It keeps its own reason.
  } else if ((reply.has_lost_connection && s.state.has_connection) ||
             (needs_record && !(s.record && s.record->is_complete))) {
    sending.stop = unrepeatable_error("it lost contact with the leader");
  } else if (is_overdue || !may_wait_for_leader()) {
    sending.stop = {.kind = StreamError::Kind::aborted,
                    .text = "the transaction had no effect: " + reply.error.text,
                    .is_transient = true};
  }
  const Duration pause = sending.stop || needs_record ? Duration::zero() : kStreamRetryPause;
  env_.turns.at(now + pause, life_.guard([this, &s] { send_step(s); }));
}

void Streams::end_step(Stream& s, StepReply reply) {
  using enum StepReply::Status;
  const std::unique_ptr<Stream::Sending> sent = std::move(s.sending);
  const Stream::Sending& sending = *sent;
  const Step& step = sending.step;
  // A commit stands even if the stream no longer wanted it.
  const bool is_stopped = sending.stop && reply.status != undecided && reply.status != known &&
                          (reply.status != done || reply.is_open);
  const bool is_rolled_back_by_error =
      step.continues != 0 && reply.status == done && !reply.is_open && reply.ends_with_error();
  const bool is_left_open =
      is_stopped || reply.status == undecided || reply.status == failed || is_rolled_back_by_error;
  if (is_stopped) {
    apply_failure(s, step, *sending.stop, true);
  } else if (reply.status == done) {
    const Term reserved_in = reply.keys_are_reserved ? sending.term : Term{};
    apply_done(s, step, std::move(reply));
    if (s.record) {
      s.record->term = sending.term;
      s.record->reserved_in = reserved_in;
    }
  } else if (reply.status == known) {
    apply_known(s, std::move(reply));
  } else if (reply.status == refused && s.statement && !step.commands.empty()) {
    apply_refusal(s, std::move(reply.error));
  } else {
    apply_failure(s, step, std::move(reply.error), reply.has_lost_connection);
  }
  if (is_left_open || sending.failures > 0) reports_due_ = kListCopies;
  update_listing(s);
  if (is_left_open || sending.term != leader_term_) report();
  if (step.is_handover() && s.statement) return dispatch(s);
  if (step.is_handover() && s.request && s.request->done) return continue_ending(s);
  if (s.request && s.request->done) return finish_request(s);
  // The reply of an earlier leader has come late.
  if (!s.request && s.has_written() && sending.term != leader_term_) return hand_over();
  erase_if_done(s);
}

void Streams::status_changed() {
  const raft::Core& core = parts_.consensus.core();
  if (!can_reach_writer()) {
    for (auto next = streams_.begin(); next != streams_.end();)
      close(*(next++)->second, {StreamError::Kind::closed, "the leader has changed"});
  }
  if (!core.leader() || std::exchange(leader_term_, core.term()) == core.term()) return;
  for (const StreamId id : std::set(listed_)) {
    Stream& s = stream(id);
    if (s.sending) continue;
    if (s.state.has_connection) {
      close(s, {StreamError::Kind::closed,
                "the leader has changed, and the stream's TEMP objects were lost"});
    } else if (s.has_written() && !s.record->is_complete) {
      abort(s, unrepeatable_error("the leader has changed"));
    }
  }
  hand_over();
  if (version_of(core.membership()) < wire::kAttemptsVersion) return;
  reports_due_ = kListCopies;
  report();
}

// Gives a new leader the transactions whose clients are thinking. The others send steps anyway.
void Streams::hand_over() {
  for (const StreamId id : std::set(listed_)) {
    Stream& s = stream(id);
    if (!s.sending && !s.statement && s.has_written() && s.record->is_complete &&
        s.record->term < leader_term_)
      begin_step(s, step_for(s), false);
  }
}

// An empty step fetches the reason.
bool Streams::on_aborted_list(const wire::OpenStreams& list) {
  if (list.owner != parts_.run) return false;
  for (const StreamId id : list.streams) {
    if (!listed_.contains(id)) continue;
    Stream& s = stream(id);
    if (!s.sending && !s.statement && s.has_written() && s.record->last_step <= list.last_step)
      begin_step(s, step_for(s), false);
  }
  return true;
}

void Streams::update_listing(const Stream& s) {
  if (s.sending || s.has_written() || (s.state.has_connection && !s.closed)) {
    listed_.insert(s.id);
  } else {
    listed_.erase(s.id);
  }
}

void Streams::report() {
  sweeper_.start();
  if (!parts_.link.report(parts_.self, {.term = parts_.consensus.core().term(),
                                        .owner = parts_.run,
                                        .last_step = last_step_,
                                        .streams = {listed_.begin(), listed_.end()}}))
    return;
  next_report_ = env_.clock.now() + kListInterval;
  if (reports_due_ > 0) --reports_due_;
}

void Streams::release_leader(const Stream& s) {
  const bool was_listed = listed_.contains(s.id);
  update_listing(s);
  if (!was_listed || listed_.contains(s.id)) return;
  reports_due_ = kListCopies;
  report();
}

void Streams::serve_step(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
                         std::move_only_function<void(wire::ForwardReply)> done) {
  parts_.link.serve(std::move(request), may_write, std::move(demand), std::move(done));
}

}  // namespace lockstep::node
