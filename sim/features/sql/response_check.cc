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

void watch_responses(World& world) {
  if (!world.swarm().keeps_history) return;
  world.clients().on_response.listen(
      [&world](std::size_t machine, std::string_view target, const api::Response& response) {
        world.violations().judged("unexpected response");
        const std::string objection = objection_to_response(target, response);
        if (objection.empty()) return;
        world.violations().report(world.now(), "unexpected response",
                                  fmt::format("{} failed a request for {:.100}, but {}: {} {:.300}",
                                              world.machine(machine).name(), target, objection,
                                              response.status, response.body));
      });
}

}  // namespace lockstep::sim
