#include "api/hrana/pipeline_run.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "api/hrana/commit_analysis.h"
#include "api/hrana/look_ahead.h"
#include "api/hrana/repeated_response.h"
#include "api/hrana/response_body.h"
#include "api/hrana/response_budget.h"
#include "api/hrana/result_parts.h"
#include "api/hrana/results.h"
#include "api/hrana/sessions.h"
#include "api/request/aside.h"
#include "api/request/client_options.h"
#include "api/request/forwarding.h"
#include "api/request/identity.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "base/no_memory.h"
#include "node/stream/streams.h"
#include "sql/idempotency/stored_outcomes.h"
#include "sql/util/script.h"
#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::api::hrana {
namespace {

// A client that only closes its half of the connection still gets the response to a short request.
constexpr Tunable<Duration> kHalfCloseGrace{"hrana_half_close_grace", milliseconds(100)};

// More than the response to a chain whose outcomes are short enough to be stored.
constexpr std::size_t kChainResponseBytesMax = std::size_t{1} << 20U;

// The statements of a `sequence`.
struct SequenceReader {
  explicit SequenceReader(std::shared_ptr<const std::string> sql)
      : text(std::move(sql)), script(*text), bytes_left(text->size()) {}

  std::optional<std::string> next_command() {
    const std::optional<sql::ScriptStatement> statement = script.next();
    if (!statement) return std::nullopt;
    bytes_left = text->size() - statement->offset - statement->text.size();
    return command_of(statement->text);
  }

  [[nodiscard]] std::string_view rest() const {
    return std::string_view(*text).substr(text->size() - bytes_left);
  }

  std::shared_ptr<const std::string> text;
  sql::Script script;
  std::size_t bytes_left;
};

class PipelineRun : public std::enable_shared_from_this<PipelineRun> {
 public:
  PipelineRun(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
              std::optional<Baton> baton, const node::StreamRequest& request)
      : context_(exchange->context),
        streams_(context_.node.streams()),
        exchange_(std::move(exchange)),
        stream_(stream),
        pipeline_(std::move(pipeline)),
        baton_(std::move(baton)),
        has_key_(request.key.has_value()),
        options_(client_options_of(exchange_->request)),
        loss_(baton_ ? baton_->loss : Loss::none),
        body_(pipeline_.endpoint) {
    // A request that continues a transaction has a baton that works once, so no repeat runs here.
    if (has_key_ && !(baton_ && baton_->in_transaction)) lookup_ = request;
    if (may_commit_empty(request))
      context_.sessions->empty_commits().begin(empty_commit_.emplace(*baton_, *request.key),
                                               context_.clock.now());
  }

  [[nodiscard]] node::StepOptions step_options() const {
    return {.own_commit = options_.own_commit,
            .origins = options_.c_api,
            .tickets = options_.claims && pipeline_.endpoint == Endpoint::pipeline,
            .empty_commit = options_.empty_commit,
            .schema_version = names_schema_version()};
  }

  [[nodiscard]] bool wants_fixed_time() const {
    return options_.fixed_time && pipeline_.endpoint == Endpoint::pipeline;
  }

  // Goes on until an operation has to wait, or all are done.
  void advance() {
    using enum Operation::Kind;
    for (; next_ < pipeline_.operations.size(); ++next_) {
      const Operation::Kind kind = operation().kind;
      if (kind == execute || kind == describe) return run_step();
      if (kind == sequence) return continue_sequence();
      if (LOCKSTEP_BUG(closed_stream_commits) && kind == close && !streams_.is_autocommit(stream_))
        return streams_.execute(
            stream_, command_of("COMMIT"),
            context_.life.guard(
                [self = shared_from_this()](const node::StatementReply&) { self->record(""); }));
      if (kind == batch) {
        if (steps_.empty()) body_.begin_batch();
        if (skip_to_next_step()) return run_step();
        body_.end_batch();
        steps_.clear();
      } else if (kind == get_autocommit) {
        body_.add_autocommit(
            is_autocommit(),
            options_.writer ? std::optional(streams_.has_used_writer(stream_)) : std::nullopt,
            options_.c_api ? &streams_.state(stream_) : nullptr);
      } else {
        body_.add(kind, "");
      }
    }
    finish();
  }

