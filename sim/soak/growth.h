// GrowthOracle checks that the files, the memory and the work for a request of an aged cluster are
// bounded by the user's data and the documented limits, and not by the cluster's age.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "sim/soak/aged_cluster.h"
#include "sim/soak/traffic.h"

namespace lockstep::sim {

class GrowthOracle {
 public:
  explicit GrowthOracle(AgedCluster& cluster) : cluster_(cluster), logs_(cluster.world.size()) {}

  // `feed_bytes` is the most that the change log can have held during the last burst.
  void check_database(std::uint64_t feed_bytes);
  // Precondition: the cluster has been idle for kTimerSlack.
  void check_files();
  // Counts the disk operations and messages of a small write, and compares them with the first
  // count.
  void check_work(AgedTraffic& traffic);
  // Kills a process, and checks how much memory that frees. The amount depends on the allocator, so
  // it must not influence the run.
  void kill_and_weigh(std::size_t machine);

 private:
  // When the log ended at `last_index`, this was its newest segment.
  struct LogMark {
    LogIndex last_index;
    std::uint64_t segment = 0;
  };
  struct LogHistory {
    TimePoint opened_at;
    std::deque<LogMark> marks;
  };
  void check_log(std::size_t machine, const std::vector<std::uint64_t>& segments);

  AgedCluster& cluster_;
  std::vector<LogHistory> logs_;
  std::uint64_t peak_content_bytes_ = 0;
  std::uint64_t first_work_ = 0;
};

}  // namespace lockstep::sim
