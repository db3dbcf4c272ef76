#include "api/hrana/between_nodes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "api/request/access.h"
#include "api/request/aside.h"
#include "api/request/client_options.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/session_headers.h"
#include "base/instruments.h"
#include "base/outcome_texts.h"
#include "node/stream/streams.h"

namespace lockstep::api::hrana {
namespace {

// The owner first reports a request that is still running within 2 s, and then every second.
constexpr Tunable<Duration> kOwnerSilenceMax{"hrana_owner_timeout", milliseconds(2'500)};
// It reports nothing while the request is on its way, so a long body gets a second for each 4 MiB.
constexpr unsigned kBytesPerSecondLog2 = 22;

constexpr char kForOwnerHeader[] = "lockstep-for-owner";
// The response of an owner that lacks the stream. Its body is LostStream::cause.
constexpr unsigned kStreamMissing = 299;
constexpr char kUnusedHeader[] = "lockstep-baton-unused";
constexpr char kEndedHeader[] = "lockstep-transaction-ended";

void on_owner_reply(ExchangePtr exchange, const NodeId& owner, Result<wire::ForwardReply> reply,
                    LostFn on_lost) {
  if (!reply && reply.error().code == Errc::busy)
    return exchange->responder.answer(refusal_response(reply.error().text));
  if (!reply) {
    const bool is_silent = reply.error().code == Errc::timeout;
    return on_lost(std::move(exchange),
                   {.cause = fmt::format("node {} {}", owner.value,
                                         is_silent ? "does not respond" : "no longer serves it"),
                    .may_run = is_silent});
  }
  if (reply->status == kStreamMissing) {
    const std::string* const named = find_header(reply->headers, kReasonHeader);
    const Reason reason =
        named != nullptr ? reason_named(*named) : reason_of_stream_text(reply->body);
    return on_lost(std::move(exchange),
                   {.cause = std::move(reply->body),
                    .is_unused = find_header(reply->headers, kUnusedHeader) != nullptr,
                    .is_ended = find_header(reply->headers, kEndedHeader) != nullptr,
                    .reason = reason});
  }
  exchange->responder.answer({.status = reply->status,
                              .headers = std::move(reply->headers),
                              .body = std::move(reply->body)});
}

wire::ForwardReply step_refused(std::string why) {
  wire::ForwardReply reply;
  reply.status = 503;
  reply.body = std::move(why);
  return reply;
}

// A step counts as a forwarded request does: its body, and the commands decoded from it.
void admit_step(Context& context, wire::Forward request, bool may_write,
                std::shared_ptr<sql::Demand> demand,
                std::move_only_function<void(wire::ForwardReply)> done) {
  std::shared_ptr<void> memory;
  if (context.options.take_memory && request.body.size() >= context.options.counted_from) {
    const std::uint64_t bytes = std::uint64_t{2} * request.body.size();
    memory = context.options.take_memory(bytes, MemoryFor::request);
    if (memory == nullptr)
      return done(step_refused(
          fmt::format("server busy: the statement needs {} MiB, more than is free in the leader's "
                      "memory budget (-max-memory); retry later",
                      (bytes >> 20U) + 1)));
  }
  context.node.streams().serve_step(
      std::move(request), may_write, std::move(demand),
      [memory = std::move(memory), done = std::move(done)](wire::ForwardReply reply) mutable {
        done(std::move(reply));
      });
}

}  // namespace

Headers credentials_of(const Exchange& exchange) {
  // A password that this node has checked goes no further.
  if (!exchange.user.empty()) return {{kUserHeader, exchange.user}};
  Headers credentials;
  // Only another node may name the user.
  for (const auto& header : exchange.request.headers)
    if (header.first == "authorization" || (exchange.forwarded && header.first == kUserHeader))
      credentials.push_back(header);
  return credentials;
}

void ask_owner(Context& context, ExchangePtr exchange, NodeId owner, LostFn on_lost) {
  auto send = [&context, owner = std::move(owner), on_lost = std::move(on_lost)](
                  ExchangePtr asked, std::string body) mutable {
    const Duration limit =
        kOwnerSilenceMax() + seconds(static_cast<std::int64_t>(body.size() >> kBytesPerSecondLog2));
    wire::Forward forward;
    forward.method = asked->request.method;
    forward.target = asked->request.target;
    forward.headers = credentials_of(*asked);
    if (std::string key = key_of(asked->request).value(); !key.empty())
      forward.headers.emplace_back("idempotency-key", std::move(key));
    for (const auto& header : asked->request.headers)
      if (header.first == kOptionsHeader || header.first == kReadLevelHeader ||
          header.first == kPositionHeader)
        forward.headers.push_back(header);
    forget_position(*asked);
    forward.body = std::move(body);
    context.options.counters->passed_on(asked->route);
    auto demand = asked->request.demand;
    auto done = [owner, asked = std::move(asked),
                 on_lost = std::move(on_lost)](Result<wire::ForwardReply> reply) mutable {
      on_owner_reply(std::move(asked), owner, std::move(reply), std::move(on_lost));
    };
    context.node.forward_to(owner, std::move(forward), limit, context.life.guard(std::move(done)),
                            std::move(demand));
  };
  // The body is copied, because it is needed again if the stream is lost.
  with_body(
      context, std::move(exchange), [](const std::string& body) { return body; }, std::move(send));
}

void mark_kind(wire::Forward& request) {
  std::erase_if(request.headers, [](const auto& each) { return each.first == kForOwnerHeader; });
  if (request.kind == wire::ForwardKind::to_owner)
    request.headers.emplace_back(kForOwnerHeader, "");
}

bool is_for_owner(const Exchange& exchange) {
  return exchange.forwarded && find_header(exchange.request.headers, kForOwnerHeader) != nullptr;
}

Response stream_missing(const LostStream& lost) {
  Response response{.status = kStreamMissing, .headers = {}, .body = lost.cause};
  if (lost.is_unused) response.headers.emplace_back(kUnusedHeader, "");
  if (lost.is_ended) response.headers.emplace_back(kEndedHeader, "");
  response.headers.emplace_back(kReasonHeader, name_of(lost.reason));
  return response;
}

void serve_step(Context& context, wire::Forward request, std::shared_ptr<sql::Demand> demand,
                std::move_only_function<void(wire::ForwardReply)> done) {
  Access* const access = context.options.access;
  const std::string* const user = find_header(request.headers, kUserHeader);
  const bool may_write = access == nullptr || access->may(kWriteRule, user != nullptr ? *user : "");
  std::optional<Login> login = may_write ? std::nullopt : login_of(request.headers);
  if (!login)
    return admit_step(context, std::move(request), may_write, std::move(demand), std::move(done));
  auto judged = [&context, request = std::move(request), demand = std::move(demand),
                 done = std::move(done)](Access::Verdict verdict) mutable {
    if (verdict == Access::Verdict::busy)
      return done(step_refused("server busy: too many passwords wait to be checked; retry later"));
    admit_step(context, std::move(request), verdict == Access::Verdict::allowed, std::move(demand),
               std::move(done));
  };
  access->ask(kWriteRule, std::move(login), context.life.guard(std::move(judged)));
}

}  // namespace lockstep::api::hrana
