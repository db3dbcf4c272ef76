#include "api/hrana/lost_stream.h"

#include <utility>
#include <vector>

#include "api/hrana/commit_analysis.h"
#include "api/hrana/results.h"
#include "base/bugs.h"

namespace lockstep::api::hrana {
namespace {

Failure failure_of_loss(Loss loss, const Baton& baton, const std::string& cause) {
  const bool has_objects = baton.owner && baton.owner->has_objects;
  std::string text = has_objects ? "the stream was lost, with its TEMP objects and stored SQL,"
                                 : "the stream was lost";
  text += " because " + cause;
  if (loss == Loss::unknown)
    return failure(kOutcomeUnknown, text + "; the request may or may not take effect");
  return failure(
      kTransactionAborted,
      text + (baton.in_transaction ? "; the request has no effect, so run its transaction again"
                                   : "; the request has no effect"));
}

class PipelineRefusal {
 public:
  PipelineRefusal(Endpoint endpoint, Failure why, bool in_transaction, bool is_ended,
                  const sql::StreamState* reported_state)
      : endpoint_(endpoint),
        why_(std::move(why)),
        is_unknown_(why_.code.name == kOutcomeUnknown.name),
        is_open_(in_transaction),
        is_ended_(is_ended),
        reported_state_(reported_state),
        body_(endpoint) {}

  void add(const Operation& operation) {
    using enum Operation::Kind;
    switch (operation.kind) {
      case execute:
        return body_.add(execute, result_of(operation.steps.front(), 0));
      case batch:
        return add_batch(operation.steps);
      case sequence:
        if (operation.sql.text != nullptr &&
            succeeds(sql::transaction_control_of(*operation.sql.text)))
          return body_.add(sequence, "");
        [[fallthrough]];
      case describe:
      case store_sql:
        return body_.add(operation.kind, std::unexpected(why_));
      case get_autocommit:
        return body_.add_autocommit(is_autocommit(), std::nullopt, reported_state_);
      case close:
      case close_sql:
        return body_.add(operation.kind, "");
    }
  }

  [[nodiscard]] bool is_autocommit() const { return !is_open_ || is_ended_; }
  ResponseBody take() { return std::move(body_); }

 private:
  // A COMMIT fails, but it ends the transaction too.
  bool succeeds(sql::TransactionControl control) {
    if (!is_commit_or_rollback(control)) return false;
    return std::exchange(is_open_, false) && control == sql::TransactionControl::rollback &&
           !may_have_ended_;
  }

  Rendered result_of(const Step& step, std::size_t index) {
    if (!succeeds(control_of(step))) return std::unexpected(why_);
    ResultFormat format;
    if (endpoint_ == Endpoint::cursor) format.cursor_step = index;
    return render_result({}, format).value();
  }

  // The conditions see the errors given here, and so decide whether the transaction stays lost. If
  // the outcome is unknown, the owner may have seen successes instead, so any step may have run.
  void add_batch(const std::vector<Step>& steps) {
    std::vector<StepOutcome> outcomes;
    body_.begin_batch();
    for (const Step& step : steps) {
      std::optional<Rendered> result;
      if (step.condition.holds(outcomes, is_autocommit()))
        result = result_of(step, outcomes.size());
      outcomes.push_back(!result               ? StepOutcome::skipped
                         : result->has_value() ? StepOutcome::ok
                                               : StepOutcome::error);
      if (!result && is_unknown_ && !LOCKSTEP_BUG(unknown_step_skipped)) {
        result = std::unexpected(why_);
        may_have_ended_ = may_have_ended_ || is_commit_or_rollback(control_of(step));
      }
      body_.add_step(std::move(result));
    }
    body_.end_batch();
  }

  const Endpoint endpoint_;
  const Failure why_;
  const bool is_unknown_;
  bool is_open_;
  bool may_have_ended_ = false;  // The owner may have run a conditional COMMIT or ROLLBACK.
  const bool is_ended_;
  const sql::StreamState* const reported_state_;  // Null unless the client asks for the counters.
  ResponseBody body_;
};

}  // namespace

RefusedPipeline refuse_pipeline(const Pipeline& pipeline, const Baton& baton,
                                const LostStream& lost, const ClientOptions& options) {
  const bool is_unknown = baton.loss == Loss::unknown ||
                          (!lost.is_unused && may_commit(pipeline, baton.in_transaction));
  const Loss loss = is_unknown ? Loss::unknown : Loss::aborted;
  PipelineRefusal refusal(pipeline.endpoint, failure_of_loss(loss, baton, lost.cause),
                          baton.in_transaction, lost.is_ended,
                          options.c_api ? &baton.state : nullptr);
  for (const Operation& operation : pipeline.operations) refusal.add(operation);
  if (pipeline.closes()) return {.body = refusal.take(), .next = std::nullopt};
  const bool stays_lost = !refusal.is_autocommit() && !LOCKSTEP_BUG(lost_transaction_autocommits);
  Baton next{
      .in_transaction = stays_lost, .loss = stays_lost ? loss : Loss::none, .state = baton.state};
  if (baton.in_transaction) next.state.pragmas.erase("defer_foreign_keys");
  return {.body = refusal.take(), .next = std::move(next)};
}

std::optional<node::StreamError> error_of_loss(Loss loss) {
  using Kind = node::StreamError::Kind;
  if (loss == Loss::none) return std::nullopt;
  if (loss == Loss::aborted)
    return node::StreamError{Kind::aborted, "the transaction was lost with its stream"};
  return node::StreamError{
      Kind::unknown,
      "the transaction was lost with its stream, during a request that may have committed it"};
}

}  // namespace lockstep::api::hrana
