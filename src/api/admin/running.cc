#include "api/admin/running.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/cluster.h"
#include "api/json/json_object.h"
#include "api/request/forwarding.h"
#include "api/request/replies.h"
#include "base/rng.h"

namespace lockstep::api {
namespace {

// Requests are numbered from 1 whenever a node is opened. So an ID starts with a hash of the node
// and of that time, and an ID of another node or an earlier process matches nothing.
std::string id_prefix(const Context& context, std::string_view kind) {
  const std::string incarnation =
      fmt::format("{} {} {}", context.self.value, context.started_wall.unix_ms,
                  context.started.time_since_epoch().count());
  return fmt::format("{:016x}-{}", Rng(0).derive(incarnation).next(), kind.front());
}

void add_running(const Context& context, std::string_view kind,
                 const std::vector<node::RequestStatus>& requests, std::vector<std::string>& out) {
  const std::string prefix = id_prefix(context, kind);
  for (const node::RequestStatus& request : requests) {
    const auto age = std::chrono::duration_cast<milliseconds>(request.age);
    out.push_back(JsonObject()
                      .text("id", prefix + std::to_string(request.id))
                      .text("kind", kind)
                      .text("state", request.is_running ? "running" : "waiting")
                      .number("age_ms", static_cast<std::uint64_t>(age.count()))
                      .text("sql", request.sql)
                      .print());
  }
}

Response list_running(const Context& context, const Exchange& exchange) {
  std::vector<std::string> all;
  add_running(context, "write", context.node.writes(), all);
  add_running(context, "read", context.node.slow_reads(), all);
  return json_page(
      exchange,
      JsonObject().text("node_id", context.self.value).raw("statements", json_array(all)).print());
}

std::optional<std::uint64_t> number_after(std::string_view prefix, std::string_view id) {
  if (!id.starts_with(prefix)) return std::nullopt;
  id.remove_prefix(prefix.size());
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(id.begin(), id.end(), number);
  return error == std::errc() && end == id.end() ? std::optional(number) : std::nullopt;
}

Response cancel_running(Context& context, std::string_view id) {
  const auto write = number_after(id_prefix(context, "write"), id);
  const auto read = number_after(id_prefix(context, "read"), id);
  if ((write && context.node.cancel_write(*write)) || (read && context.node.cancel_read(*read)))
    return empty_response(200);
  return text_response(404,
                       "node " + context.self.value +
                           " has no running statement with this ID; GET /statements lists them");
}

}  // namespace

void serve_running(Context& context, ExchangePtr exchange) {
  const std::string rest = parse_target(exchange->request.target)->path.substr(kRunningPath.size());
  const bool lists = exchange->request.method == "GET";
  if (!rest.empty() && (lists || !rest.starts_with('/')))
    return exchange->responder.answer(empty_response(404));
  if (!lists && rest.size() < 2)
    return exchange->responder.answer(
        text_response(400, "no statement ID; use DELETE /statements/ID"));
  if (!context.leads() && !exchange->params.no_leader) return pass_on(context, std::move(exchange));
  Response response =
      lists ? list_running(context, *exchange) : cancel_running(context, rest.substr(1));
  add_served_by(context, *exchange, response);
  exchange->responder.answer(std::move(response));
}

}  // namespace lockstep::api
