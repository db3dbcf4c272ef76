#include "sim/features/admin/health_oracle.h"

#include <fmt/format.h>

#include <cstddef>
#include <string_view>

#include "sim/world/world.h"

namespace lockstep::sim {

void watch_health_checks(World& world) {
  world.clients().on_response.listen(
      [&world](std::size_t number, std::string_view target, const api::Response& response) {
        const Machine& machine = world.machine(number);
        if (target != "/health" || !machine.stopping()) return;
        world.violations().judged("response breaks the HTTP API");
        if (response.status == 200)
          world.violations().report(
              world.now(), "response breaks the HTTP API",
              fmt::format("{} is stopping, but /health returned 200", machine.name()));
      });
}

}  // namespace lockstep::sim
