// VersionOracle: checks the rules of the cluster version (wire/cluster_version.h).
// - No frame has a format above the highest committed version.
// - The version never decreases. A leader raises it only on request, and only if every member ran a
//   binary that supports it at some time after the request.
// - No node is admitted at, or has in its log, a version that its binary does not support.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/machine/machine.h"
#include "sim/oracles/violation.h"
#include "wire/frames.h"

namespace lockstep::sim {

class VersionOracle {
 public:
  VersionOracle(Violations& violations, std::size_t machines);

  // The machine is about to start a binary that supports these versions.
  void starts(TimePoint now, const Machine& machine, wire::VersionRange binary);
  // The machine's process got a request to raise the version, or has answered it.
  void raise_requested(TimePoint now, const Machine& machine);
  void raise_answered(const Machine& machine);
  [[nodiscard]] bool is_raising(const Machine& machine) const;

  void sent(TimePoint now, const Machine& machine, const wire::Frame& frame);
  void after_step(TimePoint now, const Machine& machine);

 private:
  struct Watched {
    std::string name;
    wire::VersionRange binary;
    std::map<wire::ClusterVersion, TimePoint> supported_until;  // by its earlier binaries
    std::optional<TimePoint> raise_requested;                   // of its current process
    raft::Position judged;                                      // its last membership entry
  };
  void note_commit(const Machine& machine);
  void judge_change(TimePoint now, const Machine& leader, wire::ClusterVersion before);

  Violations& violations_;
  std::vector<Watched> machines_;
  std::map<std::uint64_t, wire::VersionRange> joiners_;  // by JoinAsk::id
  wire::ClusterVersion committed_ = wire::kFirstVersion;
};

}  // namespace lockstep::sim
