#include "node/stream/step_link.h"

#include <optional>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "base/outcome_texts.h"
#include "node/stream/step_codec.h"
#include "node/stream/step_position.h"
#include "sql/long_result.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kLongStepBytes{"step_offload_bytes", std::size_t{128} << 10U};
// The leader reports every second that it is still serving a step.
constexpr Tunable<Duration> kStepSilenceMax{"step_timeout", seconds(30)};
constexpr unsigned kStepServed = 200;
constexpr char kOwnCommitHeader[] = "own-commit";
constexpr char kOriginsHeader[] = "origins";
constexpr char kStepReasonHeader[] = "reason";

// The options travel in headers, because an earlier release ignores those that it does not know.
void put_options(const StepOptions& options, wire::Forward& request) {
  if (options.own_commit) request.headers.emplace_back(kOwnCommitHeader, "");
  if (options.origins && !LOCKSTEP_BUG(forwarded_describe_lacks_origins))
    request.headers.emplace_back(kOriginsHeader, "");
}

StepOptions options_in(const wire::Forward& request) {
  StepOptions options;
  for (const auto& [name, value] : request.headers) {
    options.own_commit |= name == kOwnCommitHeader;
    options.origins |= name == kOriginsHeader;
  }
  return options;
}

// Returns nullopt for a step that is done, and for a leader of release 0.6.0 or earlier.
std::optional<Reason> reason_in(const wire::ForwardReply& reply) {
  for (const auto& [name, value] : reply.headers)
    if (name == kStepReasonHeader) return reason_named(value);
  return std::nullopt;
}

std::size_t bytes_of(const Step& step) {
  std::size_t bytes = step.response ? step.response->size() : 0;
  for (const Blob& command : step.commands) bytes += command.size();
  if (step.record)
    for (const sql::RecordedStatement& each : step.record->statements) bytes += each.command.size();
  return bytes;
}

StepReply without_outcome(StepReply::Status status, std::string cause) {
  return {.status = status, .error = {StreamError::Kind::aborted, std::move(cause)}};
}

}  // namespace

template <class Work, class Done>
void StepLink::convert(bool is_long, Work work, Done done) {
  if (!is_long) return done(work());
  const auto value = std::make_shared<std::optional<decltype(work())>>();
  compute_.run(
      [value, work = std::move(work)]() mutable {
        Work own = std::move(work);  // What it holds is freed on the worker too.
        value->emplace(own());
      },
      life_.guard([value, done = std::move(done)]() mutable { done(std::move(**value)); }));
}

void StepLink::send(Step step, Terms terms, StepFn done) {
  if (consensus_.core().role() == raft::Role::leader)
    return server_.serve(
        std::move(step),
        {.may_write = terms.may_write, .demand = std::move(terms.demand), .options = terms.options},
        with_position(consensus_, std::move(done)));
  const bool is_long = bytes_of(step) >= kLongStepBytes();
  convert(
      is_long, [step = std::move(step)] { return encode_step(step); },
      [this, terms = std::move(terms), done = std::move(done)](std::string body) mutable {
        wire::Forward request;
        request.kind = wire::ForwardKind::step;
        request.headers = std::move(terms.credentials);
        put_options(terms.options, request);
        request.body = std::move(body);
        forwarder_.attempt(std::move(request),
                           {.timeout = kStepSilenceMax(),
                            .may_commit = terms.may_commit,
                            .demand = std::move(terms.demand)},
                           life_.guard([this, may_commit = terms.may_commit,
                                        done = std::move(done)](AttemptOutcome outcome) mutable {
                             on_outcome(std::move(outcome), may_commit, std::move(done));
                           }));
      });
}

void StepLink::on_outcome(AttemptOutcome outcome, bool may_commit, StepFn done) {
  using StepReply::Status::retry;
  using StepReply::Status::undecided;
  if (!outcome) {
    const Errc code = outcome.error().code;
    const bool is_undecided = may_commit && (code == Errc::unknown || code == Errc::timeout);
    return done(without_outcome(is_undecided ? undecided : retry, std::move(outcome).error().text));
  }
  std::string bytes;
  std::optional<Position> position;
  std::optional<Reason> reason;
  if (auto* const reply = std::get_if<wire::ForwardReply>(&*outcome)) {
    // The leader's API has turned it away, for example for lack of memory.
    if (reply->status != kStepServed) return done(without_outcome(retry, std::move(reply->body)));
    bytes = std::move(reply->body);
    position = position_in(*reply);
    reason = reason_in(*reply);
  } else if (auto& result = std::get<Committed>(*outcome).result) {
    bytes = std::move(*result);
    position = Position{.index = std::get<Committed>(*outcome).index, .is_current = true};
  } else {
    return done(without_outcome(undecided, "the leader's response with a large result was lost"));
  }
  const bool is_long = bytes.size() >= kLongStepBytes();
  convert(
      is_long, [bytes = std::move(bytes)] { return decode_step_reply(bytes); },
      [position, reason, then = std::move(done)](Result<StepReply> reply) mutable {
        if (reply) reply->position = position;
        if (reply && reply->status != StepReply::Status::done)
          reply->error.reason = reason ? *reason : reason_of_stream_text(reply->error.text);
        then(reply ? std::move(*reply) : without_outcome(undecided, std::move(reply).error().text));
      });
}

void StepLink::serve(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
                     std::move_only_function<void(wire::ForwardReply)> done) {
  StepFn respond = [this, done = std::move(done)](StepReply reply) mutable {
    const bool is_long = sql::is_long(reply.results) || reply.response.has_value();
    const bool is_undecided = reply.status == StepReply::Status::undecided;
    const std::optional<Position> position = reply.position;
    std::optional<Reason> reason;
    if (reply.status != StepReply::Status::done) reason = reply.error.reason;
    convert(
        is_long, [reply = std::move(reply)] { return encode_step_reply(reply); },
        [is_undecided, position, reason, then = std::move(done)](std::string body) mutable {
          wire::ForwardReply response;
          response.status = is_undecided ? wire::kUndecided : kStepServed;
          response.body = std::move(body);
          put_position(position, response);
          if (reason) response.headers.emplace_back(kStepReasonHeader, name_of(*reason));
          then(std::move(response));
        });
  };
  StepServer::Terms terms{.may_write = may_write,
                          .demand = std::move(demand),
                          .attempt = request.attempt(),
                          .options = options_in(request)};
  const bool is_long = request.body.size() >= kLongStepBytes();
  convert(
      is_long, [body = std::move(request.body)] { return decode_step(body); },
      [this, terms = std::move(terms), respond = std::move(respond)](Result<Step> step) mutable {
        if (!step)
          return respond(without_outcome(StepReply::Status::failed, std::move(step).error().text));
        server_.serve(std::move(*step), std::move(terms),
                      with_position(consensus_, std::move(respond)));
      });
}

bool StepLink::report(const NodeId& self, wire::OpenStreams list) {
  const auto& leader = consensus_.core().leader();
  if (leader == self) {
    server_.on_list(self, list);
    return true;
  }
  if (!leader || consensus_.cluster_version() < wire::kAttemptsVersion) return false;
  consensus_.post(*leader, std::move(list));
  return true;
}

}  // namespace lockstep::node