 private:
  struct Finished {
    std::string body;
    std::string results;  // To be stored with the key.
  };

  Operation& operation() {
    CHECK(next_ < pipeline_.operations.size());
    return pipeline_.operations[next_];
  }
  Step& step() {
    CHECK(steps_.size() < operation().steps.size());
    return operation().steps[steps_.size()];
  }

  // Only the leader knows whether the transaction has changed anything. If it has, the key stores
  // the same response that this node remembers.
  [[nodiscard]] bool may_commit_empty(const node::StreamRequest& request) const {
    return options_.empty_commit && request.chain_length == 1 && baton_ && baton_->owner &&
           baton_->in_transaction &&
           control_of(pipeline_.operations.front().steps.front()) ==
               sql::TransactionControl::commit;
  }

  [[nodiscard]] bool names_schema_version() const {
    return options_.c_api && pipeline_.endpoint == Endpoint::pipeline;
  }

  [[nodiscard]] bool is_autocommit() const {
    return ended_while_closed_ || streams_.is_autocommit(stream_);
  }

  // Otherwise the result is short, and a later statement or a repeated request relies on it.
  [[nodiscard]] bool may_refuse_result() const { return !has_run_ahead_ && !has_stored_outcomes_; }

  // A callback that keeps this object alive, and does nothing once the handler is gone. A run
  // waits for one such callback at a time.
  template <class Argument>
  auto then(void (PipelineRun::*method)(Argument)) {
    CHECK(!is_waiting_);
    is_waiting_ = true;
    return context_.life.guard([self = shared_from_this(), method](Argument argument) {
      CHECK(self->is_waiting_);
      self->is_waiting_ = false;
      ((*self).*method)(std::move(argument));
    });
  }

  // Returns false at the end of the batch.
  bool skip_to_next_step() {
    while (steps_.size() < operation().steps.size()) {
      if (step().condition.holds(steps_, is_autocommit())) return true;
      predictor_.passed(step());
      has_missed_write_ = has_missed_write_ || (lookup_ && looks_like_write(step()));
      body_.add_step(std::nullopt);
      steps_.push_back(StepOutcome::skipped);
      ++statements_;
    }
    return false;
  }

  void run_step() {
    predictor_.passed(step());
    std::string command = std::move(step().command);
    const std::shared_ptr<const std::string> text = step().stored.text;
    if (text == nullptr) return submit(std::move(command));
    const bool is_long = command.size() + text->size() >= kOffloadBytes();
    work_then(
        context_, is_long,
        [arguments = std::move(command), text] { return with_sql(arguments, *text); },
        then(&PipelineRun::submit));
  }

  void continue_sequence() {
    if (sequence_ == nullptr) sequence_ = std::make_shared<SequenceReader>(operation().sql.text);
    auto read = [sequence = sequence_] { return sequence->next_command(); };
    // The end of a sequence is handled in a later task, so that many empty ones do not recurse.
    if (sequence_->bytes_left < kOffloadBytes()) {
      if (auto command = read()) return submit(std::move(*command));
    }
    work_then(context_, true, std::move(read), then(&PipelineRun::on_sequence_read));
  }

  void on_sequence_read(std::optional<std::string> command) {
    if (command) return submit(std::move(*command));
    record("");
  }

  void submit(std::string command) {
    if (exchange_->client_left() && !has_run_ahead_ &&
        context_.clock.now() - exchange_->started >= kHalfCloseGrace())
      streams_.close(stream_, "its client disconnected during a request");
    if (operation().kind == Operation::Kind::describe)
      return streams_.describe(stream_, std::move(command), then(&PipelineRun::on_reply));
    if (sequence_ != nullptr) predictor_.passed(command.size());
    const std::string_view text = wire::first_sql_of(command);
    may_miss_write_ =
        lookup_ && (looks_like_write(text) || (sequence_ != nullptr && sequence_->bytes_left > 0));
    ends_transaction_ = is_commit_or_rollback(sql::transaction_control_of(text));
    if (!std::exchange(has_executed_, true) && loss_ != Loss::none &&
        sql::first_word(text) == "begin")
      return begin_after_loss(std::move(command));
    parts_ = sequence_ == nullptr ? std::make_shared<ResultParts>(result_format()) : nullptr;
    if (may_send_parts())
      parts_->send_parts_to(exchange_->responder.outlet(),
                            hrana_headers(context_, exchange_->request));
    // The stream drops the function with the statement, and the reply's callback keeps this alive.
    streams_.execute(
        stream_, std::move(command), then(&PipelineRun::on_reply),
        [this](const node::LookAhead& wanted) { return predict(wanted); }, parts_);
  }

