// Probes of what an operator does: backups, snapshots, settings, removals and transfers of
// leadership.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "sim/features/admin/probe.h"

namespace lockstep::sim {
namespace {

Probe snapshot_probe(Rng& rng) {
  const auto check = [](const ProbeOutcome& seen) -> std::string {
    const LogIndex snapshot = seen.machine.node().status().durable;
    // A snapshot cannot end inside a transaction of several entries.
    const auto& committed = seen.world.raft_oracle().committed();
    LogIndex last = std::min(seen.readable_before, LogIndex{committed.size()});
    while (last > snapshot &&
           seen.world.write_oracle().writes(last, committed[last.value - 1].term).empty())
      last = last.prev();
    if (seen.response.status >= 500 || snapshot >= last) return "";
    return fmt::format("the snapshot is at index {}, but index {} was applied before the request",
                       snapshot.value, last.value);
  };
  return {.request = http_request("POST", one_of(rng, {"/snapshot", "/snapshot?trailing_logs=3"})),
          .statuses = {200, 204, 500},
          .check = check};
}

// A request that waits for the leader, which may fail to answer.
Probe leader_probe(const char* method, const std::string& path, std::string body, unsigned status) {
  return {.request = http_request(method, path + "?timeout=2s", std::move(body)),
          .statuses = {status, 500}};
}

}  // namespace

Probe draw_operator_probe(Rng& rng, World& world) {
  switch (rng.below(6)) {
    case 0: {
      Probe probe = leader_probe("DELETE", "/remove", R"({"id": "stranger", "force": false})", 200);
      probe.statuses.push_back(409);
      return probe;
    }
    case 1:
      return leader_probe("POST", "/leader", R"({"id": "stranger"})", 500);
    case 2:
      return leader_probe("POST", "/settings", R"({"cluster_version": 99})", 409);
    case 3:
      // The workloads rely on the setting, so it is set to what it is.
      return leader_probe(
          "POST", "/settings",
          fmt::format(R"({{"foreign_keys": {}}})", world.swarm().node.database.foreign_keys), 200);
    default:
      return snapshot_probe(rng);
  }
}

Probe draw_backup_probe(Rng& rng) {
  BackupForm form = BackupForm::draw(rng);
  if (form.format == BackupForm::Format::sql && rng.chance(1, 3))
    form.tables = {"kv", one_of(rng, {"bank", "noise", "counter"})};
  const bool is_local = rng.chance(1, 4);
  const std::string target = form.target() + (is_local ? "&noleader" : "&timeout=2s");
  Probe probe{.request = http_request("GET", target), .statuses = {200, 500}};
  // A lagging node may lack the tables.
  if (is_local && !form.tables.empty()) probe.statuses.push_back(400);
  probe.check = [form, is_local, target](const ProbeOutcome& seen) {
    if (seen.response.status == 200)
      seen.backups.add({.request = fmt::format("GET {} on {} at {} s", target, seen.machine.name(),
                                               seconds_text(seen.world.now())),
                        .form = form,
                        .body = seen.response.body,
                        .oldest = is_local ? seen.readable_before : seen.committed_before,
                        .newest = seen.committed_now()});
    return std::string();
  };
  return probe;
}

Probe draw_transfer_probe(Rng& rng, World& world) {
  const std::string successor = world.machine(rng.below(world.size())).name();
  const bool names_one = rng.chance(1, 2);
  const bool waits = rng.chance(3, 4);
  Probe probe = leader_probe("POST", "/leader",
                             names_one ? fmt::format(R"({{"id": "{}"}})", successor) : "", 200);
  if (!waits) return probe;
  probe.request.target += "&wait";
  const auto& leaders = world.raft_oracle().leaders();
  const Term term = leaders.empty() ? Term{} : leaders.rbegin()->first;
  probe.check = [term](const ProbeOutcome& seen) -> std::string {
    // A node that led before the request, and still does in that term, has transferred nothing.
    const raft::Core& core = seen.machine.node().core();
    const bool leads_on = core.role() == raft::Role::leader && core.term() <= term;
    return seen.response.status == 200 && leads_on ? "the node still leads in the same term" : "";
  };
  return probe;
}

}  // namespace lockstep::sim
