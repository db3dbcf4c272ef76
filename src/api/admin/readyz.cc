// GET /readyz: may traffic be sent here? The lines are rqlite's to the byte, failures included
// (they too begin with [+]).
#include "api/admin/cluster.h"
#include "api/json/json_request.h"
#include "api/request/replies.h"
#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Duration kDatabaseWait = seconds(1);
// A node that has found its leader has mostly caught up a moment later: worth the wait to whoever
// would otherwise ask again. Long enough for another election: a leader of two that was alone while
// this node started again resigns just after it was found.
constexpr Tunable<Duration> kCatchUpWait{"readyz_catch_up_timeout", milliseconds(1'500)};
constexpr Duration kCatchUpLook = milliseconds(10);

bool is_shutting_down(const Context& context) {
  return context.options.is_stopping && context.options.is_stopping();
}

Response page(unsigned status, std::string body) {
  Response response = empty_response(status);
  response.headers.emplace_back("Content-Type", "text/plain; charset=utf-8");
  response.body = std::move(body);
  return response;
}

bool leader_contactable(const node::NodeStatus& status, Duration timeout) {
  if (status.leader == status.self) return true;
  if (status.leader_contact_age && *status.leader_contact_age <= timeout) return true;
  for (const auto& peer : status.members) {
    if (status.leader == peer.member.id) return peer.reachable;
  }
  return false;
}

std::string database_problem(const Result<node::Answer>& answer) {
  if (!answer) return "(" + answer.error().text + ", [])";
  if (!answer->result.error.empty()) return "(" + answer->result.error + ", [])";
  if (answer->result.statements.size() != 1) return "(<nil>, [])";
  const auto* error = std::get_if<sql::SqlError>(&answer->result.statements.front().outcome);
  return error == nullptr ? "" : "(" + error->text + ", [])";
}

void check_database(Context& context, ExchangePtr exchange, std::string lines) {
  auto command = single_statement("SELECT 1", {.kind = wire::CommandKind::query});
  context.node.read(node::ReadLevel::none, std::move(command), kDatabaseWait,
                    context.life.guard([exchange = std::move(exchange), lines = std::move(lines)](
                                           Result<node::Answer> answer) mutable {
                      const std::string problem = database_problem(answer);
                      if (problem.empty()) {
                        return exchange->responder.answer(page(200, lines + "\n[+]db ok"));
                      }
                      exchange->responder.answer(page(503, lines + "\n[+]db not ok: " + problem));
                    }),
                    {.first = true});
}

// A linearizable read that asks for nothing: once it is answered, all that was committed when the
// request came is applied here.
void wait_for_sync(Context& context, ExchangePtr exchange, std::string lines) {
  auto command = single_statement("SELECT 1", {.kind = wire::CommandKind::query});
  const Duration wait = exchange->params.timeout;
  context.node.read(
      node::ReadLevel::linearizable, std::move(command), wait,
      context.life.guard([&context, exchange = std::move(exchange),
                          lines = std::move(lines)](const Result<node::Answer>& answer) mutable {
        if (answer) return check_database(context, std::move(exchange), lines + "\n[+]sync ok");
        exchange->responder.answer(page(503, lines + "\n[+]sync " + answer.error().text));
      }));
}

}  // namespace

Readiness readiness_of(const Context& context, Duration timeout) {
  if (is_shutting_down(context)) return {.status = 503, .body = "[+]node not ok: shutting down"};
  const node::NodeStatus status = context.node.status();
  if (!status.out_of_service.empty())
    return {.status = 503, .body = "[+]node not ok: " + status.out_of_service};
  std::string lines = "[+]node ok";
  if (!status.leader && LOCKSTEP_BUG(readyz_without_leader)) return {.status = 200, .body = lines};
  if (!status.leader) return {.status = 503, .body = lines + "\n[+]leader does not exist"};
  if (!leader_contactable(status, timeout)) {
    return {.status = 503,
            .body = lines + "\n[+]leader not contactable: timeout waiting for node to respond"};
  }
  lines += "\n[+]leader ok";
  if (!status.ready) return {.status = 503, .body = lines + "\n[+]store not ready"};
  return {.status = 200, .body = lines + "\n[+]store ok"};
}

namespace {

// `waits`: there was a leader when the request came, and the node had not caught up.
void answer_readyz(Context& context, ExchangePtr exchange, bool waits) {
  const auto status = context.node.status();
  Readiness readiness = readiness_of(context, exchange->params.timeout);
  const bool catches_up = (waits || status.leader) && status.out_of_service.empty() &&
                          !status.ready && !is_shutting_down(context);
  if (catches_up && context.options.turns != nullptr && !exchange->client_left() &&
      context.clock.now() - exchange->started < kCatchUpWait()) {
    context.options.turns->at(
        context.clock.now() + kCatchUpLook,
        context.life.guard([&context, exchange = std::move(exchange)]() mutable {
          answer_readyz(context, std::move(exchange), true);
        }));
    return;
  }
  if (readiness.status != 200) {
    return exchange->responder.answer(page(readiness.status, std::move(readiness.body)));
  }
  if (!exchange->params.sync) {
    return check_database(context, std::move(exchange), std::move(readiness.body));
  }
  wait_for_sync(context, std::move(exchange), std::move(readiness.body));
}

}  // namespace

void serve_readyz(Context& context, ExchangePtr exchange) {
  if (exchange->params.no_leader) return exchange->responder.answer(page(200, "[+]node ok"));
  answer_readyz(context, std::move(exchange), /*waits=*/false);
}

}  // namespace lockstep::api
