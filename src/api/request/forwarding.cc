#include "api/request/forwarding.h"

#include <algorithm>
#include <variant>

#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/long_answers.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "api/request/session_headers.h"
#include "base/bugs.h"
#include "base/instruments.h"
#include "sql/answer_codec.h"

namespace lockstep::api {
namespace {

// A change of leader takes a few election timeouts; these waits add up to 1.6 seconds. A request
// that survives a failover goes on for node::kLeaderWait instead.
constexpr Tunable<unsigned> kAttemptsMax{"forward_attempts", 8};
constexpr Tunable<Duration> kRetryDelay{"forward_retry_delay", milliseconds(50)};
constexpr Tunable<Duration> kRetryDelayMax{"forward_retry_delay_max", milliseconds(250)};

TimePoint deadline_of(const Exchange& exchange) {
  return exchange.started + exchange.params.timeout;
}

bool has_results(const Exchange& exchange) {
  const Route& route = *exchange.destination->route;
  return route.path.starts_with("/db/") || is_hrana(route);
}

// Only /db/query is known to be a read before the leader has seen it.
bool may_commit(const Exchange& exchange) {
  return exchange.destination->route->path != "/db/query";
}

// The pause before the next try, or nullopt if there is none. The time without a leader and the
// time for which a leader refuses the request are limited separately.
std::optional<Duration> next_pause(const Context& context, Exchange& exchange) {
  const Duration backoff = std::min(kRetryDelay() * exchange.attempts, kRetryDelayMax());
  if (!survives_failover(context, exchange))
    return exchange.attempts < kAttemptsMax() ? std::optional(backoff) : std::nullopt;
  if (const auto leaderless = context.node.leaderless_for()) {
    exchange.attempts = 0;
    exchange.retrying_since.reset();
    if (*leaderless >= node::kLeaderWait || exchange.client_left()) return std::nullopt;
    return kRetryDelay();
  }
  const TimePoint now = context.clock.now();
  if (!exchange.retrying_since) exchange.retrying_since = now;
  if (now - *exchange.retrying_since >= node::kLeaderWait) return std::nullopt;
  return backoff;
}

// Serves the request from the start, after a pause: meanwhile this node may have become the leader
// itself. Nothing was executed so far.
void try_again(Context& context, ExchangePtr exchange, std::string_view why) {
  const std::optional<Duration> pause = next_pause(context, *exchange);
  const TimePoint due = context.clock.now() + pause.value_or(Duration::zero());
  if (!pause || due >= deadline_of(*exchange))
    return exchange->responder.answer(refusal_response(why));
  auto serve = [&context, exchange = std::move(exchange)]() mutable {
    // Without a leader the request would only be parsed again.
    if (survives_failover(context, *exchange) && context.node.leaderless_for())
      return try_again(context, std::move(exchange), kLeaderNotFound);
    const Serve endpoint = exchange->serve;
    endpoint(context, std::move(exchange));
  };
  if (context.options.turns == nullptr) return serve();
  context.options.turns->at(due, context.life.guard(std::move(serve)));
}

Response passed_back(wire::ForwardReply reply) {
  return {
      .status = reply.status, .headers = std::move(reply.headers), .body = std::move(reply.body)};
}

// Whether the leader executed it is not known.
void undecided(Context& context, ExchangePtr exchange, const Error& error) {
  if (LOCKSTEP_BUG(forward_retried) && exchange->is_write && !exchange->sent_again) {
    exchange->sent_again = true;
    return pass_on(context, std::move(exchange));
  }
  if (const auto answer_lost_reply = exchange->destination->route->answer_lost_reply)
    return answer_lost_reply(context, std::move(exchange), error);
  // The leader waits for that as long as this node waits for the leader.
  if (!exchange->is_write && error.code == Errc::timeout &&
      context.node.applied().value < exchange->params.min_index)
    return exchange->responder.answer(refusal_response(kMinIndexTimeout));
  // Where no statements are answered, the status alone says how it went.
  auto verdict = exchange->is_write || !has_results(*exchange) ? verdict_on_write(error)
                                                               : verdict_on_read(error);
  if (!has_results(*exchange)) return exchange->responder.answer(text_response(500, verdict.text));
  exchange->responder.answer(
      error_envelope(context, *exchange, std::move(verdict.text), verdict.outcome));
}

// `asked`: who led when it was sent.
void on_reply(Context& context, ExchangePtr exchange, const std::optional<NodeId>& asked,
              Result<wire::ForwardReply> reply) {
  if (reply && reply->status == kReadItYourself) {
    exchange->read_at = read_at(reply->headers);
    const Serve endpoint = exchange->serve;
    if (exchange->read_at) return endpoint(context, std::move(exchange));
  }
  if (reply && !reply->not_leader) {
    return exchange->responder.answer(passed_back(std::move(*reply)));
  }
  if (reply) return try_again(context, std::move(exchange), kLeaderNotFound);
  switch (reply.error().code) {
    case Errc::not_leader:
    case Errc::no_leader:
      return try_again(context, std::move(exchange), kLeaderNotFound);
    case Errc::busy:
    case Errc::refused:
    case Errc::out_of_service:
      return exchange->responder.answer(refusal_response(reply.error().text));
    default:
      if (const auto observed_outcome = exchange->destination->route->observed_outcome) {
        if (auto response = observed_outcome(context, *exchange, asked))
          return exchange->responder.answer(std::move(*response));
      }
      return undecided(context, std::move(exchange), reply.error());
  }
}

// The leader has committed the request, but its reply was lost.
void answer_from_log(Context& context, ExchangePtr exchange, const node::Committed& committed) {
  if (LOCKSTEP_BUG(forwarded_write_doubled))
    return try_again(context, std::move(exchange), kLeaderNotFound);
  node::Answer answer{.result = {}, .raft_index = committed.index};
  if (auto result = sql::decode_answer(committed.result.value_or(""))) {
    answer.result = std::move(*result);
  } else {
    answer.result.error =
        "the request was executed (some statements may have failed), but the leader's reply was "
        "lost, and the results are too large for the log. It was committed by log entry " +
        to_string(committed.index) + "; do not repeat it";
  }
  answer_results(context, std::move(exchange), std::move(answer));
}

void on_settled(Context& context, ExchangePtr exchange, node::AttemptOutcome outcome) {
  if (!outcome && outcome.error().code == Errc::refused)
    return try_again(context, std::move(exchange), kLeaderNotFound);
  if (!outcome)
    return on_reply(context, std::move(exchange), {}, std::unexpected(std::move(outcome).error()));
  if (const auto* committed = std::get_if<node::Committed>(&*outcome))
    return answer_from_log(context, std::move(exchange), *committed);
  on_reply(context, std::move(exchange), {}, std::get<wire::ForwardReply>(std::move(*outcome)));
}

wire::Forward forward_of(const Exchange& exchange, std::string body) {
  const Request& request = exchange.request;
  wire::Forward forward;
  forward.method = request.method;
  forward.target = request.target;
  // If this node has checked the password, that goes no further.
  const bool is_judged = !exchange.user.empty();
  for (const auto& header : request.headers)
    if ((header.first != kUserHeader || LOCKSTEP_BUG(forwarded_user_forged)) &&
        (!is_judged || header.first != "authorization"))
      forward.headers.push_back(header);
  if (is_judged) forward.headers.emplace_back(kUserHeader, exchange.user);
  forward.body = std::move(body);
  return forward;
}

void send(Context& context, ExchangePtr exchange, std::string body) {
  // A write takes as long as it takes, unless its client has set a limit.
  const bool is_write = exchange->is_write && has_results(*exchange);
  const bool is_unlimited = is_write && !exchange->params.has_timeout;
  const Duration left =
      is_unlimited ? exchange->params.timeout : deadline_of(*exchange) - context.clock.now();
  if (is_write) exchange->await_write();
  context.options.counters->passed_on(exchange->route);
  forget_position(*exchange);
  auto forward = forward_of(*exchange, std::move(body));
  auto demand = exchange->request.demand;
  const auto limit = is_unlimited ? node::ForwardLimit::silence : node::ForwardLimit::total;
  if (survives_failover(context, *exchange) && !is_hrana(*exchange->destination->route) &&
      !LOCKSTEP_BUG(forward_retried)) {
    node::AttemptTerms terms{.timeout = left,
                             .limit = limit,
                             .may_commit = may_commit(*exchange),
                             .demand = std::move(demand)};
    auto done = [&context, exchange = std::move(exchange)](node::AttemptOutcome outcome) mutable {
      on_settled(context, std::move(exchange), std::move(outcome));
    };
    return context.node.attempt(std::move(forward), std::move(terms),
                                context.life.guard(std::move(done)));
  }
  context.node.forward(std::move(forward), left,
                       context.life.guard([&context, asked = context.node.core().leader(),
                                           exchange = std::move(exchange)](
                                              Result<wire::ForwardReply> reply) mutable {
                         on_reply(context, std::move(exchange), asked, std::move(reply));
                       }),
                       std::move(demand), limit);
}

}  // namespace

void pass_on(Context& context, ExchangePtr exchange) {
  if (exchange->forwarded) return exchange->responder.answer(empty_response(kMisdirected));
  const bool knows_leader = context.node.core().leader() && !context.node.leaderless_for();
  if (exchange->params.redirect) {
    return exchange->responder.answer(
        redirect_response(knows_leader ? context.node.status().leader_api_addr : "",
                          *parse_target(exchange->request.target)));
  }
  const bool first = exchange->attempts++ == 0;
  if (!knows_leader) {
    if (first) return await_leader(context, std::move(exchange));
    return try_again(context, std::move(exchange), kLeaderNotFound);
  }
  // A copy: a refusal by the other side leaves it to be sent elsewhere.
  with_body(
      context, std::move(exchange), [](const std::string& body) { return body; },
      [&context](ExchangePtr asked, std::string body) {
        send(context, std::move(asked), std::move(body));
      });
}

void serve_later(Context& context, ExchangePtr exchange, std::string why) {
  if (exchange->forwarded) return exchange->responder.answer(empty_response(kMisdirected));
  ++exchange->attempts;
  try_again(context, std::move(exchange), why);
}

void await_leader(Context& context, ExchangePtr exchange) {
  if (!survives_failover(context, *exchange))
    return exchange->responder.answer(refusal_response(kLeaderNotFound));
  try_again(context, std::move(exchange), kLeaderNotFound);
}

// Waiting takes timers.
bool survives_failover(const Context& context, const Exchange& exchange) {
  return is_sql(*exchange.destination->route) && context.options.turns != nullptr &&
         context.node.cluster_version() >= wire::kAttemptsVersion;
}

Response redirect_response(const std::string& leader_api_addr, const Target& target) {
  if (leader_api_addr.empty())
    return with_outcome(text_response(500, kLeaderNotFound), {Effect::none});
  Response response = empty_response(301);
  std::string location = leader_api_addr + target.path;
  if (!target.raw_query.empty()) location += "?" + target.raw_query;
  response.headers.emplace_back("Content-Type", "application/json; charset=utf-8");
  response.headers.emplace_back("Location", std::move(location));
  return response;
}

}  // namespace lockstep::api
