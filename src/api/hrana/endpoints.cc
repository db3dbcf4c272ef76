#include "api/hrana/endpoints.h"

#include <memory>
#include <utility>

#include "api/hrana/baton.h"
#include "api/hrana/between_nodes.h"
#include "api/hrana/commit_analysis.h"
#include "api/hrana/lost_stream.h"
#include "api/hrana/pipeline.h"
#include "api/hrana/pipeline_run.h"
#include "api/hrana/repeated_response.h"
#include "api/hrana/sessions.h"
#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/client_options.h"
#include "api/request/forwarding.h"
#include "api/request/identity.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "api/request/session_headers.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "base/no_memory.h"
#include "base/rng.h"
#include "node/stream/streams.h"

namespace lockstep::api::hrana {
namespace {

// A COMMIT that takes longer has met a fault, and its retry asks the leader instead.
constexpr Duration kEmptyCommitAwaited = seconds(2);

using Parsed = std::expected<Pipeline, Failure>;

void refuse(Exchange& exchange, const Failure& why) {
  exchange.responder.answer(error_response(why));
}

Endpoint endpoint_of(const Exchange& exchange) {
  return endpoint_at(exchange.destination->route->path);
}

// The function may run on a worker.
auto parser_for(const Exchange& exchange) {
  return
      [endpoint = endpoint_of(exchange),
       has_claims = client_options_of(exchange.request).claims](const std::string& body) -> Parsed {
        Parsed parsed;
        if (if_there_is_memory([&] { parsed = parse_pipeline(body, endpoint, has_claims); }))
          return parsed;
        return std::unexpected(failure(
            kUnavailable, "server busy: not enough memory to parse the request; retry later"));
      };
}

Sessions& sessions_of(Context& context) {
  if (context.sessions != nullptr) return *context.sessions;
  auto random = context.options.secure_random;
  if (!random) {
    // The time keeps a node from repeating its batons after a restart.
    const auto now = static_cast<std::uint64_t>(context.clock.wall().unix_ms);
    random = [rng = Rng(hash64(context.self.value, now))]() mutable { return rng.next(); };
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

bool has_key(const Exchange& exchange) {
  return !key_of(exchange.request).value().empty();
}

bool is_relayed(const Exchange& exchange) {
  return exchange.forwarded && !is_for_owner(exchange) &&
         exchange.context.node.cluster_version() >= wire::kAttemptsVersion;
}

// This node's users file counts only while it leads. The leader checks every step it is sent.
node::StreamRequest request_of(const Exchange& exchange, const Pipeline& pipeline) {
  const Access* const access = exchange.context.options.access;
  return {.client = exchange.request.demand,
          .key = key_for(exchange, pipeline),
          .may_write = access == nullptr || access->may(kWriteRule, exchange.user),
          .credentials = credentials_of(exchange),
          .is_relayed = is_relayed(exchange),
          .read_session = exchange.read_session,
          .claim = pipeline.claim};
}

// The lookup fences the baton's stream, so a request with this key that has not committed by now
// never will. Precondition: a baton has an owner.
void answer_by_key(Context& context, ExchangePtr exchange, const Pipeline& pipeline,
                   std::optional<Baton> baton, Reason reason) {
  node::Streams& streams = context.node.streams();
  if (!streams.can_own()) return pass_on(context, std::move(exchange));
  node::StreamRequest request = request_of(*exchange, pipeline);
  const auto stream = baton ? std::optional(baton->owner->stream) : std::nullopt;
  auto done = [&context, &streams, exchange = std::move(exchange), baton = std::move(baton), reason,
               outline = outline_of(pipeline)](node::RequestEnd end) mutable {
    if (!end && end.error().kind == node::StreamError::Kind::busy && !streams.can_own())
      return serve_later(context, std::move(exchange), std::move(end.error().text));
    if (!end)
      return refuse(*exchange, failure_of(end.error(), client_options_of(exchange->request)));
    if (*end)
      return exchange->responder.answer(
          repeated_response(sessions_of(context), *exchange, outline, baton, **end));
    refuse(*exchange, failure(kStreamExpired,
                              "the stream has expired, and nothing was committed with this "
                              "Idempotency-Key; run the transaction again",
                              reason));
  };
  streams.find_key(std::move(request), stream, context.life.guard(std::move(done)));
}

// The lookup may be refused, passed on or retried, and each of those has errors that would claim
// that the request had no effect.
void doubt_errors(Exchange& exchange, std::string cause) {
  std::shared_ptr<Outlet> outlet = exchange.responder.outlet();
  exchange.responder = Responder(
      [inner = std::move(exchange.responder),
       cause = std::move(cause)](Response&& response) mutable {
        inner.answer(unknown_unless_settled(std::move(response), cause));
      },
      std::move(outlet));
}

void answer_lost_stream(Context& context, ExchangePtr exchange, Pipeline pipeline, Baton baton,
                        LostStream lost) {
  forget_position(*exchange);
  if (is_for_owner(*exchange)) return exchange->responder.answer(stream_missing(lost));
  const Reason reason = lost.reason == Reason::none ? Reason::fault : lost.reason;
  if (has_key(*exchange)) {
    if (lost.may_run) doubt_errors(*exchange, lost.cause);
    return answer_by_key(context, std::move(exchange), pipeline, std::move(baton), reason);
  }
  const bool is_long = exchange->request.body.size() >= kOffloadBytes();
  auto render = [pipeline = std::move(pipeline), baton = std::move(baton), lost = std::move(lost),
                 nonce = sessions_of(context).draw_nonce(), user = exchange->user,
                 options = client_options_of(exchange->request)] {
    RefusedPipeline refused = refuse_pipeline(pipeline, baton, lost, options);
    std::optional<std::string> next;
    if (refused.next) {
      refused.next->nonce = nonce;
      next = encode_baton(*refused.next, user);
    }
    return refused.body.take(response_head(pipeline.endpoint, next));
  };
  work_then(context, is_long, std::move(render),
            [exchange = std::move(exchange), reason](std::string body) {
              Response response = json_response(200, std::move(body));
              response.headers.emplace_back(kReasonHeader, name_of(reason));
              if (client_options_of(exchange->request).loss)
                response.headers.emplace_back("X-Lockstep-Stream", "lost");
              exchange->responder.answer(std::move(response));
            });
}

// Returns false if the pipeline was refused. Its baton then stays valid.
bool start(Context& context, ExchangePtr exchange, node::StreamId stream, Pipeline pipeline,
           std::optional<Baton> baton) {
  if (auto resolved = context.sessions->resolve_stored_sql(stream, pipeline); !resolved) {
    refuse(*exchange, resolved.error());
    return false;
  }
  if (baton && !pipeline.claim)
    context.sessions->use_baton(stream, *baton, ends_transaction(pipeline));
  node::StreamRequest request = request_of(*exchange, pipeline);
  // The node that relayed the first request sends the later ones to the owner that the baton names.
  if (is_for_owner(*exchange)) request.is_relayed = context.sessions->is_relayed(stream);
  run_pipeline(std::move(exchange), stream, std::move(pipeline), std::move(baton),
               std::move(request));
  return true;
}

// `baton` is portable, if there is one.
void open_stream(Context& context, ExchangePtr exchange, Pipeline pipeline,
                 std::optional<Baton> baton) {
  node::Streams& streams = context.node.streams();
  if (!streams.can_own()) return pass_on(context, std::move(exchange));
  Sessions& sessions = sessions_of(context);
  const auto id = std::make_shared<node::StreamId>();
  const Result<node::StreamId> stream = streams.open(
      {.user = exchange->user,
       .client = exchange->request.client ? *exchange->request.client : "",
       .on_closed = context.life.guard([&sessions, id](const node::StreamError& why) {
         sessions.remove(*id, why.text, why.reason);
       })},
      baton ? baton->state : sql::StreamState{}, error_of_loss(baton ? baton->loss : Loss::none));
  if (!stream) return refuse(*exchange, failure(kUnavailable, stream.error().text));
  *id = *stream;
  sessions.add(*stream, exchange->user, is_relayed(*exchange));
  if (!start(context, std::move(exchange), *stream, std::move(pipeline), std::move(baton)))
    streams.close(*stream, "its first request was refused");
}

// A claim has the baton with which its transaction began. That is spent, and only gives the new
// stream its PRAGMAs and counters.
void open_claim(Context& context, ExchangePtr exchange, Pipeline pipeline) {
  if (context.node.cluster_version() < wire::kClaimsVersion)
    return refuse(*exchange, failure(kClaimRefused,
                                     "claims need cluster version 4, and nothing has run; continue "
                                     "with the transaction's baton"));
  auto baton = pipeline.baton ? decode_baton(*pipeline.baton, exchange->user) : std::nullopt;
  if (has_key(*exchange) || (pipeline.baton && (!baton || baton->owner || baton->in_transaction)))
    return refuse(*exchange,
                  failure(kClaimRefused,
                          "a claim must have no Idempotency-Key, and no baton but one of a stream "
                          "without a transaction, TEMP objects or stored SQL; nothing has run"));
  open_stream(context, std::move(exchange), std::move(pipeline), std::move(baton));
}

Failure failure_of_spent(const Sessions::Spent& spent) {
  if (spent.was_used)
    return failure(kBatonReused,
                   "the baton was already used by a request that may have taken effect; a "
                   "transaction that this request left open was rolled back",
                   spent.reason);
  return failure(kStreamExpired,
                 "the stream has expired: " + spent.cause +
                     "; the request was not executed, and an open transaction was rolled back",
                 spent.reason);
}

// The client has lost a response, so it can never learn the stream's next baton.
void close_after_reuse(Context& context, node::StreamId stream, const Baton& baton) {
  node::Streams& streams = context.node.streams();
  if (!sessions_of(context).was_last_used(stream, baton)) return;
  if (!streams.is_autocommit(stream)) LOCKSTEP_DEFENCE(reused_baton_ends_transaction);
  streams.close(stream, "one of its batons was used twice");
}

// Returns false unless the request is the retry of an empty commit that is running here, or has
// succeeded. The lookup of its key would find nothing, and the client would repeat the transaction.
bool answer_empty_commit(Context& context, Exchange& exchange, const Pipeline& pipeline,
                         const Baton& baton) {
  const std::optional<node::IdempotencyKey> key = key_for(exchange, pipeline);
  if (!key) return false;
  Sessions& sessions = sessions_of(context);
  const EmptyCommits::Id id(baton, *key);
  if (const auto success = sessions.empty_commits().success_of(id)) {
    forget_position(exchange);
    close_after_reuse(context, baton.owner->stream, baton);
    exchange.responder.answer(repeated_response(sessions, exchange, pipeline, baton, *success));
    return true;
  }
  const std::optional<TimePoint> since = sessions.empty_commits().running_since(id);
  if (!since || context.clock.now() - *since >= kEmptyCommitAwaited) return false;
  forget_position(exchange);
  refuse(exchange, failure(kOutcomeUnknown,
                           "an earlier attempt of this COMMIT is still running; send the request "
                           "again, with the same baton and Idempotency-Key"));
  return true;
}

// Continues a stream that its baton holds, or that this node owns or has owned.
void continue_here(Context& context, ExchangePtr exchange, Pipeline pipeline, Baton baton) {
  node::Streams& streams = context.node.streams();
  Sessions& sessions = sessions_of(context);
  if (const auto stream = sessions.stream_of(baton, exchange->user)) {
    if (streams.is_open(*stream)) {
      start(context, std::move(exchange), *stream, std::move(pipeline), std::move(baton));
      return;
    }
    sessions.expire(*stream, "the server is closing it");
  }
  if (baton.owner && answer_empty_commit(context, *exchange, pipeline, baton)) return;
  LostStream lost{.cause = "node " + context.self.value + " no longer has it"};
  if (Sessions::Spent* const found = sessions.find_spent(baton, exchange->user)) {
    if (found->was_used) forget_position(*exchange);
    // With a key, the outcome of the earlier request can be told instead.
    const bool reports = !has_key(*exchange) && !std::exchange(found->is_reported, true);
    const Sessions::Spent spent = *found;
    found->is_ended = found->is_ended || ends_transaction(pipeline);
    close_after_reuse(context, spent.stream, baton);
    if (reports) return refuse(*exchange, failure_of_spent(spent));
    lost = {.cause = spent.was_used ? "one of its batons was used twice" : spent.cause,
            .is_unused = !spent.was_used,
            .is_ended = spent.is_ended,
            .reason = spent.reason};
  }
  if (!baton.owner)
    return open_stream(context, std::move(exchange), std::move(pipeline), std::move(baton));
  answer_lost_stream(context, std::move(exchange), std::move(pipeline), std::move(baton),
                     std::move(lost));
}

void continue_stream(Context& context, ExchangePtr exchange, Pipeline pipeline) {
  std::optional<Baton> baton = decode_baton(*pipeline.baton, exchange->user);
  if (!baton) {
    // A leader of release 0.2.0 has batons of its own, and only the leader can tell.
    if (!is_for_owner(*exchange) && !context.node.streams().can_own())
      return pass_on(context, std::move(exchange));
    if (has_key(*exchange))
      return answer_by_key(context, std::move(exchange), pipeline, std::nullopt, Reason::fault);
    return refuse(*exchange, failure(kStreamExpired,
                                     "the stream has expired: the baton is malformed, another "
                                     "user's, or from an older release; the request was not "
                                     "executed, so open a new stream"));
  }
  if (!baton->owner || baton->owner->node == context.self || is_for_owner(*exchange))
    return continue_here(context, std::move(exchange), std::move(pipeline), std::move(*baton));
  NodeId owner = baton->owner->node;
  ask_owner(context, std::move(exchange), std::move(owner),
            [&context, pipeline = std::move(pipeline), baton = std::move(*baton)](
                ExchangePtr asked, LostStream lost) mutable {
              answer_lost_stream(context, std::move(asked), std::move(pipeline), std::move(baton),
                                 std::move(lost));
            });
}

// Below cluster version 2, all streams are the leader's.
bool belongs_to_leader(const Context& context, const Exchange& exchange) {
  if (context.leads() || is_for_owner(exchange)) return false;
  return exchange.params.redirect || context.node.cluster_version() < wire::kAttemptsVersion;
}

void parse_and_run(Context& context, ExchangePtr exchange) {
  auto parse = parser_for(*exchange);
  with_body(context, std::move(exchange), parse, [&context](ExchangePtr asked, Parsed pipeline) {
    if (!pipeline) return refuse(*asked, pipeline.error());
    if (belongs_to_leader(context, *asked)) return pass_on(context, std::move(asked));
    asked->await_write();
    if (pipeline->claim) return open_claim(context, std::move(asked), std::move(*pipeline));
    if (pipeline->baton) return continue_stream(context, std::move(asked), std::move(*pipeline));
    open_stream(context, std::move(asked), std::move(*pipeline), std::nullopt);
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

// The response gets an index for the client's keys (sql/idempotency/dated_key.h). A node that
// serves the request for this one, or serves it again, has a later index, which stays.
void report_index(Exchange& exchange, LogIndex applied) {
  static constexpr char kIndexHeader[] = "X-Lockstep-Index";
  std::shared_ptr<Outlet> outlet = exchange.responder.outlet();
  exchange.responder = Responder(
      [inner = std::move(exchange.responder), applied](Response&& response) mutable {
        if (find_header(response.headers, kIndexHeader) == nullptr)
          response.headers.emplace_back(kIndexHeader, to_string(applied));
        inner.answer(std::move(response));
      },
      std::move(outlet));
}

// The code is kUnavailable only for a request outside a transaction that has had no effect.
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
  if (const Status begun = begin_read_session(*exchange); !begun)
    return refuse(*exchange, failure(kInvalidRequest, begun.error().text));
  if (const auto key = key_of(exchange->request); !key)
    return refuse(*exchange, failure(kInvalidRequest, key.error().text));
  if (const auto other = check_cluster(context, exchange->request))
    return refuse(*exchange,
                  failure(other->is_certain ? kWrongCluster : kUnavailable, other->message));
  if (client_options_of(exchange->request).index) report_index(*exchange, context.node.applied());
  exchange->is_write = true;
  if (belongs_to_leader(context, *exchange)) return pass_on(context, std::move(exchange));
  identify_writer(context, std::move(exchange));
}

void answer_lost_reply(Context& context, ExchangePtr exchange, const Error& error) {
  auto parse = parser_for(*exchange);
  const bool has_lost_leader = error.code == Errc::unknown;
  auto answer = [&context, has_lost_leader,
                 cause = has_lost_leader ? "the leader changed before it responded" : error.text](
                    ExchangePtr asked, Parsed pipeline) {
    const bool has_baton = pipeline && pipeline->baton && !has_key(*asked);
    auto baton = has_baton ? decode_baton(*pipeline->baton, asked->user) : std::nullopt;
    if (baton && baton->in_transaction)
      return answer_lost_stream(context, std::move(asked), std::move(*pipeline), std::move(*baton),
                                {.cause = cause});
    // If it has had no effect, a failover only delays a request that opens a stream. A baton may
    // have been spent.
    const bool may_start_again =
        has_lost_leader && pipeline && !pipeline->baton && survives_failover(context, *asked);
    const bool is_long = asked->request.body.size() >= kOffloadBytes();
    work_then(
        context, is_long,
        [pipeline = std::move(pipeline), cause] { return failure_of_lost_reply(pipeline, cause); },
        [&context, may_start_again, cause, asked = std::move(asked)](const Failure& why) mutable {
          if (may_start_again && why.code.name == kUnavailable.name)
            return serve_later(context, std::move(asked), cause);
          refuse(*asked, why);
        });
  };
  with_body(context, std::move(exchange), parse, std::move(answer));
}

Responder with_protocol_errors(Responder responder) {
  std::shared_ptr<Outlet> outlet = responder.outlet();
  return Responder(
      [inner = std::move(responder)](Response&& response) mutable {
        inner.answer(in_protocol_form(std::move(response)));
      },
      std::move(outlet));
}

}  // namespace lockstep::api::hrana
