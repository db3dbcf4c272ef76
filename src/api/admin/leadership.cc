// /leader: GET says who leads; POST hands leadership on ("stepdown").
#include <boost/json/parse.hpp>

#include "api/admin/cluster.h"
#include "api/admin/status_json.h"
#include "api/json/json_syntax.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"

namespace lockstep::api {
namespace {

Response stepped_down(const Context& context, const Exchange& exchange) {
  Response response = empty_response(200);
  add_served_by(context, exchange, response);
  return response;
}

bool is_member(const node::NodeStatus& status, const NodeId& id) {
  for (const auto& peer : status.members) {
    if (peer.member.id == id) return true;
  }
  return false;
}

void show_leader(Context& context, ExchangePtr exchange) {
  const auto status = context.node.status();
  for (const auto& peer : status.members) {
    if (status.leader != peer.member.id) continue;
    return exchange->responder.answer(
        json_page(*exchange, node_json(status, peer, context.options.version)));
  }
  exchange->responder.answer(text_response(503, kLeaderNotFound));
}

Response failed(std::string_view why) {
  return text_response(500, "stepdown: " + std::string(why));
}

void on_outcome(Context& context, ExchangePtr exchange, const Status& status) {
  if (status) return exchange->responder.answer(stepped_down(context, *exchange));
  if (status.error().code == Errc::not_leader) return pass_on(context, std::move(exchange));
  exchange->responder.answer(failed(status.error().text));
}

// Without `wait` the answer does not depend on what becomes of it.
void begin_transfer(Context& context, ExchangePtr exchange, std::optional<NodeId> target) {
  if (!exchange->params.wait) {
    context.node.transfer_leadership(std::move(target), [](const Status&) {});
    return exchange->responder.answer(stepped_down(context, *exchange));
  }
  context.node.transfer_leadership(
      std::move(target),
      context.life.guard([&context, exchange = std::move(exchange)](Status status) mutable {
        on_outcome(context, std::move(exchange), status);
      }));
}

// curl -d sends JSON with the content type of a form. rqlite ignores any other body of another
// type.
bool is_json(const Request& request) {
  for (const auto& [name, value] : request.headers)
    if (name == "content-type" && value.starts_with("application/json")) return true;
  return request.body.find_first_of("{[\"") != std::string::npos || request.body.starts_with("id=");
}

}  // namespace

Result<std::optional<NodeId>> transfer_target(const Request& request) {
  if (request.body.empty() || !is_json(request)) return std::nullopt;
  TRY_ASSIGN(const std::string_view json, checked_json(request.body));
  const auto parsed = boost::json::parse({json.data(), json.size()});
  const auto* object = parsed.if_object();
  const auto* id = object != nullptr ? object->if_contains("id") : nullptr;
  if (id != nullptr && id->is_null()) id = nullptr;
  if (object == nullptr || (id != nullptr && !id->is_string()))
    return fail(Errc::invalid, "invalid JSON: must be an object with a string \"id\"");
  if (id == nullptr || id->get_string().empty()) return std::nullopt;
  return NodeId{std::string(std::string_view(id->get_string()))};
}

std::optional<Response> observed_stepdown(const Context& context, const Exchange& exchange,
                                          const std::optional<NodeId>& asked) {
  const auto leader = context.node.core().leader();
  const auto target = transfer_target(exchange.request);
  if (exchange.request.method == "POST" && leader && leader != asked && target &&
      (!*target || *target == leader))
    return stepped_down(context, exchange);
  return std::nullopt;
}

void serve_leader(Context& context, ExchangePtr exchange) {
  if (exchange->request.method == "GET") return show_leader(context, std::move(exchange));
  auto target = transfer_target(exchange->request);
  if (!target) return exchange->responder.answer(text_response(400, target.error().text));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  if (*target == context.self)
    return exchange->responder.answer(failed("cannot step down to the current Leader"));
  if (*target && !is_member(context.node.status(), **target))
    return exchange->responder.answer(failed("node not found in cluster"));
  begin_transfer(context, std::move(exchange), std::move(*target));
}

}  // namespace lockstep::api
