#include "api/admin/cluster.h"

#include <boost/json/parse.hpp>

#include "api/admin/status_json.h"
#include "api/admin/status_page.h"
#include "api/json/json_object.h"
#include "api/json/json_response.h"
#include "api/request/access.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "api/text/user_text.h"

namespace lockstep::api {
namespace {

Response removed(const Context& context, const Exchange& exchange) {
  Response response = empty_response(200);
  add_served_by(context, exchange, response);
  return response;
}

void on_removed(Context& context, ExchangePtr exchange, const Status& status) {
  if (status) return exchange->responder.answer(removed(context, *exchange));
  const Errc code = status.error().code;
  if (code == Errc::not_leader || code == Errc::no_leader) {
    return pass_on(context, std::move(exchange));
  }
  if (code == Errc::refused)
    return exchange->responder.answer(text_response(409, status.error().text));
  if (code == Errc::out_of_service)
    return exchange->responder.answer(text_response(503, status.error().text));
  exchange->responder.answer(text_response(500, status.error().text));
}

}  // namespace

Response json_page(const Exchange& exchange, std::string json) {
  return json_response(exchange.params.render.pretty ? indent_json(json) : std::move(json));
}

void serve_status(Context& context, ExchangePtr exchange) {
  if (exchange->params.of_leader && !context.leads()) return pass_on(context, std::move(exchange));
  // SQL text may hold data, so it needs the same permissions as GET /statements.
  const Access* const access = context.options.access;
  const bool shows_details =
      access == nullptr ||
      access->may({.all = {Permission::status, Permission::query}}, exchange->user);
  std::string json = status_page(context, shows_details);
  const std::string& key = exchange->params.key;
  if (!key.empty()) return exchange->responder.answer(json_response(select_json(json, key)));
  exchange->responder.answer(json_page(*exchange, std::move(json)));
}

void serve_nodes(Context& context, ExchangePtr exchange) {
  context.node.probe_members(context.life.guard(
      [&context, exchange = std::move(exchange)](const node::Answered& answered) mutable {
        const Params& params = exchange->params;
        exchange->responder.answer(
            json_page(*exchange, nodes_json(context.node.status(), context.options.version,
                                            params.non_voters, params.version != "2", answered)));
      }));
}

std::optional<Removal> parse_remove(std::string_view body) {
  body = without_bom(body);
  boost::system::error_code problem;
  const auto parsed = boost::json::parse({body.data(), body.size()}, problem);
  if (problem || !parsed.is_object()) return std::nullopt;
  const auto& object = parsed.get_object();
  const auto* id = object.if_contains("id");
  if (id == nullptr || !id->is_string()) return std::nullopt;
  Removal removal{.id = std::string(std::string_view(id->get_string()))};
  const auto* force = object.if_contains("force");
  if (object.size() != (force == nullptr ? 1 : 2)) return std::nullopt;
  if (force == nullptr) return removal;
  if (!force->is_bool()) return std::nullopt;
  removal.force = force->get_bool();
  return removal;
}

void serve_remove(Context& context, ExchangePtr exchange) {
  const auto removal = parse_remove(exchange->request.body);
  if (!removal) return exchange->responder.answer(empty_response(400));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  // Removing a stranger succeeds: the caller wants it gone, and it is.
  context.node.remove_member(
      NodeId{removal->id}, removal->force,
      context.life.guard([&context, exchange = std::move(exchange)](Status status) mutable {
        on_removed(context, std::move(exchange), status);
      }));
}

}  // namespace lockstep::api