  ResultFormat result_format() {
    return {.wants_rows = step().wants_rows,
            .cursor_step = pipeline_.endpoint == Endpoint::cursor ? std::optional(steps_.size())
                                                                  : std::nullopt,
            .bytes_max = std::max(ResponseBudget::bytes_left(body_.size()), kShortResultBytes),
            .updates_or_deletes = step().updates_or_deletes(),
            .has_exact_text = options_.bytes,
            .has_origins = options_.c_api,
            .is_plain = pipeline_.endpoint == Endpoint::root};
  }

  // Nothing that follows the first part may replace the response, as the lookup of a key would. So
  // only the last statement has parts, and only if no other one has used the writer.
  bool may_send_parts() {
    using enum Operation::Kind;
    if (!options_.parts || pipeline_.endpoint != Endpoint::pipeline || sequence_ != nullptr ||
        exchange_->responder.outlet() == nullptr || streams_.has_used_writer(stream_) ||
        has_missed_write_)
      return false;
    return step().wants_rows && steps_.size() + 1 == operation().steps.size() &&
           std::ranges::all_of(std::span(pipeline_.operations).subspan(next_ + 1),
                               [](const Operation& later) {
                                 return later.kind == get_autocommit || later.kind == close;
                               });
  }

  // An earlier response has told the client that its transaction is lost, and it begins another
  // one. Go's database/sql sends no ROLLBACK after a COMMIT that did not arrive.
  void begin_after_loss(std::string command) {
    loss_ = Loss::none;
    streams_.execute(stream_, command_of("ROLLBACK"),
                     context_.life.guard([self = shared_from_this(), command = std::move(command)](
                                             const node::StatementReply&) mutable {
                       self->submit(std::move(command));
                     }));
  }

  std::vector<std::string> predict(const node::LookAhead& wanted) {
    if (!budget_.may_look_ahead(body_.size())) return {};
    return predictor_.predict(
        pipeline_,
        {.operation = next_, .outcomes = steps_, .script = sequence_ ? sequence_->rest() : ""},
        wanted);
  }

  void on_reply(node::StatementReply reply) {
    using Kind = node::StreamError::Kind;
    has_run_ahead_ = streams_.has_run_ahead(stream_);
    note_stamp();
    has_stored_outcomes_ = has_key_ && streams_.has_stored_outcomes(stream_);
    if (empty_commit_ && reply && has_stored_outcomes_) note_commit(*reply);
    if (empty_commit_ && !reply && LOCKSTEP_BUG(failed_empty_commit_remembered)) note_commit({});
    if (std::exchange(ends_transaction_, false) && !streams_.is_open(stream_))
      ended_while_closed_ = true;
    if (is_autocommit()) loss_ = Loss::none;
    // Some statements, such as INSERT OR FAIL, keep a part of their changes when they fail.
    const Kind kind = reply ? Kind::sql : reply.error().kind;
    if (kind == Kind::sql || kind == Kind::unknown) may_have_effect_ = true;
    if (kind != Kind::sql) lookup_.reset();
    has_last_failed_ = !reply;
    if (std::exchange(may_miss_write_, false) && !reply) has_missed_write_ = true;
    if (parts_ != nullptr && parts_->lacked_memory())
      return record(std::unexpected(no_memory_for_result()));
    auto rendered = parts_ != nullptr ? parts_->take_rendered() : std::nullopt;
    if (!reply) return record(std::unexpected(note_error(reply.error())));
    if (rendered) return record(std::move(*rendered));
    const std::uint64_t weight = weight_of(*reply);
    if (operation().kind == Operation::Kind::sequence) {
      if (weight >= kOffloadBytes()) discard(std::move(*reply));
      return continue_sequence();
    }
    if (step().wants_rows && !budget_.begin_rendering(weight) && may_refuse_result()) {
      discard(std::move(*reply));
      return record(std::unexpected(no_memory_for_result()));
    }
    ResultFormat format = result_format();
    if (!may_refuse_result()) format.bytes_max = SIZE_MAX;
    auto render = [outcome = std::move(*reply), format,
                   must_succeed = !may_refuse_result()]() -> Rendered {
      if (must_succeed) return render_result(outcome, format).value();
      std::optional<std::string> json;
      if (!if_there_is_memory([&] { json = render_result(outcome, format); }))
        return std::unexpected(no_memory_for_result());
      if (!json) return std::unexpected(result_too_large());
      return std::move(*json);
    };
    work_then(context_, weight >= kOffloadBytes(), std::move(render), then(&PipelineRun::record));
  }

