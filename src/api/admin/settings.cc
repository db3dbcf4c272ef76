// /settings: GET shows what the cluster has settled on; POST changes it, by an entry.
#include <boost/json/parse.hpp>

#include "api/admin/cluster.h"
#include "api/admin/status_json.h"
#include "api/json/json_object.h"
#include "api/json/json_syntax.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"

namespace lockstep::api {
namespace {

void on_changed(Context& context, ExchangePtr exchange, const Status& status) {
  if (!status) {
    const Errc code = status.error().code;
    if (code == Errc::not_leader || code == Errc::no_leader)
      return pass_on(context, std::move(exchange));
    const bool later = code == Errc::refused || code == Errc::out_of_service;
    return exchange->responder.answer(text_response(later ? 503 : 500, status.error().text));
  }
  Response response = empty_response(200);
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

}  // namespace

Result<bool> parse_settings(std::string_view body) {
  TRY_ASSIGN(const std::string_view json, checked_json(body));
  const auto parsed = boost::json::parse({json.data(), json.size()});
  const auto* object = parsed.if_object();
  const auto* value = object != nullptr ? object->if_contains("foreign_keys") : nullptr;
  if (value == nullptr || !value->is_bool() || object->size() != 1)
    return fail(Errc::invalid,
                R"(the body must be {"foreign_keys": true} or {"foreign_keys": false})");
  return value->get_bool();
}

void serve_settings(Context& context, ExchangePtr exchange) {
  if (exchange->request.method == "GET")
    return exchange->responder.answer(json_page(*exchange, settings_json(context.node.status())));
  const auto on = parse_settings(exchange->request.body);
  if (!on) return exchange->responder.answer(text_response(400, on.error().text));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  context.node.enforce_foreign_keys(
      *on, context.life.guard([&context, exchange = std::move(exchange)](Status status) mutable {
        on_changed(context, std::move(exchange), status);
      }));
}

}  // namespace lockstep::api
