#include "node/stream/owner/step_sender.h"

#include <utility>

#include "base/check.h"
#include "base/instruments.h"
#include "node/stream/owner/leader_wait.h"
#include "node/stream/step_link.h"

namespace lockstep::node {
namespace {

// A step that has run for long is not given up at its first failures.
constexpr Tunable<unsigned> kStepFailuresMin{"step_attempts_min", 3};

}  // namespace

StreamError unrepeatable_error(const std::string& cause) {
  return {StreamError::Kind::aborted,
          "the transaction was rolled back because " + cause +
              ", and it is too large or cannot be repeated; run it again. The limit for a "
              "transaction that must survive a failover is 1 MiB of SQL and arguments"};
}

// A commit stands even if the stream no longer wanted it.
bool StepSender::Outcome::is_stopped() const {
  using Status = StepReply::Status;
  return stop && reply.status != Status::undecided && reply.status != Status::known &&
         (reply.status != Status::done || reply.is_open);
}

bool StepSender::Outcome::is_left_open() const {
  using Status = StepReply::Status;
  const bool is_rolled_back_by_error = step.continues != 0 && reply.status == Status::done &&
                                       !reply.is_open && reply.ends_with_error();
  return is_stopped() || reply.status == Status::undecided || reply.status == Status::failed ||
         is_rolled_back_by_error;
}

void StepSender::send(Job job) {
  const Step& step = job.step;
  CHECK(step.commands.empty() !=
        (step.kind == Step::Kind::statements || step.kind == Step::Kind::describe));
  CHECK(step.continues == (job.record != nullptr ? job.record->last_step() : 0));
  const StreamId stream = step.stream;
  const auto [sending, is_new] = sending_.try_emplace(stream, std::move(job));
  CHECK(is_new);
  attempt(sending->second);
}

void StepSender::stop(StreamId stream, StreamError why) {
  const auto found = sending_.find(stream);
  CHECK(found != sending_.end());
  if (!found->second.stop) found->second.stop = std::move(why);
  found->second.demand->end();
}

// Only finish() removes an entry of `sending_`, so the callbacks may refer to it.
void StepSender::attempt(Sending& sending) {
  if (sending.stop) return finish(sending, {.status = StepReply::Status::failed});
  Job& job = sending.job;
  job.step.number = ++last_number_;
  sending.term = node_.consensus.core().term();
  Step step = job.step;
  if (step.continues == 0) {
    step.record = job.record != nullptr ? job.record->transaction() : sql::TransactionRecord{};
    step.record->start = step.state;
    step.record->begins = job.begins;
  } else if (job.record->is_complete() &&
             (sending.failures > 0 || job.record->term() != sending.term)) {
    step.record = job.record->transaction();
  }
  StepLink::Terms terms{.may_commit = job.may_commit, .demand = sending.demand};
  if (const StreamRequest* const request = job.request()) {
    terms.may_write = request->may_write;
    terms.credentials = request->credentials;
    terms.options = request->step_options;
    terms.options.origins &= step.kind == Step::Kind::describe;
  }
  node_.link.send(std::move(step), std::move(terms), life_.guard([this, &sending](StepReply reply) {
    on_reply(sending, std::move(reply));
  }));
}

void StepSender::on_reply(Sending& sending, StepReply reply) {
  using Status = StepReply::Status;
  if (reply.status == Status::retry || reply.status == Status::needs_record)
    return retry(sending, reply);
  const Step& step = sending.job.step;
  const bool is_well_formed = reply.details.size() <= step.commands.size() &&
                              reply.details.empty() == step.commands.empty();
  if ((reply.status == Status::done && !is_well_formed) ||
      (reply.status == Status::known && !step.key))
    reply = {.status = Status::undecided, .error = {.text = "the leader's response was malformed"}};
  if (reply.status == Status::undecided)
    reply.error = {StreamError::Kind::unknown,
                   reply.error.text + "; the commit may or may not take effect"};
  finish(sending, std::move(reply));
}

// The step has had no effect. It ends in a later task, because the link may have replied at once.
void StepSender::retry(Sending& sending, const StepReply& reply) {
  const Job& job = sending.job;
  const TimePoint now = env_.clock.now();
  const bool needs_record = reply.status == StepReply::Status::needs_record;
  if (sending.failures++ == 0) sending.first_failure = now;
  const bool is_overdue =
      sending.failures > kStepFailuresMin() && now - sending.first_failure >= kStreamRetryTime();
  if (sending.stop) {
    // It keeps its own reason.
  } else if ((reply.has_lost_connection && job.step.state.has_connection) ||
             (needs_record && !(job.record != nullptr && job.record->is_complete()))) {
    sending.stop = unrepeatable_error("it lost contact with the leader");
  } else if (is_overdue || !may_wait_for_leader(node_)) {
    sending.stop = {.kind = StreamError::Kind::aborted,
                    .text = "the transaction had no effect: " + reply.error.text,
                    .is_transient = true};
  }
  const Duration pause = sending.stop || needs_record ? Duration::zero() : kStreamRetryPause();
  env_.turns.at(now + pause, life_.guard([this, &sending] { attempt(sending); }));
}

void StepSender::finish(Sending& sending, StepReply reply) {
  const auto entry = sending_.extract(sending.job.step.stream);
  Sending& sent = entry.mapped();
  sent.job.done({.step = std::move(sent.job.step),
                 .reply = std::move(reply),
                 .term = sent.term,
                 .was_retried = sent.failures > 0,
                 .stop = std::move(sent.stop)});
}

}  // namespace lockstep::node
