// Which endpoint a path and method lead to.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "api/auth/permissions.h"
#include "api/request/context.h"

namespace lockstep::api {

struct Route {
  std::string_view path;
  bool exact = false;        // else every path with this beginning, as rqlite has it
  std::string_view methods;  // separated by spaces; empty: any
  bool json = false;         // answers JSON, and labels even an empty 405 so
  Permissions needs;         // all of them; see rule_of()
  Serve serve = nullptr;     // null: not there yet, `missing` says what
  // What rqlite calls the number of such requests, and of those passed on to the leader, in
  // GET /debug/vars; empty: nothing.
  std::string_view counter = {};
  std::string_view remote_counter = {};
  std::string_view missing = {};
  // Called when the outcome of a request that was forwarded to the leader `asked` is unknown.
  // Returns the response if this node's own state shows that the request succeeded. May be null.
  std::optional<Response> (*observed_outcome)(const Context& context, const Exchange& exchange,
                                              const std::optional<NodeId>& asked) = nullptr;
  // Responds if the outcome stays unknown. Null: the response has the form of rqlite's API.
  void (*answer_lost_reply)(Context& context, ExchangePtr exchange, const Error& error) = nullptr;
};

// Null: 404.
const Route* find_route(std::string_view path);
// Returns `route`, unless its path has another route for this method, as / has for POST.
const Route* route_for_method(const Route* route, std::string_view method);
std::span<const Route> all_routes();
// Its place in all_routes(); of null, their number.
std::size_t number_of(const Route* route);
bool allows(const Route& route, std::string_view method);
// It carries out SQL of the client's.
bool is_sql(const Route& route);
// It runs statements on a stream, and its errors have the form of that protocol (api/hrana/).
bool is_hrana(const Route& route);
// The same for the route that a request leads to, if there is one.
bool is_hrana(const Request& request);
// What such a request needs its client to be allowed.
Rule rule_of(const Route& route, std::string_view method, const Params& params);
// The same; nothing if it leads nowhere.
Rule rule_of(const Request& request);

}  // namespace lockstep::api
