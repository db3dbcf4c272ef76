// Checks of the long timers of an aged cluster. Each needs a cluster that has settled.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "sim/soak/aged_cluster.h"

namespace lockstep::sim {

// VACUUM and PRAGMA optimize run in each interval, and each node scrubs its files once a day.
void check_maintenance(AgedCluster& cluster);
// Corrupts one copy of each node's vote, and expects the next scrub to rewrite it. This calls
// `idle` for a day.
void check_scrub_repairs(AgedCluster& cluster, const std::function<void(Duration)>& idle);
// A Hrana stream survives 9 idle minutes, and is closed after 10. This takes 20 minutes.
void check_stream_expiry(AgedCluster& cluster);
// Starts the only node, which is down. It must wait a second before it leads, unless it has once
// run for 24 hours.
void check_probation(AgedCluster& cluster, Duration longest_uptime);

// Checks that a client can see the effect of the VACUUMs that the nodes report.
class VacuumWitness {
 public:
  void check(AgedCluster& cluster);

 private:
  std::int64_t schema_version_ = 0;
  std::optional<TimePoint> read_at_;
};

}  // namespace lockstep::sim
