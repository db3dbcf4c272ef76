#include "api/hrana/pipeline_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "api/hrana/response_body.h"
#include "api/hrana/results.h"
#include "api/hrana/sessions.h"
#include "api/request/aside.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/no_memory.h"
#include "node/stream/streams.h"
#include "sql/util/script.h"

namespace lockstep::api::hrana {
namespace {

// A response counts towards the memory budget in steps of at least this size.
constexpr std::size_t kMemoryStepBytes = 256U << 10U;
// A result or an error this short is never refused, so the outcome of a COMMIT is always told.
constexpr std::size_t kShortResultBytes = 256;
// A client that only closes its half of the connection still gets the response to a short request.
constexpr Duration kHalfCloseGrace = milliseconds(100);

Failure result_too_large() {
  return failure(kResponseTooLarge,
                 fmt::format("the statement was executed, but its result would make the response "
                             "longer than {} MiB; select fewer rows at a time",
                             kResponseBytesMax >> 20U));
}

Failure no_memory_for_result() {
  return failure(kResponseTooLarge,
                 "the statement was executed, but its result does not fit in the memory budget "
                 "(-max-memory); select fewer rows at a time");
}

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

  std::shared_ptr<const std::string> text;
  sql::Script script;
  std::size_t bytes_left;
};

class PipelineRun : public std::enable_shared_from_this<PipelineRun> {
 public:
  PipelineRun(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline, bool has_key)
      : context_(exchange->context),
        streams_(context_.node.streams()),
        exchange_(std::move(exchange)),
        stream_(stream),
        pipeline_(std::move(pipeline)),
        has_key_(has_key),
        body_(pipeline_.endpoint) {}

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
        body_.add_autocommit(streams_.is_autocommit(stream_));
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

  Operation& operation() { return pipeline_.operations[next_]; }
  Step& step() { return operation().steps[steps_.size()]; }

  // A callback that keeps this object alive, and does nothing once the handler is gone.
  template <class Argument>
  auto then(void (PipelineRun::*method)(Argument)) {
    return context_.life.guard([self = shared_from_this(), method](Argument argument) {
      ((*self).*method)(std::move(argument));
    });
  }

  // Returns false at the end of the batch.
  bool skip_to_next_step() {
    const bool is_autocommit = streams_.is_autocommit(stream_);
    while (steps_.size() < operation().steps.size()) {
      if (step().condition.holds(steps_, is_autocommit)) return true;
      body_.add_step(std::nullopt);
      steps_.push_back(StepOutcome::skipped);
    }
    return false;
  }

  void run_step() {
    std::string command = std::move(step().command);
    const std::shared_ptr<const std::string> text = step().stored.text;
    if (text == nullptr) return submit(std::move(command));
    const bool is_long = command.size() + text->size() >= kLongBody;
    work_then(
        context_, is_long,
        [arguments = std::move(command), text] { return with_sql(arguments, *text); },
        then(&PipelineRun::submit));
  }

  void continue_sequence() {
    if (sequence_ == nullptr) sequence_ = std::make_shared<SequenceReader>(operation().sql.text);
    auto read = [sequence = sequence_] { return sequence->next_command(); };
    // The end of a sequence is handled in a later task, so that many empty ones do not recurse.
    if (sequence_->bytes_left < kLongBody) {
      if (auto command = read()) return submit(std::move(*command));
    }
    work_then(context_, true, std::move(read), then(&PipelineRun::on_sequence_read));
  }

  void on_sequence_read(std::optional<std::string> command) {
    if (command) return submit(std::move(*command));
    record("");
  }

  void submit(std::string command) {
    if (exchange_->client_left() && context_.clock.now() - exchange_->started >= kHalfCloseGrace)
      streams_.close(stream_, "its client disconnected during a request");
    if (operation().kind == Operation::Kind::describe)
      return streams_.describe(stream_, std::move(command), then(&PipelineRun::on_reply));
    streams_.execute(stream_, std::move(command), then(&PipelineRun::on_reply));
  }

  void on_reply(node::StatementReply reply) {
    using Kind = node::StreamError::Kind;
    // Some statements, such as INSERT OR FAIL, keep a part of their changes when they fail.
    const Kind kind = reply ? Kind::sql : reply.error().kind;
    if (kind == Kind::sql || kind == Kind::unknown) may_have_effect_ = true;
    if (!reply) return record(std::unexpected(note_error(reply.error())));
    const std::uint64_t weight = weight_of(*reply);
    if (operation().kind == Operation::Kind::sequence) {
      if (weight >= kLongBody) discard(std::move(*reply));
      return continue_sequence();
    }
    std::shared_ptr<void> memory;
    if (step().wants_rows && !take_memory(std::min(weight, 2 * kResponseBytesMax), memory)) {
      discard(std::move(*reply));
      return record(std::unexpected(no_memory_for_result()));
    }
    rendering_memory_ = std::move(memory);
    ResultFormat format{.wants_rows = step().wants_rows,
                        .bytes_max = std::max(bytes_left(), kShortResultBytes)};
    if (pipeline_.endpoint == Endpoint::cursor) format.cursor_step = steps_.size();
    auto render = [outcome = std::move(*reply), format]() -> Rendered {
      std::optional<std::string> json;
      if (!if_there_is_memory([&] { json = render_result(outcome, format); }))
        return std::unexpected(no_memory_for_result());
      if (!json) return std::unexpected(result_too_large());
      return std::move(*json);
    };
    work_then(context_, weight >= kLongBody, std::move(render), then(&PipelineRun::record));
  }

