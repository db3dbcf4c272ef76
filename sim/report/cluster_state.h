// ClusterState: each node's last known Raft state and the faults in effect, rebuilt from trace
// events. It never touches a node, so it is safe to print after a failed CHECK.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "sim/machine/trace_event.h"

namespace lockstep::sim {

class ClusterState {
 public:
  void add(const TraceEvent& event);
  // A table with a header and one line per node, then one line for network faults if there are any.
  // A node that is down shows the state in which it stopped.
  [[nodiscard]] std::vector<std::string> lines() const;

 private:
  struct Node {
    std::string process;  // Why no Raft state is current: "down", "starting" or "repairing".
    TraceEvent role;
    TraceEvent members;
    TraceEvent indexes;
  };
  void add_fault(const TraceEvent& event);
  [[nodiscard]] std::string faults_of(const std::string& node) const;

  std::map<std::string, Node> nodes_;
  std::vector<TraceEvent> faults_;
};

}  // namespace lockstep::sim
