// Autocommit statements that join a batch of writes. The StepServer keeps no guest for such a step:
// it has no transaction to suspend or repeat, and the Proposer has it until its reply.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/stream/step_server_guest.h"
#include "sql/stream/batched_statement.h"

namespace lockstep::node {
namespace {

// A longer statement gains little from sharing an entry, and would cost more to run again.
constexpr Tunable<std::size_t> kBatchedCommandBytesMax{"batched_statement_bytes_max",
                                                       std::size_t{16} << 10U};

bool is_lone_autocommit(const Step& step) {
  return step.kind == Step::Kind::statements && step.commands.size() == 1 && step.continues == 0 &&
         !step.expects_transaction && !step.is_read_only && (!step.key || step.ends_request) &&
         step.record && !step.record->begins && step.record->statements.empty();
}

}  // namespace

struct StepServer::Batched final : StreamWrite {
  Batched(StepServer& by, Step&& given, Terms&& its_terms, StepFn&& then)
      : server(by), step(std::move(given)), terms(std::move(its_terms)), done(std::move(then)) {}

  std::optional<wire::Receipt> receipt() override {
    if (!terms.attempt || LOCKSTEP_BUG(batched_receipt_omitted)) return std::nullopt;
    // Such a step has changed nothing, and gets the same reply when it is sent again.
    if (statement.progress.known || statement.progress.is_fenced) return std::nullopt;
    return receipt_for(*terms.attempt, reply());
  }

  void proposed(raft::Position at) override {
    if (statement.is_observed) server.options_.observer(at, statement.progress.observed);
  }

  // Precondition: the statement's batch has been executed.
  StepReply& reply() {
    if (prepared) return *prepared;
    sql::StreamProgress& progress = statement.progress;
    if (progress.known) LOCKSTEP_DEFENCE(stream_key_repeated);
    const bool has_run = !progress.known && !progress.is_fenced;
    return prepared.emplace(has_run ? done_reply(progress, {}) : server.key_reply(progress));
  }

  StepServer& server;
  Step step;
  Terms terms;
  StepFn done;
  std::optional<StepReply> prepared;
};

bool StepServer::can_batch(const Step& step, const Terms& terms) const {
  if (terms.needs_hold || !terms.may_write || !is_lone_autocommit(step) ||
      step.commands.front().size() > kBatchedCommandBytesMax() ||
      consensus_.cluster_version() < wire::kLatencyVersion ||
      !sql::can_be_batched(sql_of(step.commands.front()), step.state))
    return false;
  // A takeover waits for the guest of every listed stream. For the second, see on_granted().
  if (takeover_.is_active() || env_.clock.now() < awaits_commit_until_) return false;
  if (guests_.empty()) return true;
  // The guest may still hold the writer for a transaction that its owner has rolled back.
  if (guests_.contains(step.stream)) return false;
  // Only a guest can wait for the rows of a concurrent transaction.
  const auto may_lock_rows = [](const auto& entry) {
    const Guest& guest = *entry.second;
    return guest.transaction && !guest.transaction->is_locking &&
           (guest.recorded_step != 0 || (guest.running && guest.running->step.expects_transaction));
  };
  return std::ranges::none_of(guests_, may_lock_rows);
}

void StepServer::join_batch(Step&& step, Terms&& terms, StepFn&& done) {
  // Any step that does not join a batch has an entry of its own anyway.
  if (terms.options.own_commit && !(terms.attempt && LOCKSTEP_BUG(forwarded_step_shares_commit))) {
    std::string command(step.commands.front().view());
    wire::request_own_commit(command);
    step.commands.front() = Blob(std::move(command));
  }
  const auto batched =
      std::make_shared<Batched>(*this, std::move(step), std::move(terms), std::move(done));
  const Step& own = batched->step;
  sql::BatchedStatement& statement = batched->statement;
  statement.state = &own.state;
  statement.is_observed = options_.observer != nullptr;
  statement.wants_schema_version = batched->terms.options.schema_version;
  if (own.key) {
    statement.key = own.key->key;
    statement.key_digest = own.key->digest;
    statement.earlier_statements = own.ends_request.value_or(0);
    statement.fence = fence_key(own.stream);
  }
  auto ended = [this, batched](Result<Answer> answer) {
    // Success comes when the entry is applied, which is a later task. An error may come at once.
    if (answer) {
      batched->reply().is_confirmed = true;
      return batched->done(std::move(batched->reply()));
    }
    env_.turns.post(life_.guard(
        [this, batched, error = std::move(answer).error()] { on_batch_failed(*batched, error); }));
  };
  proposer_.write_statement(own.commands.front().view(), batched, life_.guard(std::move(ended)),
                            batched->terms.demand);
}

// After a change of leader a worker may still be reading the step.
void StepServer::on_batch_failed(Batched& batched, const Error& error) {
  if (error.code == sql::kNeedsHold) {
    LOCKSTEP_DEFENCE(batched_statement_needs_hold);
    batched.terms.needs_hold = true;
    return serve(std::move(batched.step), std::move(batched.terms), std::move(batched.done));
  }
  LOCKSTEP_DEFENCE(batched_statement_interrupted);
  const bool is_undecided = error.code == Errc::unknown || error.code == Errc::timeout;
  if (is_undecided && !LOCKSTEP_BUG(undecided_batch_sent_again))
    return batched.done({.status = StepReply::Status::undecided,
                         .error = {StreamError::Kind::unknown, error.text}});
  const bool is_passing =
      is_undecided || error.code == Errc::refused || error.code == Errc::not_leader;
  if (is_passing && !proposer_.awaits_restore()) return batched.done(step_to_retry(error.text));
  batched.done(failed_step({.kind = StreamError::Kind::aborted,
                            .text = "the transaction had no effect: " + error.text,
                            .is_transient = is_passing,
                            .reason = outcome_of_write(error).reason}));
}

}  // namespace lockstep::node