  // In reply to a key, STREAM_EXPIRED says that no attempt has committed. This attempt cannot know.
  Failure note_error(const node::StreamError& error) {
    if (error.is_transient) transient_cause_ = error.text;
    if (!has_key_ || error.kind != node::StreamError::Kind::closed) return failure_of(error);
    return failure(kTransactionAborted, "the stream was closed: " + error.text);
  }

  // Frees many rows on a worker.
  void discard(sql::StatementOutcome outcome) {
    context_.node.aside([rows = std::move(outcome)] {}, [] {});
  }

  [[nodiscard]] std::size_t bytes_left() const {
    return kResponseBytesMax - std::min(body_.size(), kResponseBytesMax);
  }

  // Returns false if the budget has no room. Less than kMemoryStepBytes is not counted.
  bool take_memory(std::uint64_t bytes, std::shared_ptr<void>& memory) const {
    if (bytes < kMemoryStepBytes || !context_.options.take_memory) return true;
    memory = context_.options.take_memory(bytes, MemoryFor::answer);
    return memory != nullptr;
  }

  // Returns false if the response cannot grow by `bytes`.
  bool reserve(std::size_t bytes) {
    if (bytes <= kShortResultBytes) return true;
    if (bytes > bytes_left()) return false;
    std::shared_ptr<void> memory;
    if (!take_memory(body_.size() + bytes - counted_bytes_, memory)) return false;
    if (memory == nullptr) return true;
    body_memory_.push_back(std::move(memory));
    counted_bytes_ = body_.size() + bytes;
    return true;
  }

  // Adds the outcome of the current step or operation to the response, and goes on.
  void record(Rendered result) {
    rendering_memory_ = nullptr;
    if (result && !reserve(result->size())) result = std::unexpected(no_memory_for_result());
    if (!result && !reserve(result.error().message.size()))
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
  void finish() {
    std::optional<std::string> baton;
    if (!pipeline_.closes())
      baton = context_.sessions->issue_baton(stream_, !streams_.is_autocommit(stream_));
    closes_ = !baton;
    const bool is_long = body_.size() >= kLongBody || exchange_->request.body.size() >= kLongBody;
    // The operations are destroyed with this function, on a worker if they are many.
    auto join = [body = std::move(body_), head = response_head(pipeline_.endpoint, baton),
                 operations = std::move(pipeline_.operations), has_key = has_key_]() mutable {
      Finished finished{.body = body.take(head), .results = {}};
      if (has_key) finished.results = finished.body.substr(head.size());
      return finished;
    };
    work_then(context_, is_long, std::move(join), then(&PipelineRun::end_request));
  }

  void end_request(Finished finished) {
    response_ = std::move(finished.body);
    streams_.end_request(stream_, std::move(finished.results), then(&PipelineRun::respond));
  }

  void respond(node::RequestEnd end) {
    using Kind = node::StreamError::Kind;
    const bool is_repeated = end && end->has_value();
    const bool had_no_effect =
        end ? !is_repeated && !may_have_effect_
            : end.error().kind == Kind::aborted || end.error().kind == Kind::closed;
    const bool starts_again =
        !pipeline_.baton && had_no_effect && (transient_cause_ || !context_.leads());
    if (closes_ || !end || is_repeated || starts_again)
      streams_.close(stream_, closes_ ? "its client closed it" : "its last request failed");
    if (starts_again)
      return serve_later(context_, std::move(exchange_),
                         transient_cause_.value_or("the leader has changed"));
    body_memory_.clear();  // From here on the connection counts the response.
    exchange_->responder.answer(!end          ? error_response(note_error(end.error()))
                                : is_repeated ? repeated_response(pipeline_.endpoint, **end)
                                              : json_response(200, std::move(response_)));
  }

  Context& context_;
  node::Streams& streams_;
  ExchangePtr exchange_;
  const node::StreamId stream_;
  Pipeline pipeline_;
  const bool has_key_;
  bool closes_ = false;
  bool may_have_effect_ = false;
  std::optional<std::string> transient_cause_;

  std::size_t next_ = 0;            // The index of the current operation.
  std::vector<StepOutcome> steps_;  // Those of the current batch that are done.
  std::shared_ptr<SequenceReader> sequence_;

  ResponseBody body_;
  std::string response_;
  std::vector<std::shared_ptr<void>> body_memory_;
  std::size_t counted_bytes_ = 0;  // That body_memory_ stands for.
  std::shared_ptr<void> rendering_memory_;
};

}  // namespace

void run_pipeline(ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
                  node::StreamRequest request) {
  const bool has_key = request.key.has_value();
  exchange->context.node.streams().begin_request(stream, std::move(request));
  std::make_shared<PipelineRun>(std::move(exchange), stream, std::move(pipeline), has_key)
      ->advance();
}

Response repeated_response(Endpoint endpoint, const std::string& results) {
  return json_response(200, response_head(endpoint, std::nullopt) + results);
}

}  // namespace lockstep::api::hrana
