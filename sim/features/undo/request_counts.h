// RequestCounts checks how many requests each commit records. The undo of a commit relies on that
// number to tell the operator whether it would take back other clients' writes too.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/ids.h"

namespace lockstep::sim {

class World;

class RequestCounts {
 public:
  explicit RequestCounts(World& world);

  // Compares every committed entry with the writes that were proposed in it.
  void judge() const;

 private:
  World& world_;
  std::map<std::pair<LogIndex, Term>, std::uint64_t> proposed_;
};

}  // namespace lockstep::sim
