// The faults of the ageing mode: short ones that strike during a burst, and outages that last for
// hours or days. At most one node is down for long, so the cluster owes its service throughout.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "base/rng.h"
#include "sim/soak/aged_cluster.h"
#include "sim/soak/feed_retention.h"

namespace lockstep::sim {

class AgedFaults {
 public:
  AgedFaults(AgedCluster& cluster, FeedRetentionOracle& feed)
      : cluster_(cluster), feed_(feed), rng_(cluster.world.rng().derive("aged faults")) {}

  // Returns the fault for the next burst, or null. It may let time pass, and it ends by itself.
  std::function<void()> draw_short_fault();
  // May begin an outage.
  void draw_outage();
  // When the next outage is to end, or kNever.
  [[nodiscard]] TimePoint next_recovery() const;
  // Ends the outages that are to end by `time`. Returns whether there was one.
  bool recover(TimePoint time);
  // Requires that the leader is the one of the last call, unless a fault has struck the leader or
  // its quorum since then. Precondition: the cluster has settled.
  void check_leader();
  [[nodiscard]] std::uint64_t count() const { return count_; }

 private:
  enum Outage : std::uint8_t { node_down, store_down, reader_away, webhook_down, outage_count };

  void strike();
  void restart(std::size_t machine, Crash how);
  void isolate(std::size_t machine);
  void set_outage(Outage outage, bool is_on);

  AgedCluster& cluster_;
  FeedRetentionOracle& feed_;
  Rng rng_;
  std::array<std::optional<TimePoint>, outage_count> ends_;
  std::optional<Term> term_;  // It is absent while an election is allowed.
  Duration longest_uptime_{};
  std::uint64_t count_ = 0;
};

}  // namespace lockstep::sim
