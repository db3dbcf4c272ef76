#include "api/life/not_open_handler.h"

#include <utility>

#include "api/changes/feed.h"
#include "api/db/backup.h"
#include "api/hrana/failure.h"
#include "api/json/json_object.h"
#include "api/request/access.h"
#include "api/request/outcome_headers.h"
#include "api/request/replies.h"
#include "api/request/routes.h"

namespace lockstep::api {
namespace {

// A node that waits to join or to bootstrap is alive: restarting it would only make it wait again.
bool is_liveness_probe(const Request& request) {
  if (request.target == "/health") return request.method == "GET" || request.method == "HEAD";
  return request.method == "GET" && request.target.starts_with("/readyz?") &&
         request.target.contains("noleader");
}

// Nodes that bootstrap together learn each other's Raft addresses from /status.
bool is_status_request(const Request& request) {
  return request.method == "GET" &&
         (request.target == "/status" || request.target.starts_with("/status?"));
}

Response not_open_response(const Request& request, const std::string& raft_addr,
                           const std::string& damage, bool is_stopping) {
  if (is_liveness_probe(request))
    return is_stopping && request.target == "/health" ? text_response(503, "shutting down")
                                                      : text_response(200, "[+]node ok");
  if (!is_status_request(request))
    return refusal_response("store not open" + (damage.empty() ? "" : ": " + damage));
  return {.status = 200,
          .headers = {{"Content-Type", "application/json; charset=utf-8"}},
          .body = status_before_open(raft_addr, damage)};
}

}  // namespace

NotOpenHandler::NotOpenHandler(const HandlerOptions& options, std::string raft_addr)
    : access_(options.access),
      common_(std::make_shared<const Headers>(common_headers(options))),
      raft_addr_(std::move(raft_addr)) {}

void NotOpenHandler::handle(Request request, Responder responder, std::string damage,
                            bool is_stopping) const {
  const Rule rule = rule_of(request);
  auto login = login_of(request.headers);
  // A request that needs no permission must not reveal what is damaged.
  if (access_ != nullptr && rule.allows({})) damage.clear();
  auto respond = [common = common_, raft_addr = raft_addr_, damage = std::move(damage), is_stopping,
                  request = std::move(request),
                  responder = std::move(responder)](Access::Verdict verdict) mutable {
    Response response = verdict == Access::Verdict::allowed
                            ? not_open_response(request, raft_addr, damage, is_stopping)
                            : refusal(verdict, false);
    if (response.status == 401 && request.target.starts_with("/dump")) response = dump_refusal();
    if (is_hrana(request))
      response = hrana::in_protocol_form(std::move(response));
    else
      complete_outcome(response);
    response = in_event_source_form(request, std::move(response));
    response.common = std::move(common);
    responder.answer(std::move(response));
  };
  if (access_ == nullptr) return respond(Access::Verdict::allowed);
  access_->ask(rule, std::move(login), std::move(respond));
}

std::string status_before_open(const std::string& raft_addr, const std::string& damage) {
  JsonObject store;
  store.text("addr", raft_addr).boolean("open", false).text("out_of_service", damage);
  return JsonObject().raw("store", store.print()).print();
}

}  // namespace lockstep::api
