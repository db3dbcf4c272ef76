// Violation: the first broken promise of a run. One is enough: what follows a broken promise proves
// nothing. Every promise that a judge may find broken has its name in kRules, and is counted each
// time it is judged: one that never was has not been kept, but not been looked at.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace lockstep::sim {

inline constexpr auto kRules = std::to_array<std::string_view>({
    // sim/judges/raft_oracle.h
    "two leaders in one term",
    "leader lacks a committed entry",
    "committed entry changed",
    "commit index decreased",
    "term decreased",
    "applied index decreased",
    "entry applied before commit",
    "old-term entry committed by counting",
    "entry committed without a quorum",
    "membership change before own-term commit",
    "concurrent membership changes",
    "membership differs from the log",
    "member incarnation decreased",
    "removed leader did not step down",
    "acknowledged removal not committed",
    // sim/judges/wire_oracle.h
    "malformed message sent",
    "two votes in one term",
    "leader elected without a quorum",
    "term lost in a restart",
    "vote lost in a restart",
    "vote cast too early after disk loss",
    "damaged node voted",
    "acknowledged entries lost",
    "log matching violated",
    "SQL statement in the log",
    "rolled-back row in the log",
    // sim/judges/write_oracle.h
    "entry timestamp decreased",
    // sim/judges/inputs/leader_clocks.h
    "write has a wrong time",
    // sim/judges/conduct_oracle.h
    "invalid vote or vote request",
    "invalid append acknowledgement",
    "Raft state contradicts observed I/O",
    "member added or promoted too early",
    "healthy leader disrupted",
    "inconsistent Raft state",
    "durable entry lost in a restart",
    // sim/judges/standing_oracle.h
    "leader without quorum did not step down",
    // sim/judges/read_oracle.h
    "read without quorum confirmation",
    "read behind the commit index",
    // sim/judges/power_oracle.h
    "node cannot start after power loss",
    "state not durable across power loss",
    // sim/judges/version_oracle.h
    "format newer than the cluster version",
    "invalid cluster version change",
    "member at an unsupported cluster version",
    "refused start changed the data directory",
    // Databases.
    "replicas differ",
    "database copy does not open",
    "database hash does not match its pages",
    "database differs after reopening",
    // sim/world/world.h
    "node failed to start",
    "node stopped without a fault",
    "node kept running after a failed sync",
    "damaged database reopened",
    "graceful stop lost queued writes",
    "graceful stop kept leadership",
    "graceful stop cut a request",
    "graceful stop too slow",
    "snapshot not taken",
    "live member reaped",
    "silent member not reaped",
    "removal mishandled",
    "preferred leader does not lead",
    "preferred leader chosen too early",
    "preferred leader cost a request",
    "peers.json mishandled",
    "repair started without a fault",
    "log repaired with the wrong batch",
    "follower log regressed",
    "wrong counter in the second cluster",
    "request answered twice",
    "event livelock",
    // sim/world/discovery.h
    "discovery led to two clusters",
    // sim/world/archive_oracle.h
    "archive restores the wrong state",
    "archive has a gap",
    "archive does not catch up",
    // sim/judges/archive/writer_oracle.h
    "archive loses part of its window",
    "archive has a wrong time",
    "archive uploads in a loop",
    // sim/judges/archive/inspection_oracle.h
    "archive is described wrongly",
    // sim/world/backups.h
    "good backup lost",
    "recovery chose the wrong cluster",
    "backup readable without its key",
    "backup replaced after a failed restore",
    "commit not backed up in time",
    "backup status is wrong",
    "ready without the backup",
    "restored cluster has other settings",
    "maintenance did not run",
    // sim/clients/availability/service_oracle.h
    "election without a cause",
    "healthy request failed",
    "healthy request delayed",
    "failover too slow",
    "WAL exceeds its limit",
    // sim/clients/availability/applications.h
    "transaction failed without a conflict",
    "transaction delayed other writes",
    "planned stop failed a request",
    "commit not applied exactly once",
    "stored key differs from the response",
    // sim/judges/resources/log_oracle.h, sim/run/availability/idle_check.h
    "Raft log not compacted",
    "resource not released",
    // The end of a run.
    "no progress",
    "request never answered",
    "unexpected response",
    "committed entry never written",
    "history could not be checked",
    "not linearizable",
    "not strictly serializable",
    "history contradicts the committed log",
    "read served by a stale node",
    "session read misses what its client saw",
    "idempotency key conflict mishandled",
    "acknowledged increments lost",
    "increments applied twice",
    "idempotent request executed twice",
    "acknowledged row lost",
    "rejected write took effect",
    "row inserted twice",
    "queued write lost",
    "queued write applied twice",
    "queued writes out of order",
    "bank total changed",
    "table differs from the log",
    "database differs from log replay",
    "response differs from log replay",
    // sim/clients/interactive/interactive_transaction.h
    "stream state lost or shared",
    "aborted transaction continued",
    // sim/judges/hrana/
    "Hrana protocol violated",
    "transaction error without a cause",
    "transaction differs from plain SQLite",
    "transaction outcome contradicts response",
    "needless conflict",
    "transaction suspended without a cause",
    "wrong generated key",
    // sim/judges/differential.h
    "write result differs from plain SQLite",
    "rows differ from plain SQLite",
    "random seed reused",
    // sim/judges/changes/change_oracle.h
    "change feed differs from the database",
    "change feed out of order or incomplete",
    "webhook missed a change",
    // sim/judges/key_oracle.h
    "idempotency key kept for the wrong time",
    // sim/clients/dump_loader.h
    "part of a transaction is visible",
    // sim/run/seed/replayed_reads.h
    "query result differs from plain SQLite",
    // sim/clients/client.h
    "write acknowledged before commit",
    // sim/clients/loader.h, sim/run/seed/last_load.h
    "invalid restore acknowledged",
    "restore outcome contradicts response",
    // sim/clients/admin/, sim/judges/admin/
    "permission check is wrong",
    "audit log is wrong",
    "status page is wrong",
    "node readiness is wrong",
    "response breaks the HTTP API",
    "backup differs from the committed state",
    "loaded database differs from its source",
    "undo gives the wrong rows",
    "undo lost a later write",
    // sim/run/ageing/; these are checked only with --age.
    "data deleted before its retention ended",
    "data kept beyond its retention",
    "unbounded growth",
    // sim/workload/; it is checked only in runs with the user's own SQL.
    "SQL invariant violated",
});
inline constexpr std::size_t kRuleCount = kRules.size();
using Judged = std::array<std::uint64_t, kRuleCount>;