  void note_commit(const sql::StatementOutcome& outcome) {
    const sql::ExecutedStatement commit{.outcome = outcome};
    committed_ = {
        .bytes = sql::stored_bytes_in(sql::outcomes_to_store(0, {&commit, 1}).value()).value(),
        .state = streams_.state(stream_)};
  }

  void note_stamp() {
    using enum Operation::Kind;
    if (!options_.claims || (operation().kind != execute && operation().kind != batch)) return;
    if (const auto stamp = streams_.last_stamp(stream_)) stamps_.emplace_back(statements_, *stamp);
    ++statements_;
  }

  // In reply to a key, STREAM_EXPIRED says that no attempt has committed. This attempt cannot know.
  Failure note_error(const node::StreamError& error) {
    if (error.is_transient) transient_cause_ = error.text;
    if (!has_key_ || error.kind != node::StreamError::Kind::closed)
      return failure_of(error, options_);
    return failure(kTransactionAborted, "the stream was closed: " + error.text, error.reason);
  }

  // Frees many rows on a worker.
  void discard(sql::StatementOutcome outcome) {
    context_.node.aside([rows = std::move(outcome)] {}, [] {});
  }

  // Adds the outcome of the current step or operation to the response, and goes on.
  void record(Rendered result) {
    if (!result && reason_ == Reason::none) reason_ = reason_of(result.error());
    if (result && !budget_.grow(body_.size(), result->size()) && may_refuse_result())
      result = std::unexpected(no_memory_for_result());
    if (!result && !budget_.grow(body_.size(), result.error().message.size()) &&
        !has_stored_outcomes_)
      result.error().message.resize(kShortResultBytes);
    if (operation().kind == Operation::Kind::batch) {
      steps_.push_back(result ? StepOutcome::ok : StepOutcome::error);
      body_.add_step(std::move(result));
    } else {
      body_.add(operation().kind, std::move(result));
      sequence_ = nullptr;
      ++next_;
    }
    advance();
  }

  // A stream that the server has closed gets a baton too. Given null, some clients would send the
  // rest of their transaction to a new stream, where each statement commits by itself.
  std::string issue_baton() {
    Baton next{.in_transaction = !is_autocommit() || has_rolled_back_,
               .loss = has_rolled_back_ ? Loss::aborted : loss_,
               .state = streams_.state(stream_)};
    const bool has_objects =
        next.state.has_connection || context_.sessions->has_stored_sql(stream_);
    keeps_stream_ = has_objects || (next.in_transaction && next.loss == Loss::none);
    if (keeps_stream_) next.owner = Baton::Owner{context_.self, stream_, has_objects};
    return context_.sessions->issue(std::move(next), exchange_->user);
  }

  // The commits of a request with a key form one entry, which cannot hold an open transaction. A
  // client that closes its stream, or whose script has failed, wants the commits and not the rest.
  [[nodiscard]] bool must_roll_back() const {
    return (pipeline_.closes() || has_last_failed_) && !has_rolled_back_ && !is_autocommit() &&
           streams_.has_unsealed_commit(stream_) && !LOCKSTEP_BUG(failed_script_loses_commits);
  }

