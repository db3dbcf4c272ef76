#include "sim/features/sql/response_check.h"

#include <fmt/format.h>

#include "sim/clients/requests.h"
#include "sim/oracles/errors.h"
#include "sim/world/world.h"

namespace lockstep::sim {

std::string objection_to_response(std::string_view target, const api::Response& response) {
  if (response.status < 400) return "";
  const std::string_view path = target.substr(0, target.find('?'));
  if (path == "/db/execute" || path == "/db/query" || path == "/db/request")
    return effect_of_status(response.status, response.body) ? "" : "the manual lacks this status";
  if (path != "/v2/pipeline" && path != "/v3/pipeline" && path != "/v3/cursor") return "";
  const std::string code = JsonCheck(response.body).at("/code");
  if (!is_documented_failure(code, response.status))
    return "the manual has no such code with this status";
  // Other errors may quote what has happened to an earlier request of the stream, and this one may
  // quote why its last attempt failed.
  if (code == "UNAVAILABLE" && !response.body.contains("the transaction had no effect") &&
      effect_of_request_error(response.body) == ErrorEffect::unknown)
    return "the code promises that it had no effect, and the message does not";
  return "";
}

// Clients record what a Hrana error's code promises, and the oracles check that against the data.
// So the header must promise the same. On the other routes, clients record the header itself.
std::string objection_to_outcome(std::string_view target, const api::Response& response) {
  if (response.status < 400) return "";
  const std::string_view path = target.substr(0, target.find('?'));
  const std::optional<ErrorEffect> effect = effect_of_header(response);
  const bool is_hrana = path == "/" || path.starts_with("/v1/") || path.starts_with("/v2/") ||
                        path.starts_with("/v3/");
  if (!is_hrana) {
    const bool needs_header = path == "/db/execute" || path == "/db/query" ||
                              path == "/db/request" || path == "/db/load" || path == "/boot";
    return needs_header && !effect ? "it lacks X-Lockstep-Outcome" : "";
  }
  if (effect != ErrorEffect::none) return "";
  const HranaErrorRow* const row = find_hrana_error(JsonCheck(response.body).at("/code"));
  return row != nullptr && row->effect != ErrorEffect::none
             ? "X-Lockstep-Outcome promises that it had no effect, and its code does not"
             : "";
}

void watch_responses(World& world) {
  if (!world.swarm().keeps_history) return;
  world.clients().on_response.listen(
      [&world](std::size_t machine, std::string_view target, const api::Response& response) {
        world.violations().judged("unexpected response");
        std::string objection = objection_to_response(target, response);
        if (objection.empty()) objection = objection_to_outcome(target, response);
        if (objection.empty()) return;
        world.violations().report(world.now(), "unexpected response",
                                  fmt::format("{} failed a request for {:.100}, but {}: {} {:.300}",
                                              world.machine(machine).name(), target, objection,
                                              response.status, response.body));
      });
}

}  // namespace lockstep::sim
