// Probe: one request of the administrative client, with the check of its response. The check runs
// in the step in which the node responds, so it can compare the response with the node's state.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <algorithm>
#include "base/rng.h"
#include "sim/clients/requests.h"
#include "sim/oracles/backup_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// A response, and what was true when its request was sent.
struct ProbeOutcome {
  World& world;
  const Machine& machine;  // It is running.
  const api::Response& response;
  BackupOracle& backups;
  LogIndex committed_before;  // In the cluster.
  // The newest state that the node could read then; 0 if it has been opened again since.
  LogIndex readable_before;
  bool knew_leader = false;  // At any moment since.

  // Also what the node has committed in this step.
  [[nodiscard]] LogIndex committed_now() const {
    return std::max(LogIndex{world.raft_oracle().committed().size()},
                    machine.node().core().commit());
  }
};

struct Probe {
  api::Request request;
  // Besides these, any request may get 503, and 401 or 403 as the users file has it.
  std::vector<unsigned> statuses = {200};
  // It is refused for its query string or its path, which come before the permission.
  bool is_misaddressed = false;
  Rule rule = "response breaks the HTTP API";
  // Returns what is wrong with the response, or "". It is not called for 401 and 403.
  std::function<std::string(const ProbeOutcome&)> check = nullptr;
};

// Each draws one probe.
Probe draw_status_probe(Rng& rng, World& world);    // status_probes.cc
Probe draw_protocol_probe(Rng& rng, World& world);  // protocol_probes.cc
Probe draw_value_probe(Rng& rng);                   // value_probes.cc
Probe draw_function_probe(Rng& rng);                // function_probes.cc
Probe draw_operator_probe(Rng& rng, World& world);  // operator_probes.cc
Probe draw_backup_probe(Rng& rng);
Probe draw_transfer_probe(Rng& rng, World& world);

// Writes of the client go to this table. Value probes use its declared types.
inline constexpr char kCreateProbes[] =
    "CREATE TABLE IF NOT EXISTS probes(n, b boolean, d datetime, t text, x blob, r real)";

}  // namespace lockstep::sim