  // If the ROLLBACK fails, so does the whole request.
  void roll_back() {
    has_rolled_back_ = true;
    streams_.execute(stream_, command_of("ROLLBACK"),
                     context_.life.guard([self = shared_from_this()](const node::StatementReply&) {
                       self->finish();
                     }));
  }

  // The leader looks the key up at each step. Without a step, this attempt may have missed its
  // writes only because an earlier attempt has committed them.
  [[nodiscard]] bool must_look_up_key() const {
    return lookup_ && has_missed_write_ && !streams_.has_used_writer(stream_) &&
           (parts_ == nullptr || !parts_->has_sent()) && !LOCKSTEP_BUG(error_before_key_lookup);
  }

  void finish() {
    CHECK(steps_.empty() && sequence_ == nullptr && !has_run_ahead_);
    if (must_roll_back()) return roll_back();
    if (!must_look_up_key()) lookup_.reset();
    std::optional<std::string> baton;
    if (!pipeline_.closes()) baton = issue_baton();
    std::string head = response_head(pipeline_.endpoint, baton);
    if (options_.claims && keeps_stream_)
      append_claim_members(head, streams_.ticket(stream_), stamps_);
    if (names_schema_version()) append_schema_version(head, streams_.schema_version(stream_));
    if (wants_fixed_time() && keeps_stream_ && streams_.has_fixed_time(stream_))
      head += R"("fixed_time":true,)";
    const bool is_long =
        body_.size() >= kOffloadBytes() || exchange_->request.body.size() >= kOffloadBytes();
    const bool needs_results = has_key_ && !has_stored_outcomes_;
    // The operations are destroyed with this function, on a worker if they are many.
    std::vector<Operation> operations =
        std::exchange(pipeline_.operations,
                      needs_results ? outline_of(pipeline_).operations : std::vector<Operation>());
    auto join = [body = std::move(body_), head = std::move(head),
                 operations = std::move(operations), needs_results]() mutable {
      Finished finished{.body = body.take(head), .results = {}};
      if (needs_results) finished.results = finished.body.substr(head.size());
      return finished;
    };
    work_then(context_, is_long, std::move(join), then(&PipelineRun::end_request));
  }

  void end_request(Finished finished) {
    response_ = std::move(finished.body);
    std::optional<node::RequestEnd> end = streams_.try_end_request(stream_);
    if (!end)
      return streams_.end_request(stream_, std::move(finished.results),
                                  then(&PipelineRun::respond));
    if (!lookup_) return respond(std::move(*end));
    streams_.find_key(std::move(*lookup_), std::nullopt, then(&PipelineRun::respond));
  }

  // If this response is lost, the client sends the baton again. It must then still learn that an
  // operator or a limit has ended its transaction, or it would repeat that.
  void remember_reason(Reason reason) {
    const bool is_intended =
        reason == Reason::by_operator || reason == Reason::idle || reason == Reason::limit;
    if (!is_intended || !baton_ || !baton_->owner || LOCKSTEP_BUG(reused_baton_forgets_reason))
      return;
    if (Sessions::Spent* const spent = context_.sessions->find_spent(*baton_, exchange_->user))
      spent->reason = reason;
  }

