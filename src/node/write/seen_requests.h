// SeenRequests: the ids of requests that other nodes passed here, so that a copy of one is not
// served a second time. Bounded: of each run of a sender it knows the newest ids and takes all
// older ones for seen; of too many runs, it keeps of the one that was used longest ago the newest
// id alone, until 65,536 more runs have come.
//
// An id is the sender's run in its upper half and a count in its lower one. After 2^32 requests the
// count carries into the run: that is another run, for all that matters here. Turns only.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "base/ids.h"

namespace lockstep::node {

class SeenRequests {
 public:
  // False: it was seen before, or perhaps.
  bool first_time(const NodeId& from, std::uint64_t id);

 private:
  struct Run {
    std::set<std::uint64_t> counts;  // those seen among the newest
    std::uint64_t floor = 0;         // all below count as seen
    std::uint64_t used = 0;          // uses_ when it was used last
  };
  using Key = std::pair<NodeId, std::uint32_t>;
  Run& run_of(const Key& key);
  void retire_oldest_run();

  std::map<Key, Run> runs_;
  std::uint64_t uses_ = 0;
  std::map<std::uint64_t, std::uint64_t> floors_;  // of retired runs, by a hash of their key
  std::deque<std::uint64_t> retired_;              // those hashes, the oldest first
};

}  // namespace lockstep::node
