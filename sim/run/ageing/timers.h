// Checks of the long timers of an aged cluster. Each needs a cluster that has settled.
#pragma once

#include "sim/run/ageing/aged_cluster.h"

namespace lockstep::sim {

// VACUUM and PRAGMA optimize run in each interval, and each node scrubs its files once a day.
void check_maintenance(AgedCluster& cluster);
// A Hrana stream survives 9 idle minutes, and is closed after 10. This takes 20 minutes.
void check_stream_expiry(AgedCluster& cluster);
// Starts the only node, which is down. It must wait a second before it leads, unless it has once
// run for 24 hours.
void check_probation(AgedCluster& cluster, Duration longest_uptime);

}  // namespace lockstep::sim
