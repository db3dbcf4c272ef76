#include "api/request/routes.h"

#include <iterator>

#include "api/admin/cluster.h"
#include "api/admin/licenses.h"
#include "api/admin/running.h"
#include "api/admin/top.h"
#include "api/changes/feed.h"
#include "api/console/console.h"
#include "api/console/replication.h"
#include "api/db/backup.h"
#include "api/db/load.h"
#include "api/db/queued_writes.h"
#include "api/db/statements.h"
#include "api/hrana/endpoints.h"
#include "api/hrana/pipeline.h"
#include "api/request/identity.h"
#include "api/request/replies.h"
#include "base/bugs.h"

namespace lockstep::api {
namespace {

void serve_root(Context&, ExchangePtr exchange) {
  Response response = empty_response(302);
  // A relative reference keeps the path prefix of a reverse proxy.
  response.headers.emplace_back("Location", "console/");
  exchange->responder.answer(std::move(response));
}

// Deployments of libSQL use this both as a liveness probe and in load balancers. So it must not
// fail for lack of a leader, but it must fail while the node stops.
void serve_health(Context& context, ExchangePtr exchange) {
  const bool is_stopping = context.options.is_stopping && context.options.is_stopping();
  const bool fails = (is_stopping && !LOCKSTEP_BUG(health_ignores_stop)) ||
                     (LOCKSTEP_BUG(health_needs_leader) && !context.node.core().leader());
  Response response = fails ? text_response(503, "shutting down") : empty_response(200);
  add_node_facts(context, exchange->request, response);
  exchange->responder.answer(std::move(response));
}

void serve_release(Context& context, ExchangePtr exchange) {
  exchange->responder.answer(text_response(200, "lockstepd " + context.options.version));
}

using enum Permission;

// Whoever may join gets all data, and a new node finds the cluster by /status.
constexpr Permissions kAnyJoin{join, join_read_only, join_read_replica};
constexpr Permissions kBoth{query, execute};

// Writing needs `execute` too, which is checked for each statement.
constexpr Route hrana_route(std::string_view path) {
  Route route{path, true, "POST", true, query, hrana::serve_pipeline};
  route.answer_lost_reply = hrana::answer_lost_reply;
  return route;
}

constexpr Route kRoutes[] = {
    {"/", true, "", false, {}, serve_root},
    {kConsolePath, false, "GET HEAD", false, ui, serve_console},
    {"/db/execute", false, "POST", true, execute, serve_execute, "executions", "remote_executions"},
    {"/db/query", false, "GET POST", true, query, serve_query, "queries", "remote_queries"},
    {"/db/request", false, "POST", true, kBoth, serve_request, "requests", "remote_requests"},
    {"/db/queue", true, "GET POST", true, execute, serve_queue},
    {"/db/changes", true, "GET", false, query, serve_changes},
    {"/db/hash", true, "GET", true, status, serve_hash},
    {"/db/backup", false, "GET", false, backup, serve_backup, "backups", "remote_backups"},
    {"/db/load", false, "POST", true, load, serve_load, "loads", "remote_loads"},
    {"/db/sql", false, "GET POST", true, query, serve_sql},
    {"/v1", true, "GET", false, {}, hrana::serve_version},
    {"/v2", true, "GET", false, {}, hrana::serve_version},
    {"/v3", true, "GET", false, {}, hrana::serve_version},
    hrana_route(hrana::kRootStatementsRoute),
    hrana_route("/v1/execute"),
    hrana_route("/v1/batch"),
    hrana_route("/v2/pipeline"),
    hrana_route("/v3/pipeline"),
    hrana_route("/v3/cursor"),
    {"/dump", true, "GET", false, backup, serve_dump},
    {"/health", true, "GET HEAD", false, {}, serve_health},
    {"/version", true, "GET", false, {}, serve_release},
    {"/boot", true, "POST", false, load, serve_boot, "boot"},
    {"/snapshot", true, "POST", false, snapshot, serve_snapshot, "user_snapshots"},
    {"/reap", true, "POST", true, snapshot, serve_reap, "user_reaps"},
    {"/remove", false, "DELETE", true, remove, serve_remove, {}, "remote_remove_node"},
    {"/status", false, "GET", true, status, serve_status, "num_status"},
    {"/nodes", false, "GET", true, status, serve_nodes},
    {"/replication", true, "GET", true, status, serve_replication},
    {"/settings", true, "GET POST", true, status, serve_settings},
    {"/leader",
     true,
     "GET POST",
     true,
     leader_ops,
     serve_leader,
     {},
     "remote_stepdowns",
     {},
     observed_stepdown},
    {kRunningPath, false, "GET DELETE", true, {status, query}, serve_running},
    {kTopPath, true, "GET DELETE", true, {status, query}, serve_top},
    {"/readyz", false, "GET", false, ready, serve_readyz, "num_readyz"},
    {"/licenses", true, "GET", false, status, serve_licenses},
    {"/debug/vars", true, "", true, status, serve_debug_vars},
    {"/metrics", true, "GET", false, status, serve_metrics},
    {"/debug/pprof",
     false,
     "",
     false,
     status,
     nullptr,
     {},
     {},
     "Go pprof profiles; use perf record -g -p PID instead"},
};

}  // namespace

const Route* find_route(std::string_view path) {
  if (path.empty()) path = "/";
  for (const Route& route : kRoutes) {
    if (route.exact ? path == route.path : path.starts_with(route.path)) return &route;
  }
  return nullptr;
}

const Route* route_for_method(const Route* route, std::string_view method) {
  if (route == nullptr || route->serve != serve_root || method != "POST") return route;
  return find_route(hrana::kRootStatementsRoute);
}

std::span<const Route> all_routes() {
  return kRoutes;
}

std::size_t number_of(const Route* route) {
  return route != nullptr ? static_cast<std::size_t>(route - kRoutes) : std::size(kRoutes);
}

bool is_sql(const Route& route) {
  return route.serve == serve_execute || route.serve == serve_query ||
         route.serve == serve_request || is_hrana(route);
}

bool is_hrana(const Route& route) {
  return route.serve == hrana::serve_pipeline;
}

bool is_hrana(const Request& request) {
  const std::string_view target = request.target;
  const Route* const route =
      route_for_method(find_route(target.substr(0, target.find('?'))), request.method);
  return route != nullptr && is_hrana(*route);
}

bool allows(const Route& route, std::string_view method) {
  std::string_view rest = route.methods;
  if (rest.empty()) return true;
  while (!rest.empty()) {
    const auto space = rest.find(' ');
    if (rest.substr(0, space) == method) return true;
    rest.remove_prefix(space == std::string_view::npos ? rest.size() : space + 1);
  }
  return false;
}

Rule rule_of(const Route& route, std::string_view method, const Params& params) {
  // Any answer tells that a node lives; and whoever restarts it for its silence has no name, often.
  if (params.no_leader && route.path == "/readyz") return {};
  if (route.path == "/status") return {.all = route.needs, .or_any = kAnyJoin};
  // It changes what writes do, on all nodes.
  if (route.path == "/settings" && method != "GET" && !LOCKSTEP_BUG(permission_not_checked))
    return {.all = leader_ops};
  if ((route.path == kRunningPath || route.path == kTopPath) && method != "GET")
    return {.all = leader_ops};
  return {.all = route.needs};
}

Rule rule_of(const Request& request) {
  const auto target = parse_target(request.target);
  if (!target || request.method == "OPTIONS") return {};
  const Route* route = route_for_method(find_route(target->path), request.method);
  if (route == nullptr) return {};
  // Parameters that say nothing open nothing.
  return rule_of(*route, request.method, parse_params(target->raw_query).value_or(Params{}));
}

}  // namespace lockstep::api