// One of kRules, by its name; any other text does not compile.
class Rule {
 public:
  consteval Rule(const char* name) : number_(find(name)) {}  // NOLINT: reads as its name.
  [[nodiscard]] constexpr std::size_t number() const { return number_; }
  [[nodiscard]] constexpr std::string_view name() const { return kRules[number_]; }

 private:
  static consteval std::size_t find(std::string_view name) {
    for (std::size_t i = 0; i < kRules.size(); ++i) {
      if (kRules[i] == name) return i;
    }
    throw "no such rule";  // Never at run time.
  }
  std::size_t number_;
};

// What a client can notice, and whoever started the nodes; the rest takes a look from inside.
constexpr bool clients_notice(Rule rule) {
  constexpr auto kNoticed = std::to_array<Rule>(
      {"replicas differ", "node failed to start", "node stopped without a fault", "no progress",
       "request never answered", "unexpected response", "not linearizable",
       "not strictly serializable", "history contradicts the committed log",
       "idempotency key conflict mishandled", "acknowledged increments lost",
       "increments applied twice", "acknowledged row lost", "rejected write took effect",
       "row inserted twice", "queued write lost", "queued write applied twice",
       "bank total changed"});
  for (const Rule each : kNoticed)
    if (each.number() == rule.number()) return true;
  return false;
}

// It begins each line of a violation's text that describes a cluster which a drill has started.
inline constexpr std::string_view kOtherClusterLine = "\ndrill cluster ";

struct Violation {
  std::string rule;  // short and fixed: "two leaders in one term"
  std::string text;  // one line: who, what, which index
  TimePoint when{};  // virtual time
};

class Violations {
 public:
  void report(TimePoint when, Rule rule, std::string text) {
    if (clients_only_ && !clients_notice(rule)) return;
    if (!first_) first_ = Violation{std::string(rule.name()), std::move(text), when};
  }
  // Ends the run as a violation would, but with an empty rule: the run has no verdict.
  void give_up() {
    if (!first_) first_ = Violation{};
  }
  // From here on a broken promise counts only if clients_notice() it.
  void hear_clients_only() { clients_only_ = true; }
  // The rule was judged, so many times.
  void judged(Rule rule, std::uint64_t times = 1) { judged_[rule.number()] += times; }
  [[nodiscard]] const Judged& judged() const { return judged_; }
  [[nodiscard]] bool any() const { return first_.has_value(); }
  [[nodiscard]] const std::optional<Violation>& first() const { return first_; }

 private:
  std::optional<Violation> first_;
  bool clients_only_ = false;
  Judged judged_{};
};

}  // namespace lockstep::sim
