#include "host/server/closed_node.h"

#include <utility>

#include "api/changes/feed.h"
#include "api/hrana/failure.h"
#include "api/request/access.h"
#include "api/request/replies.h"
#include "api/request/routes.h"
#include "host/server/join_resolver.h"

namespace lockstep::host {

namespace {

using Verdict = api::Access::Verdict;

// A node that waits, to join or to found, lives: whoever restarts it for that makes it wait again.
bool asks_whether_it_lives(const api::Request& request) {
  return request.method == "GET" && request.target.starts_with("/readyz?") &&
         request.target.find("noleader") != std::string::npos;
}

bool asks_for_status(const api::Request& request) {
  return request.method == "GET" &&
         (request.target == "/status" || request.target.starts_with("/status?"));
}

// Nodes that are to form a cluster together learn each other's Raft addresses this way.
api::Response answer_to(const api::Request& request, const ClosedNode& node) {
  if (asks_whether_it_lives(request)) return api::text_response(200, "[+]node ok");
  if (!asks_for_status(request))
    return api::text_response(503,
                              "store not open" + (node.damage.empty() ? "" : ": " + node.damage));
  return {.status = 200,
          .headers = {{"Content-Type", "application/json; charset=utf-8"}},
          .body = status_before_open(node.raft_addr, node.damage)};
}

}  // namespace

HttpClients::Handle serve_closed(const api::HandlerOptions& options,
                                 std::function<ClosedNode()> now) {
  auto common = std::make_shared<const api::Headers>(api::common_headers(options));
  return [access = options.access, common = std::move(common), now = std::move(now)](
             api::Request request, api::Responder responder) {
    const api::Rule rule = api::rule_of(request);
    auto login = api::login_of(request.headers);
    // What everybody may ask tells nobody what is wrong here.
    const bool is_stranger = access != nullptr && rule.allows({});
    auto answer = [common, now, is_stranger, request = std::move(request),
                   responder = std::move(responder)](Verdict verdict) mutable {
      ClosedNode node = now();
      if (is_stranger) node.damage.clear();
      api::Response response =
          verdict == Verdict::allowed ? answer_to(request, node) : api::refusal(verdict, false);
      if (api::is_hrana(request.target))
        response = api::hrana::in_protocol_form(std::move(response));
      response = api::in_event_source_form(request, std::move(response));
      response.common = std::move(common);
      responder.answer(std::move(response));
    };
    if (access == nullptr) return answer(Verdict::allowed);
    access->ask(rule, std::move(login), std::move(answer));
  };
}

}  // namespace lockstep::host
