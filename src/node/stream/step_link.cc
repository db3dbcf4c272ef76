#include "node/stream/step_link.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <utility>
#include <vector>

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
constexpr char kTicketsHeader[] = "tickets";
constexpr char kEmptyCommitHeader[] = "empty-commit";
constexpr char kSchemaVersionHeader[] = "schema-version";  // That of a step is the option.
constexpr char kFixedTimeHeader[] = "fixed-time";          // That of a reply is the confirmation.
constexpr char kStepReasonHeader[] = "reason";
constexpr char kTicketHeader[] = "ticket";  // That of a step is its claim.
constexpr char kStampsHeader[] = "stamps";  // It has a 1 for each statement that used its stamp.

// The options travel in headers, because an earlier release ignores those that it does not know.
void put_options(const StepOptions& options, wire::Forward& request) {
  if (options.own_commit) request.headers.emplace_back(kOwnCommitHeader, "");
  if (options.origins && !LOCKSTEP_BUG(forwarded_describe_lacks_origins))
    request.headers.emplace_back(kOriginsHeader, "");
  if (options.tickets) request.headers.emplace_back(kTicketsHeader, "");
  if (options.empty_commit) request.headers.emplace_back(kEmptyCommitHeader, "");
  if (options.schema_version) request.headers.emplace_back(kSchemaVersionHeader, "");
}

StepOptions options_in(const wire::Forward& request) {
  StepOptions options;
  for (const auto& [name, value] : request.headers) {
    options.own_commit |= name == kOwnCommitHeader;
    options.origins |= name == kOriginsHeader;
    options.tickets |= name == kTicketsHeader;
    options.empty_commit |= name == kEmptyCommitHeader;
    options.schema_version |= name == kSchemaVersionHeader;
  }
  return options;
}

using StepHeaders = std::vector<std::pair<std::string, std::string>>;

std::optional<Ticket> ticket_in(const StepHeaders& headers) {
  for (const auto& [name, value] : headers)
    if (name == kTicketHeader) return decode_ticket(value);
  return std::nullopt;
}

bool names_fixed_time(const StepHeaders& headers) {
  return std::ranges::any_of(headers,
                             [](const auto& each) { return each.first == kFixedTimeHeader; });
}

std::optional<sql::SchemaVersion> decode_schema_version(std::string_view text) {
  sql::SchemaVersion version = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), version);
  return error == std::errc() && end == text.end() ? std::optional(version) : std::nullopt;
}

// The members of a reply that no receipt needs, and that an earlier release could not decode.
StepHeaders headers_of(const StepReply& reply) {
  StepHeaders headers;
  if (reply.status != StepReply::Status::done)
    headers.emplace_back(kStepReasonHeader, name_of(reply.error.reason));
  if (reply.ticket) headers.emplace_back(kTicketHeader, encode_ticket(*reply.ticket));
  if (reply.has_fixed_time) headers.emplace_back(kFixedTimeHeader, "");
  if (reply.schema_version)
    headers.emplace_back(kSchemaVersionHeader, std::to_string(*reply.schema_version));
  if (reply.shows_stamps && std::ranges::any_of(reply.details, &StepReply::Details::uses_stamp)) {
    std::string& marks = headers.emplace_back(kStampsHeader, "").second;
    for (const StepReply::Details& details : reply.details) marks += details.uses_stamp ? '1' : '0';
  }
  return headers;
}

void read_headers(const StepHeaders& headers, StepReply& reply) {
  // A leader of release 0.6.0 or earlier names no reason.
  std::optional<Reason> reason;
  for (const auto& [name, value] : headers) {
    if (name == kStepReasonHeader) reason = reason_named(value);
    if (name == kSchemaVersionHeader) reply.schema_version = decode_schema_version(value);
    if (name != kStampsHeader || value.size() != reply.details.size()) continue;
    reply.shows_stamps = true;
    for (std::size_t i = 0; i < value.size(); ++i) reply.details[i].uses_stamp = value[i] == '1';
  }
  if (reply.status != StepReply::Status::done)
    reply.error.reason = reason ? *reason : reason_of_stream_text(reply.error.text);
  reply.ticket = ticket_in(headers);
  reply.has_fixed_time = names_fixed_time(headers);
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
  const std::optional<Ticket> claim = step.claim;
  const bool wants_fixed_time = step.wants_fixed_time;
  convert(
      is_long, [step = std::move(step)] { return encode_step(step); },
      [this, claim, wants_fixed_time, terms = std::move(terms),
       done = std::move(done)](std::string body) mutable {
        wire::Forward request;
        request.kind = wire::ForwardKind::step;
        request.headers = std::move(terms.credentials);
        put_options(terms.options, request);
        if (claim) request.headers.emplace_back(kTicketHeader, encode_ticket(*claim));
        if (wants_fixed_time) request.headers.emplace_back(kFixedTimeHeader, "");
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
  StepHeaders headers;
  if (auto* const reply = std::get_if<wire::ForwardReply>(&*outcome)) {
    // The leader's API has turned it away, for example for lack of memory.
    if (reply->status != kStepServed) return done(without_outcome(retry, std::move(reply->body)));
    bytes = std::move(reply->body);
    position = position_in(*reply);
    headers = std::move(reply->headers);
  } else if (auto& result = std::get<Committed>(*outcome).result) {
    bytes = std::move(*result);
    position = Position{.index = std::get<Committed>(*outcome).index, .is_current = true};
  } else {
    return done(without_outcome(undecided, "the leader's response with a large result was lost"));
  }
  const bool is_long = bytes.size() >= kLongStepBytes();
  convert(
      is_long, [bytes = std::move(bytes)] { return decode_step_reply(bytes); },
      [position, headers = std::move(headers),
       then = std::move(done)](Result<StepReply> reply) mutable {
        if (reply) reply->position = position;
        if (reply) read_headers(headers, *reply);
        then(reply ? std::move(*reply) : without_outcome(undecided, std::move(reply).error().text));
      });
}

void StepLink::serve(wire::Forward request, bool may_write, std::shared_ptr<sql::Demand> demand,
                     std::move_only_function<void(wire::ForwardReply)> done) {
  StepFn respond = [this, done = std::move(done)](StepReply reply) mutable {
    const bool is_long = sql::is_long(reply.results) || reply.response.has_value();
    wire::ForwardReply response;
    response.status = reply.status == StepReply::Status::undecided ? wire::kUndecided : kStepServed;
    put_position(reply.position, response);
    for (auto& header : headers_of(reply)) response.headers.push_back(std::move(header));
    convert(
        is_long, [reply = std::move(reply)] { return encode_step_reply(reply); },
        [response = std::move(response), then = std::move(done)](std::string body) mutable {
          response.body = std::move(body);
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
      [this, claim = ticket_in(request.headers),
       wants_fixed_time = names_fixed_time(request.headers), terms = std::move(terms),
       respond = std::move(respond)](Result<Step> step) mutable {
        if (!step)
          return respond(without_outcome(StepReply::Status::failed, std::move(step).error().text));
        if (step->continues == 0) step->claim = claim;
        step->wants_fixed_time = wants_fixed_time;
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
