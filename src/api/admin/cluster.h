// Endpoints about the cluster and this node: /status, /nodes, /leader, /remove, /readyz, /snapshot,
// /reap, /settings, /db/hash, /metrics, /debug/vars.
#pragma once

#include "api/request/context.h"

namespace lockstep::api {

void serve_status(Context& context, ExchangePtr exchange);
void serve_nodes(Context& context, ExchangePtr exchange);
void serve_leader(Context& context, ExchangePtr exchange);
void serve_settings(Context& context, ExchangePtr exchange);
void serve_remove(Context& context, ExchangePtr exchange);
void serve_readyz(Context& context, ExchangePtr exchange);
void serve_snapshot(Context& context, ExchangePtr exchange);
void serve_reap(Context& context, ExchangePtr exchange);
void serve_hash(Context& context, ExchangePtr exchange);
void serve_metrics(Context& context, ExchangePtr exchange);
void serve_debug_vars(Context& context, ExchangePtr exchange);

// `json` as a 200, indented if that was asked for.
Response json_page(const Exchange& exchange, std::string json);

// A /remove body: an object with a string "id" and maybe a boolean "force" (which rqlite does not
// know), and nothing else. Nothing: the body is not that.
struct Removal {
  std::string id;
  bool force = false;
};
std::optional<Removal> parse_remove(std::string_view body);

// To whom a POST /leader request wants to hand leadership; nothing: to whoever is ready. The body
// counts only if it is labelled application/json. Errc::invalid with the text of a 400 answer.
Result<std::optional<NodeId>> transfer_target(const Request& request);
// The response to a POST /leader request, if the leader has changed from `asked` as it wanted.
std::optional<Response> observed_stepdown(const Context& context, const Exchange& exchange,
                                          const std::optional<NodeId>& asked);

// A POST /settings body: an object with one boolean setting, the list "preferred_leaders" or a
// positive integer "cluster_version", and nothing else. Errc::invalid with the text of a 400
// answer.
struct SettingsChange {
  node::SettingsChange switches = {};
  std::optional<wire::ClusterVersion> version = {};
};
Result<SettingsChange> parse_settings(std::string_view body);

// What /readyz says before it looks at the database.
struct Readiness {
  unsigned status = 200;
  std::string body;
};
Readiness readiness_of(const Context& context, Duration timeout);

}  // namespace lockstep::api
