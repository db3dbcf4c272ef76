#include "sim/clients/final/healed_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "sim/clients/full_disks.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {

bool is_refused_by_quota(World& world, const api::Response& response, TimePoint since) {
  return response.body.contains("disk is full") && may_have_met_full_disk(world, since) &&
         excluded("writes that fail on a full disk");
}

std::optional<api::Response> insist_at_leader(World& world, const api::Request& request) {
  constexpr Duration kBound = seconds(90);
  constexpr Duration kTimeout = seconds(40);
  const bool has_key =
      std::ranges::count(request.headers, "idempotency-key", &api::Headers::value_type::first) > 0;
  world.violations().judged("no progress");
  std::string last = "no response";
  for (const TimePoint began = world.now();
       world.now() < began + kBound && !world.violations().any();
       world.run_for(milliseconds(200))) {
    const auto leader = world.leader();
    auto response = leader ? world.ask(*leader, request, kTimeout) : std::nullopt;
    if (!response) continue;
    const bool has_error = response->body.starts_with('{') && response->body.contains("\"error\"");
    if (response->status == 200 && !has_error) return response;
    // The refusal may be stored under the key, and then every retry gets it again.
    if (has_key && is_refused_by_quota(world, *response, began)) return std::nullopt;
    last = fmt::format("HTTP {}: {:.300}", response->status, response->body);
  }
  world.violations().report(
      world.now(), "no progress",
      fmt::format("{} {} {:.200} kept failing for {} s after all faults were healed: {}",
                  request.method, request.target, request.body, kBound / seconds(1), last));
  return std::nullopt;
}

}  // namespace lockstep::sim
