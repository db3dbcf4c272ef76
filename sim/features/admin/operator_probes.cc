// Probes of what an operator does: backups, snapshots, settings, statistics, removals and transfers
// of leadership. A request that reports success must have had its effect.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "node/common/settings.h"
#include "sim/features/admin/membership_watch.h"
#include "sim/features/admin/probe.h"
#include "sim/features/storage/storage_watch.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/life_oracle.h"
#include "sql/statistics/statistics.h"
#include "wire/page_entry.h"

namespace lockstep::sim {
namespace {

// A request that waits for the leader, which may fail to answer.
Probe leader_probe(const char* method, const std::string& path, std::string body, unsigned status) {
  return {.request = http_request(method, path + "?timeout=2s", std::move(body)),
          .statuses = {status, 500}};
}

// Whether a transaction of several entries may be unfinished at this committed index. An entry of a
// later term discards such a transaction.
bool is_inside_transaction(const World& world, LogIndex index) {
  const auto& committed = world.raft_oracle().committed();
  const Term term = committed[index.value - 1].term;
  for (; index > LogIndex{} && committed[index.value - 1].term == term; index = index.prev()) {
    const raft::Entry* const entry = world.wire_oracle().entry(index, term);
    if (entry == nullptr) return true;
    if (entry->kind == raft::EntryKind::pages)
      return !wire::decode_page_entry(entry->payload.view()).value().header.commits;
  }
  return false;
}

// A snapshot must have every entry that was applied before its request, also those without a write.
// It cannot end inside a transaction.
LogIndex snapshot_due(const ProbeOutcome& seen) {
  LogIndex last =
      std::min(seen.readable_before, LogIndex{seen.world.raft_oracle().committed().size()});
  while (last > seen.snapshot_before && is_inside_transaction(seen.world, last)) last = last.prev();
  return last;
}

std::string check_snapshot_failure(const ProbeOutcome& seen) {
  const CausePlace place{seen.machine.number()};
  const bool has_cause =
      seen.world.life_oracle().may_install_snapshot(seen.machine) ||
      seen.world.trace().causes().has_lasted(CauseKind::full_disk, place, seen.sent);
  return has_cause && excluded("snapshots that fail on a full disk or during an installation")
             ? ""
             : "its disk has had room, and it has asked for no other node's snapshot";
}

std::string check_trailing_logs(const ProbeOutcome& seen, LogIndex due, std::uint64_t trailing) {
  const LogIndex first = seen.machine.node().core().first_index();
  if (first.value + trailing > due.value) return "";
  const LogOracle* const log = seen.world.part<StorageWatch>().log_oracle();
  // The log keeps what the archive lacks, and only the node knows how much that is. Scenarios have
  // no LogOracle either.
  if (log == nullptr && excluded("trailing_logs with an archive")) return "";
  // A node compacts nothing while it installs a snapshot.
  const LogIndex retained = seen.world.life_oracle().may_install_snapshot(seen.machine)
                                ? LogIndex{}
                                : log->retained(seen.machine.number()).value_or(due);
  if (first.value + trailing > retained.value && excluded("logs retained for a snapshot transfer"))
    return "";
  return fmt::format("the log begins at index {}, although the snapshot is at index {} or later",
                     first.value, due.value);
}

std::string check_snapshot(const ProbeOutcome& seen, std::optional<std::uint64_t> trailing_logs) {
  // The oracles do not follow a node that has founded another cluster.
  if (seen.response.status == 503 || !seen.world.is_of_this_cluster(seen.machine)) return "";
  if (seen.response.status == 500) return check_snapshot_failure(seen);
  const LogIndex snapshot = seen.machine.node().status().durable;
  const LogIndex due = snapshot_due(seen);
  if (snapshot < due)
    return fmt::format("the snapshot is at index {}, but index {} was applied before the request",
                       snapshot.value, due.value);
  if (seen.response.status == 200 && snapshot == seen.snapshot_before)
    return fmt::format("the snapshot is still at index {}; expected HTTP 204", snapshot.value);
  return trailing_logs ? check_trailing_logs(seen, due, *trailing_logs) : "";
}

// The setting must have been committed with this value, by an entry that changes nothing else.
Probe setting_probe(const char* name, bool node::ClusterSettings::* setting, bool value) {
  Probe probe = leader_probe("POST", "/settings", fmt::format(R"({{"{}": {}}})", name, value), 200);
  const auto has_value = [setting, value](const MembershipWatch::Change& change) {
    const auto after = node::settings_of(change.after);
    auto expected = node::settings_of(change.before);
    if (!after || (*after).*setting != value) return false;
    if (!expected || (*expected).*setting == value) return true;
    (*expected).*setting = value;
    return after == expected && change.after.members == change.before.members;
  };
  probe.check = [name, value, has_value](const ProbeOutcome& seen) {
    if (seen.response.status != 200) return std::string();
    // The oracles see what was committed in this step when it is over.
    seen.world.queue().after(Duration::zero(), [&world = seen.world, asked = seen.committed_before,
                                                name, value, has_value] {
      if (world.raft_oracle().allows_recovery() ||
          world.part<MembershipWatch>().any_since(asked, has_value))
        return;
      world.violations().report(
          world.now(), "response breaks the HTTP API",
          fmt::format("POST /settings succeeded, but no entry that was committed since the "
                      "request (index {}) sets only {} to {}",
                      asked.value, name, value));
    });
    return std::string();
  };
  return probe;
}

Probe statistics_probe(Rng& rng) {
  const bool resets = rng.chance(1, 2);
  const bool is_local = rng.chance(1, 2);
  Probe probe = leader_probe(resets ? "DELETE" : "GET", "/top", "", 200);
  if (is_local) probe.request.target += "&noleader";
  probe.check = [resets, is_local](const ProbeOutcome& seen) {
    if (seen.response.status != 200) return std::string();
    JsonCheck page(seen.response.body);
    if (is_local) page.expect("/node_id", seen.machine.name());
    if (!is_local) page.expect("/leader", "true");
    if (resets) page.expect("/tracked", "0");
    if (resets) page.expect("/total/calls", "0");
    if (page.at("/node_id") == seen.machine.name())
      page.expect("/tracked", seen.machine.node().statistics().entries().size());
    return page.problem();
  };
  return probe;
}

}  // namespace

Probe draw_operator_probe(Rng& rng) {
  switch (rng.below(5)) {
    case 0: {
      Probe probe = leader_probe("DELETE", "/remove", R"({"id": "stranger", "force": false})", 200);
      probe.statuses.push_back(409);
      return probe;
    }
    case 1:
      return leader_probe("POST", "/leader", R"({"id": "stranger"})", 500);
    case 2:
      return leader_probe("POST", "/settings", R"({"cluster_version": 99})", 409);
    default:
      return statistics_probe(rng);
  }
}

// Requests that overlap share one snapshot, so all of a run ask for the same trailing_logs.
Probe draw_snapshot_probe(Rng& rng, const World& world) {
  std::optional<std::uint64_t> trailing_logs;
  if (rng.chance(1, 3)) trailing_logs = world.rng().derive("trailing logs").between(1, 20);
  const std::string query = trailing_logs ? fmt::format("?trailing_logs={}", *trailing_logs) : "";
  return {.request = http_request("POST", "/snapshot" + query),
          .statuses = {200, 204, 500},
          .is_local = true,
          .check = [trailing_logs](const ProbeOutcome& seen) {
            return check_snapshot(seen, trailing_logs);
          }};
}

// The workloads rely on the settings, and follow only changes of the transaction mode.
Probe draw_settings_probe(Rng& rng, const World& world) {
  if (!world.swarm().switches_transaction_mode || rng.chance(1, 4))
    return setting_probe("foreign_keys", &node::ClusterSettings::foreign_keys,
                         world.swarm().node.database.foreign_keys);
  Probe probe = setting_probe("concurrent_transactions",
                              &node::ClusterSettings::concurrent_transactions, rng.chance(1, 2));
  probe.statuses.push_back(409);  // The cluster version may be 1.
  return probe;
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
  probe.check = [](const ProbeOutcome& seen) -> std::string {
    // A node that has stayed in one term has served the request or sent it to that term's leader.
    const Term term = seen.machine.node().core().term();
    const auto& leaders = seen.world.raft_oracle().leaders();
    if (seen.response.status != 200 || term != seen.term_before || !leaders.contains(term))
      return "";
    const Machine& leader = seen.world.machine(leaders.at(term));
    const bool leads_on = leader.running() && leader.node().core().term() == term &&
                          leader.node().core().role() == raft::Role::leader;
    return leads_on ? leader.name() + " still leads in the same term" : "";
  };
  return probe;
}

}  // namespace lockstep::sim