  void respond(node::RequestEnd end) {
    using Kind = node::StreamError::Kind;
    if (empty_commit_)
      context_.sessions->empty_commits().end(*empty_commit_, std::move(committed_));
    const bool is_repeated = end && end->has_value();
    const bool had_no_effect =
        end ? !is_repeated && !may_have_effect_
            : (end.error().kind == Kind::aborted || end.error().kind == Kind::closed ||
               (lookup_ && end.error().kind == Kind::busy)) &&
                  (has_key_ || !may_have_effect_);
    // Without a key, earlier statements of the request may have committed by themselves.
    if (!end && !has_key_ && !had_no_effect) end.error().kind = Kind::unknown;
    const bool starts_again = (!baton_ || !baton_->owner) && had_no_effect && !streams_.can_own() &&
                              (parts_ == nullptr || !parts_->has_sent());
    if (!keeps_stream_ || !end || is_repeated || starts_again || has_rolled_back_)
      streams_.close(stream_, keeps_stream_ ? "its last request failed" : "its client closed it");
    if (starts_again) {
      if (baton_) context_.sessions->give_back(*baton_, exchange_->user);
      return serve_later(context_, std::move(exchange_),
                         transient_cause_.value_or("the leader has changed"));
    }
    budget_.release();
    remember_reason(end ? reason_ : reason_of(note_error(end.error())));
    if (!end) return exchange_->responder.answer(error_response(note_error(end.error())));
    if (is_repeated)
      return exchange_->responder.answer(
          repeated_response(*context_.sessions, *exchange_, pipeline_, baton_, **end));
    Response response = finished_response(std::move(response_));
    if (reason_ != Reason::none && !(reason_ == Reason::fault && LOCKSTEP_BUG(fault_has_no_reason)))
      response.headers.emplace_back(kReasonHeader, name_of(reason_));
    exchange_->responder.answer(std::move(response));
  }

  Context& context_;
  node::Streams& streams_;
  ExchangePtr exchange_;
  const node::StreamId stream_;
  Pipeline pipeline_;
  const std::optional<Baton> baton_;  // That the request came with.
  const bool has_key_;
  const ClientOptions options_;
  Loss loss_;                  // Until the client ends its lost transaction.
  bool keeps_stream_ = false;  // The response's baton names this node as the owner.
  bool is_waiting_ = false;    // See then().
  bool has_executed_ = false;
  bool ends_transaction_ = false;  // The current statement is COMMIT or ROLLBACK.
  // Such a statement has met a closed stream. The client may send no other, so it counts.
  bool ended_while_closed_ = false;
  bool may_have_effect_ = false;
  std::optional<std::string> transient_cause_;
  Reason reason_ = Reason::none;  // Of the first error that has one.
  bool has_last_failed_ = false;
  bool has_rolled_back_ = false;  // See must_roll_back().

  // For must_look_up_key(). A fault empties it, because the client then sends the request again.
  std::optional<node::StreamRequest> lookup_;
  bool has_missed_write_ = false;  // A statement that may write has failed or was skipped.
  bool may_miss_write_ = false;    // That is so if the current statement fails.

  std::optional<EmptyCommits::Id> empty_commit_;   // See may_commit_empty().
  std::optional<node::StoredResponse> committed_;  // Its response, once it has succeeded.

  std::size_t next_ = 0;            // The index of the current operation.
  std::vector<StepOutcome> steps_;  // Those of the current batch that are done.
  std::size_t statements_ = 0;      // See ShownStamps.
  ShownStamps stamps_;
  std::shared_ptr<SequenceReader> sequence_;
  Predictor predictor_{options_.c_api};
  bool has_run_ahead_ = false;        // The next statement has run, because the last one succeeded.
  bool has_stored_outcomes_ = false;  // See Streams::has_stored_outcomes().

  std::shared_ptr<ResultParts> parts_;  // Of the latest statement.
  ResponseBody body_;
  std::string response_;
  ResponseBudget budget_{context_.options};
};

}  // namespace

void run_pipeline(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
                  std::optional<Baton> baton, node::StreamRequest request) {
  const bool has_key = request.key.has_value();
  // After a loss, begin_after_loss() may add a statement. Stored outcomes are never refused, so
  // their JSON must fit into a response.
  if (has_key && (!baton || baton->loss == Loss::none) &&
      kResponseBytesMax() >= kChainResponseBytesMax)
    request.chain_length = static_cast<std::uint32_t>(chain_length(pipeline));
  node::Streams& streams = exchange->context.node.streams();
  const auto run = std::make_shared<PipelineRun>(std::move(exchange), stream, std::move(pipeline),
                                                 std::move(baton), request);
  request.step_options = run->step_options();
  request.wants_fixed_time = run->wants_fixed_time();
  streams.begin_request(stream, std::move(request));
  run->advance();
}

}  // namespace lockstep::api::hrana
