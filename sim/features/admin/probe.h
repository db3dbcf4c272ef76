// Probe: one request of the administrative client, with the check of its response. The check runs
// in the step in which the node responds, so it can compare the response with the node's state.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <algorithm>
#include "base/login.h"
#include "base/rng.h"
#include "sim/clients/requests.h"
#include "sim/oracles/backup_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// The node that gets a probe, and the login with which it is sent.
struct ProbeSender {
  std::size_t machine = 0;
  std::optional<Login> login;
};

// A response, and what was true when its request arrived.
struct ProbeOutcome {
  World& world;
  const Machine& machine;  // It is running.
  const api::Response& response;
  BackupOracle& backups;
  LogIndex committed_before;  // In the cluster.
  // The newest state that the node could read then; 0 if it has been opened again since.
  LogIndex readable_before;
  LogIndex snapshot_before;  // It is 0 in the same case.
  Term term_before;
  bool knew_leader = false;  // At any moment since the request was sent.
  TimePoint sent;

  // Also what the node has committed in this step.
  [[nodiscard]] LogIndex committed_now() const {
    return std::max(LogIndex{world.raft_oracle().committed().size()},
                    machine.node().core().commit());
  }
};

struct Probe {
  api::Request request;
  // Besides these, a request may get 503, and 401 or 403 as the users file has it.
  std::vector<unsigned> statuses = {200};
  // The node answers it alone and without its database, so it must do so while it is open.
  bool is_local = false;
  // It is refused for its query string or its path, which come before the permission.
  bool is_misaddressed = false;
  bool is_hrana = false;
  Rule rule = "response breaks the HTTP API";
  // Returns what is wrong with the response, or "". It is not called for 401 and 403.
  std::function<std::string(const ProbeOutcome&)> check = nullptr;
  // May return a probe that the client then sends as the second argument says.
  std::function<std::optional<Probe>(const api::Response&, const ProbeSender&)> follow_up = nullptr;
};

// Whether the response to a query has one of the errors that any read may get.
bool is_failed_read(const JsonCheck& body);
// A query at the level none, whose only value must be what `expected` returns.
Probe single_value_probe(const std::string& query, std::function<std::string()> expected);

// Each draws one probe.
Probe draw_status_probe(Rng& rng, World& world);    // status_probes.cc
Probe draw_protocol_probe(Rng& rng, World& world);  // protocol_probes.cc
Probe draw_value_probe(Rng& rng);                   // value_probes.cc
Probe draw_function_probe(Rng& rng);                // function_probes.cc
Probe draw_argument_probe(Rng& rng);                // argument_probes.cc
Probe draw_operator_probe(Rng& rng);                // operator_probes.cc
Probe draw_snapshot_probe(Rng& rng, const World& world);
Probe draw_settings_probe(Rng& rng, const World& world);
Probe draw_backup_probe(Rng& rng);
Probe draw_transfer_probe(Rng& rng, World& world);

// Writes of the client go to this table. Value probes use its declared types.
inline constexpr char kCreateProbes[] =
    "CREATE TABLE IF NOT EXISTS probes(n, b boolean, d datetime, t text, x blob, r real)";

}  // namespace lockstep::sim
