// Probes whose response follows from the API reference alone: fixed pages, redirects, preflights
// and bad requests.
#include <fmt/format.h>

#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "api/http/cross_site.h"
#include "sim/features/admin/probe.h"
#include "sim/features/admin/users.h"

namespace lockstep::sim {
namespace {

struct FixedResponse {
  const char* method;
  const char* target;
  const char* body;
  unsigned status;
  const char* text = "";  // The body contains it; or the value of `header` begins with it.
  const char* header = "";
};

// The query string and the path are checked before the permission.
constexpr auto kMisaddressed = std::to_array<FixedResponse>({
    {"GET", "/nowhere", "", 404},
    {"GET", "/v3-protobuf", "", 404},
    {"GET", "/db/query?q=", "", 400},
    {"GET", "/db/query?q=%zz", "", 400},
    {"GET", "/db/query?q=1&timeout=soon", "", 400, "timeout"},
    {"GET", "/db/query?q=1&freshness=1", "", 400, "freshness"},
    {"GET", "/db/query?q=1&freshness_strict", "", 400, "freshness"},
    {"GET", "/db/query?q=1&min_index=-1", "", 400, "min_index"},
    {"GET", "/status?a;b", "", 400},
    {"POST", "/snapshot?trailing_logs=few", "", 400, "trailing_logs"},
});

constexpr auto kFixedResponses = std::to_array<FixedResponse>({
    {"GET", "/", "", 302, "console/", "Location"},
    {"GET", "/console", "", 301, "console/", "Location"},
    {"GET", "/console/", "", 200, "text/html", "Content-Type"},
    {"GET", "/console/main.js", "", 200, "text/javascript", "Content-Type"},
    {"GET", "/console/base.css", "", 200, "default-src 'none'", "Content-Security-Policy"},
    {"GET", "/console/../status", "", 404},
    {"GET", "/console/session", "", 200, "\"permissions\""},
    {"GET", "/licenses", "", 200, "MIT License"},
    {"GET", "/v2", "", 200},
    {"GET", "/v3", "", 200},
    {"GET", "/health", "", 200},
    {"GET", "/version", "", 200, "lockstepd "},
    {"GET", "/dump?preserve_row_ids=maybe", "", 400, "preserve_row_ids"},
    {"GET", "/debug/pprof/heap", "", 501, "perf"},
    {"POST", "/reap", "", 200, "\"snapshots_reaped\":0"},
    {"PUT", "/status", "", 405, "GET", "Allow"},
    {"GET", "/db/execute", "", 405, "POST", "Allow"},
    {"HEAD", "/db/query", "", 405, "GET, POST", "Allow"},
    {"POST", "/db/queue", "[]", 405, "GET", "Allow"},
    {"GET", "/remove", "", 405, "DELETE", "Allow"},
    {"GET", "/statements/1", "", 404},
    {"DELETE", "/statements", "", 400},
    {"DELETE", "/statements/0-w1?noleader", "", 404},
    {"DELETE", "/remove", R"({"id": 1})", 400},
    {"DELETE", "/remove", R"({"id": "n1", "force": "yes"})", 400},
    {"DELETE", "/remove", R"({"id": "n1", "forse": true})", 400},
    {"POST", "/leader", R"({"id": 1})", 400},
    {"POST", "/leader", R"({"id": )", 400},
    {"POST", "/settings", R"({"foreign_keys": 1})", 400},
    {"POST", "/settings", R"({"cluster_version": 0})", 400},
    {"POST", "/boot", "This text is long enough for a file, but is none.", 400},
    {"GET", "/db/backup?fmt=sql&vacuum", "", 500},
    {"GET", "/db/sql", "", 400},
    {"GET", "/db/sql?q=SELECT+random()&norwrandom", "", 200, R"j("rewritten":"SELECT random()")j"},
    {"GET", "/db/sql?q=SELECT+1+ORDER+BY+random()", "", 200,
     R"j(n":"SELECT 1 ORDER BY random()")j"},
    {"POST", "/db/sql", R"j(["SELECT date('now'), random()"])j", 200, R"(n":"SELECT date(24)"},
    {"POST", "/db/sql?norwtime", R"j(["VALUES(date('now'))"])j", 200, R"(n":"VALUES(date('now)"},
});

// Nothing of these bodies may be executed.
constexpr auto kBadStatements = std::to_array<const char*>({
    "[]",
    "{}",
    "[1]",
    "[[1]]",
    R"(["SELECT 1")",
    R"(["SELECT 1",])",
    R"(['SELECT 1'])",
    R"(["SELECT '\q'"])",
    R"(["SELECT '\u12'"])",
    "[\"SELECT\n1\"]",
    "[\"SELECT '\xff'\"]",
    R"([["SELECT ?", tru]])",
    R"([["SELECT ?", 1.]])",
    R"([["SELECT ?", [256]]])",
    R"([["SELECT ?", [1, "2"]]])",
    R"([["SELECT :a", {"a": {"b": 1}}]])",
    R"([["SELECT :a", {"a" 1}]])",
});

Probe fixed_probe(const FixedResponse& fixed) {
  const std::string_view target = fixed.target;
  // These may go to the leader or to the database before they are refused.
  const bool is_passed_on = fixed.status == 400 || target.starts_with("/statements") ||
                            target.starts_with("/db/sql") || target.starts_with("/db/backup");
  return {.request = http_request(fixed.method, fixed.target, fixed.body),
          .statuses = {fixed.status},
          .is_local = !is_passed_on,
          .check = [&fixed](const ProbeOutcome& seen) -> std::string {
            if (seen.response.status != fixed.status) return "";
            if (*fixed.header == '\0')
              return seen.response.body.contains(fixed.text)
                         ? ""
                         : fmt::format("the body lacks {}", fixed.text);
            const std::string value = header_of(seen.response, fixed.header);
            return value.starts_with(fixed.text)
                       ? ""
                       : fmt::format("{} is '{}', expected '{}'", fixed.header, value, fixed.text);
          }};
}

Probe bad_statements_probe(Rng& rng) {
  std::string body = kBadStatements[rng.below(kBadStatements.size())];
  if (rng.chance(1, 10))  // It is nested too deeply.
    body = "[\"SELECT " + std::string(20'000, '(') + "\"]";
  const char* const path = one_of(rng, {"/db/execute", "/db/query", "/db/request"});
  return {.request = http_request("POST", path, std::move(body)), .statuses = {400}};
}

Probe bad_header_probe(Rng& rng) {
  Probe probe{.request = http_request("POST", "/db/execute", R"(["SELECT 1"])"), .statuses = {400}};
  api::Headers& headers = probe.request.headers;
  switch (rng.below(4)) {
    case 0:
      if (rng.derive("namespace header").chance(1, 2))
        headers.emplace_back("x-namespace", "another\ntenant");
      else
        headers.emplace_back("x-namespace-bin", "YW5vdGhlcgp0ZW5hbnQ");  // The same in base64.
      probe.is_misaddressed = true;
      break;
    case 1:
      headers.emplace_back("idempotency-key", std::string(256, 'k'));
      break;
    case 2:
      headers.insert(headers.end(), 2, {"idempotency-key", "k"});
      break;
    default:
      headers.emplace_back("idempotency-key", "k");
      probe.request.target += "?queue";
  }
  return probe;
}

Probe preflight_probe(World& world) {
  const bool has_cors = users_of(world) != nullptr && !users_of(world)->allowed_origin().empty();
  return {.request = http_request("OPTIONS", "/remove"),
          .is_local = true,
          .check = [has_cors](const ProbeOutcome& seen) -> std::string {
            const std::string methods = header_of(seen.response, "Access-Control-Allow-Methods");
            const bool is_right =
                seen.response.status != 200 || methods.contains("DELETE") == has_cors;
            return is_right ? "" : "the allowed methods are " + methods;
          }};
}

// What another site's page can make a browser send without a preflight.
Probe cross_site_probe(Rng& rng) {
  Probe probe{.request = http_request("POST", "/db/query?level=none", "SELECT 1")};
  probe.request.headers = {
      {"content-type", one_of(rng, {"text/plain", "text/plain;charset=UTF-8"})},
      {std::string(api::kForeignOriginHeader),
       one_of(rng, {"https://app.example", "https://other.example"})}};
  return probe;
}

Probe redirect_probe(Rng& rng) {
  const std::string target =
      one_of(rng, {"/db/query?q=SELECT+1&redirect", "/db/backup?fmt=sql&tables=counter&redirect",
                   "/replication?redirect"});
  const auto check = [target](const ProbeOutcome& seen) -> std::string {
    const auto leader = seen.machine.node().core().leader();
    if (seen.response.status != 301) return "";
    const std::string location = header_of(seen.response, "Location");
    for (std::size_t i = 0; i < seen.world.size(); ++i)
      if (i != seen.machine.number() && leader == NodeId{seen.world.machine(i).name()} &&
          location == "http://" + seen.world.swarm().http_address(i) + target)
        return "";
    return "it redirects to " + location + ", which is not this request at the node's leader";
  };
  return {.request = http_request("GET", target), .statuses = {200, 301, 500}, .check = check};
}

}  // namespace

Probe draw_protocol_probe(Rng& rng, World& world) {
  switch (rng.below(14)) {
    case 0: {
      Probe probe = fixed_probe(kMisaddressed[rng.below(kMisaddressed.size())]);
      probe.is_misaddressed = probe.is_local = true;
      return probe;
    }
    case 1:
    case 2:
      return bad_statements_probe(rng);
    case 3:
      return bad_header_probe(rng);
    case 4:
      return preflight_probe(world);
    case 5:
      return cross_site_probe(rng);
    case 6:
      return redirect_probe(rng);
    case 7:
      // The feed's content has an oracle of its own.
      return {.request = http_request("GET", "/db/changes?follow=false"), .statuses = {200, 409}};
    default:
      return fixed_probe(kFixedResponses[rng.below(kFixedResponses.size())]);
  }
}

}  // namespace lockstep::sim
