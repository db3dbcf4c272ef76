// KeyRetentionOracle checks that an aged cluster remembers the newest 10,000 idempotency keys and
// those of the last 24 hours, and that it deletes the others faster than new ones arrive.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "sim/soak/aged_cluster.h"
#include "sim/soak/traffic.h"

namespace lockstep::sim {

class KeyRetentionOracle {
 public:
  KeyRetentionOracle(AgedCluster& cluster, AgedTraffic& traffic)
      : cluster_(cluster), traffic_(traffic) {}

  // Precondition: the cluster has settled, and AgedTraffic::touch() was not called since the burst.
  void after_burst(const std::vector<RowCommit>& commits);

 private:
  struct Key {
    RowCommit commit;
    std::uint64_t touches_before = 0;
  };
  void expire_for(const RowCommit& newest);
  void check_oldest_owed();

  AgedCluster& cluster_;
  AgedTraffic& traffic_;
  std::deque<Key> keys_;              // These may still be stored, in commit order.
  std::uint64_t deleted_before_ = 0;  // The keys of earlier log entries must be gone.
  std::uint64_t deletions_owed_ = 0;
};

}  // namespace lockstep::sim
