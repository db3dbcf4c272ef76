// /settings: GET shows what the cluster has settled on; POST changes it, by an entry.
#include <algorithm>
#include <boost/json/parse.hpp>
#include <limits>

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
    if (code == Errc::invalid)
      return exchange->responder.answer(text_response(409, status.error().text));
    const bool later = code == Errc::refused || code == Errc::out_of_service;
    return exchange->responder.answer(text_response(later ? 503 : 500, status.error().text));
  }
  Response response = empty_response(200);
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

Result<SettingsChange> parse_preferred_leaders(const boost::json::value& value) {
  const auto* list = value.if_array();
  if (list == nullptr || !std::ranges::all_of(*list, [](const auto& id) { return id.is_string(); }))
    return fail(Errc::invalid,
                R"(preferred_leaders must be an array of node IDs as strings, such as ["1", "2"]; )"
                R"(an empty array clears it)");
  std::vector<NodeId> ids;
  for (const auto& id : *list) ids.push_back({std::string(std::string_view(id.get_string()))});
  TRY(node::check_preferred_leaders(ids));
  return SettingsChange{.switches = {.preferred_leaders = std::move(ids)}};
}

}  // namespace

Result<SettingsChange> parse_settings(std::string_view body) {
  TRY_ASSIGN(const std::string_view json, checked_json(body));
  const auto parsed = boost::json::parse({json.data(), json.size()});
  const auto* object = parsed.if_object();
  if (object != nullptr && object->size() == 1) {
    const auto key = object->begin()->key();
    const auto& value = object->begin()->value();
    if (key == "foreign_keys" && value.is_bool())
      return SettingsChange{.switches = {.foreign_keys = value.get_bool()}};
    if (key == "concurrent_transactions" && value.is_bool())
      return SettingsChange{.switches = {.concurrent_transactions = value.get_bool()}};
    if (key == "stream_foreign_keys" && value.is_bool())
      return SettingsChange{.switches = {.stream_foreign_keys = value.get_bool()}};
    if (key == "check_vectors" && value.is_bool())
      return SettingsChange{.switches = {.check_vectors = value.get_bool()}};
    if (key == "preferred_leaders") return parse_preferred_leaders(value);
    const std::int64_t number = value.is_int64() ? value.get_int64() : 0;
    if (key == "cluster_version" && number >= wire::kFirstVersion &&
        number <= std::numeric_limits<wire::ClusterVersion>::max())
      return SettingsChange{.version = static_cast<wire::ClusterVersion>(number)};
  }
  return fail(Errc::invalid, R"(the body must be {"foreign_keys": true} or {"foreign_keys": false})"
                             R"(, the same for "concurrent_transactions" or "stream_foreign_keys")"
                             R"(, {"preferred_leaders": [ID, ...]})"
                             R"(, or {"cluster_version": N} with a positive integer N)"
                             R"(, or {"check_vectors": true} or {"check_vectors": false})");
}

void serve_settings(Context& context, ExchangePtr exchange) {
  if (exchange->request.method == "GET")
    return exchange->responder.answer(json_page(*exchange, settings_json(context.node.status())));
  const auto change = parse_settings(exchange->request.body);
  if (!change) return exchange->responder.answer(text_response(400, change.error().text));
  exchange->is_write = true;
  if (!context.leads()) return pass_on(context, std::move(exchange));
  auto done = context.life.guard([&context, exchange = std::move(exchange)](Status status) mutable {
    on_changed(context, std::move(exchange), status);
  });
  if (change->version) return context.node.raise_version(*change->version, std::move(done));
  context.node.change_settings(change->switches, std::move(done));
}

}  // namespace lockstep::api
