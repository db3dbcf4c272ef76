#include "api/hrana/endpoints.h"

#include <utility>

#include "api/hrana/commit_analysis.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/pipeline_run.h"
#include "api/hrana/sessions.h"
#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "base/hash.h"
#include "base/no_memory.h"
#include "base/rng.h"
#include "node/stream/streams.h"

namespace lockstep::api::hrana {
namespace {

using Parsed = std::expected<Pipeline, Failure>;

constexpr Rule kWriteRule{.all = {Permission::query, Permission::execute}};

void refuse(Exchange& exchange, const Failure& why) {
  exchange.responder.answer(error_response(why));
}

Endpoint endpoint_of(const Exchange& exchange) {
  const bool is_cursor = exchange.destination->route->path.ends_with("/cursor");
  return is_cursor ? Endpoint::cursor : Endpoint::pipeline;
}

Parsed parse_if_there_is_memory(const std::string& body, Endpoint endpoint) {
  Parsed parsed;
  if (if_there_is_memory([&] { parsed = parse_pipeline(body, endpoint); })) return parsed;
  return std::unexpected(
      failure(kUnavailable, "server busy: not enough memory to parse the request; retry later"));
}

Sessions& sessions_of(Context& context) {
  if (context.sessions != nullptr) return *context.sessions;
  auto random = context.options.secure_random;
  if (!random) {
    // A node leads in a later term after each restart, so it does not repeat its batons.
    random = [rng = Rng(hash64(context.self.value, context.node.core().term().value))]() mutable {
      return rng.next();
    };
  }
  context.sessions = std::make_shared<Sessions>(std::move(random));
  return *context.sessions;
}

// The digest leaves the baton out, so that a transaction may be run again with the same key.
std::optional<node::IdempotencyKey> key_for(const Exchange& exchange, const Pipeline& pipeline) {
  std::string key = key_of(exchange.request).value();
  if (key.empty()) return std::nullopt;
  return node::IdempotencyKey{std::move(key), hash64(exchange.user, pipeline.digest)};
}

Failure failure_of_baton(const Sessions::Lookup& lookup) {
  if (lookup.is_used)
    return failure(kBatonReused,
                   "the baton was already used by a request that may have taken effect; the "
                   "stream is closed, and an open transaction was rolled back");
  return failure(
      kStreamExpired,
      "the stream has expired: " +
          (lookup.reason.empty() ? "the leader does not know the baton" : lookup.reason) +
          "; the request was not executed, and an open transaction was rolled back");
}

// The stream is closed, so a request with this key that has not committed by now never will.
void answer_by_key(Context& context, ExchangePtr exchange, node::IdempotencyKey key) {
  auto done = [&context, exchange = std::move(exchange)](node::RequestEnd end) mutable {
    if (!end && end.error().kind == node::StreamError::Kind::busy && !context.leads())
      return serve_later(context, std::move(exchange), std::move(end.error().text));
    if (!end) return refuse(*exchange, failure_of(end.error()));
    if (*end) return exchange->responder.answer(repeated_response(endpoint_of(*exchange), **end));
    refuse(*exchange, failure(kStreamExpired,
                              "the stream has expired, and nothing was committed with this "
                              "Idempotency-Key; run the transaction again"));
  };
  context.node.streams().find_key({.key = std::move(key)}, std::nullopt,
                                  context.life.guard(std::move(done)));
}

void start(Context& context, ExchangePtr exchange, node::StreamId stream, Pipeline pipeline) {
  if (auto resolved = context.sessions->resolve_stored_sql(stream, pipeline); !resolved) {
    if (!pipeline.baton) context.node.streams().close(stream, "its first request was refused");
    return refuse(*exchange, resolved.error());
  }
  context.sessions->use_baton(stream);
  const Access* const access = context.options.access;
  node::StreamRequest request{
      .client = exchange->request.demand,
      .key = key_for(*exchange, pipeline),
      .may_write = access == nullptr || access->may(kWriteRule, exchange->user)};
  run_pipeline(std::move(exchange), stream, std::move(pipeline), std::move(request));
}

void open_stream(Context& context, ExchangePtr exchange, Pipeline pipeline) {
  Sessions& sessions = sessions_of(context);
  const auto id = std::make_shared<node::StreamId>();
  const Result<node::StreamId> stream = context.node.streams().open(
      {.user = exchange->user,
       .client = exchange->request.client ? *exchange->request.client : "",
       .on_closed = context.life.guard(
           [&sessions, id](const std::string& reason) { sessions.remove(*id, reason); })});
  if (!stream) return refuse(*exchange, failure(kUnavailable, stream.error().text));
  *id = *stream;
  sessions.add(*stream, exchange->user);
  start(context, std::move(exchange), *stream, std::move(pipeline));
}

void continue_stream(Context& context, ExchangePtr exchange, Pipeline pipeline) {
  node::Streams& streams = context.node.streams();
  const Sessions::Lookup lookup = sessions_of(context).find(*pipeline.baton, exchange->user);
  if (lookup.stream && !lookup.is_used && streams.is_open(*lookup.stream))
    return start(context, std::move(exchange), *lookup.stream, std::move(pipeline));
  // The client has lost a response, so it can never learn the stream's next baton.
  if (lookup.stream) streams.close(*lookup.stream, "one of its batons was used twice");
  if (auto key = key_for(*exchange, pipeline))
    return answer_by_key(context, std::move(exchange), std::move(*key));
  refuse(*exchange, failure_of_baton(lookup));
}

void parse_and_run(Context& context, ExchangePtr exchange) {
  auto parse = [endpoint = endpoint_of(*exchange)](const std::string& body) {
    return parse_if_there_is_memory(body, endpoint);
  };
  with_body(context, std::move(exchange), parse, [&context](ExchangePtr asked, Parsed pipeline) {
    if (!pipeline) return refuse(*asked, pipeline.error());
    if (!context.leads()) return pass_on(context, std::move(asked));
    asked->await_write();
    if (pipeline->baton) return continue_stream(context, std::move(asked), std::move(*pipeline));
    open_stream(context, std::move(asked), std::move(*pipeline));
  });
}

// If all clients may read, the request was let in without a look at its password. The password
// still decides whether it may write.
void identify_writer(Context& context, ExchangePtr exchange) {
  Access* const access = context.options.access;
  if (access == nullptr || !exchange->user.empty() || access->may(kWriteRule, {}))
    return parse_and_run(context, std::move(exchange));
  const std::optional<Login> login = login_of(exchange->request.headers);
  if (!login) return parse_and_run(context, std::move(exchange));
  access->ask(kWriteRule, login,
              context.life.guard([&context, user = login->user,
                                  exchange = std::move(exchange)](Access::Verdict verdict) mutable {
                if (verdict == Access::Verdict::busy)
                  return exchange->responder.answer(refusal(verdict, false));
                if (verdict == Access::Verdict::allowed) exchange->user = user;
                parse_and_run(context, std::move(exchange));
              }));
}

Failure failure_of_lost_reply(const Parsed& pipeline, const std::string& cause) {
  if (!pipeline && pipeline.error().code.name != kUnavailable.name) return pipeline.error();
  const bool in_transaction = pipeline && was_issued_in_transaction(pipeline->baton.value_or(""));
  if (!pipeline || may_commit(*pipeline, in_transaction))
    return failure(kOutcomeUnknown, cause + "; the request may or may not take effect");
  if (in_transaction)
    return failure(kTransactionAborted, cause + "; the transaction has no effect, so run it again");
  return failure(kUnavailable, cause + "; the request has no effect, so send it on a new stream");
}

}  // namespace

void serve_version(Context&, ExchangePtr exchange) {
  exchange->responder.answer(text_response(200, "Hrana over HTTP, with JSON encoding"));
}

void serve_pipeline(Context& context, ExchangePtr exchange) {
  if (const auto key = key_of(exchange->request); !key)
    return refuse(*exchange, failure(kInvalidRequest, key.error().text));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  identify_writer(context, std::move(exchange));
}

void answer_lost_reply(Context& context, ExchangePtr exchange, const Error& error) {
  auto judge = [endpoint = endpoint_of(*exchange),
                cause = error.code == Errc::unknown ? "the leader changed before it responded"
                                                    : error.text](const std::string& body) {
    return failure_of_lost_reply(parse_if_there_is_memory(body, endpoint), cause);
  };
  with_body(context, std::move(exchange), std::move(judge),
            [](ExchangePtr asked, const Failure& why) { refuse(*asked, why); });
}

Responder with_protocol_errors(Responder responder) {
  return Responder([inner = std::move(responder)](Response&& response) mutable {
    inner.answer(in_protocol_form(std::move(response)));
  });
}

}  // namespace lockstep::api::hrana
