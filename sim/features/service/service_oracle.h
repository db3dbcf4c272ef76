// ServiceOracle checks the service that the healthy nodes of an availability seed give
// (sim/world/availability.h). No election happens, the WAL stays within its limit, and each request
// that is sent through it succeeds within undisturbed_limit(). A request gets more time only for a
// documented cause (limits.h) that the oracle has seen while the request was waiting. It must also
// succeed if the leader is lost meanwhile, and in a rolling restart every request must.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/rng.h"
#include "sim/features/service/balancer.h"
#include "sim/features/service/blockers.h"
#include "sim/features/service/late_commits.h"
#include "sim/features/service/lost_keys.h"
#include "sim/world/world.h"

namespace lockstep::sim {

struct ProbeRequest {
  std::string name;  // For the report.
  api::Request request;
  bool writes = false;
  bool is_strong_read = false;
  Duration own_time{};            // What it takes by its nature, such as the pause of its client.
  bool has_large_result = false;  // The manual lets it fail if the leader is lost.
  bool is_in_transaction = false;
  bool commits = false;   // It is the COMMIT of a transaction of several requests.
  bool is_judged = true;  // False if its stream has been served by a node with a fault.
  std::optional<LockedKeys> locked_keys = {};
  // If its transaction has generated a key: the number of leaders up to its previous response.
  std::optional<std::size_t> leaders_before = {};
};

struct ProbeResult {
  const Exchange& exchange;
  bool has_succeeded = false;
  bool is_judged = false;  // Its node has stayed healthy, so a failure has been reported.
};

class ServiceOracle {
 public:
  using Done = std::function<void(const ProbeResult&)>;

  // `world` outlives it.
  explicit ServiceOracle(World& world)
      : world_(world),
        balancer_(world),
        blockers_(world),
        late_commits_(world.swarm().node.raft.election_timeout, world.swarm().node.wal_bytes_max) {}

  // Watches until `until`, and until all requests are over. Precondition: there is a leader.
  void start(TimePoint until);
  // Calls `done` once, in a later event.
  void send(std::size_t machine, ProbeRequest probe, Done done);
  // It also watches while an operation of several requests is between two of them.
  void begin_operation() { ++open_operations_; }
  void end_operation() { --open_operations_; }
  [[nodiscard]] bool has_open_operations() const { return open_operations_ > 0; }
  Blockers& blockers() { return blockers_; }

  [[nodiscard]] bool is_healthy(std::size_t machine) const { return machine != victim_; }
  // In a rolling restart, the balancer chooses.
  [[nodiscard]] std::size_t draw_healthy(Rng& rng);
  [[nodiscard]] bool has_balancer() const {
    return world_.swarm().disturbed == Disturbed::rolling_restart;
  }

 private:
  struct Call {
    std::size_t machine = 0;
    std::uint64_t start = 0;  // Machine::starts() when it was sent.
    ProbeRequest probe;       // Without its request.
    Done done;
    TimePoint sent{};
    bool met_drain = false;
    bool has_lost_process = false;
    bool met_long_outage = false;  // There was no leader for kLeaderlessLimit.
    Blockers::Ids blockers = {};
    std::optional<Duration> failover = {};
  };
  struct Failover {
    TimePoint since{};
    Term term;
    Duration stop_time{};  // What a graceful stop may take before it transfers leadership.
    Duration limit{};
    bool met_drain = false;
    Blockers::Ids blockers = {};
    std::set<std::size_t> waiting = {};  // These machines have not acknowledged a write since.
    std::optional<std::size_t> successor = {};
  };
  void finish(std::uint64_t id, const Exchange& exchange);
  void watch_step(const Machine& machine);
  void reset_lost_connections();
  void tick();
  void look();
  [[nodiscard]] bool is_lost(std::size_t leader) const;
  void watch_leader();
  void begin_failover();
  void watch_failover();
  void send_failover_writes();
  void watch_wal();
  void judge_delay(const Call& call);
  void report_failure(PlacedRule rule, const Call& call, const Exchange& exchange);

  World& world_;
  Balancer balancer_;
  Blockers blockers_;
  LateCommits late_commits_;
  TimePoint until_{};
  TimePoint may_drain_until_{};
  std::size_t leader_ = 0;
  Term term_;
  std::optional<std::size_t> victim_;
  std::optional<Failover> failover_;
  std::map<std::uint64_t, Call> calls_;
  std::uint64_t last_call_ = 0;
  std::size_t open_operations_ = 0;
  bool is_ticking_ = false;
};

}  // namespace lockstep::sim
