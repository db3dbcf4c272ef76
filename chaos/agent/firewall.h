// Firewall: faults of the network between nodes, as rules of one nft table in the network namespace
// of this process. Only the connections between Raft ports are touched; clients and the agent stay
// reachable.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace lockstep::chaos {

enum class Cut {
  both,   // nothing goes either way
  deaf,   // this node is heard and hears nothing
  mute,   // this node hears and is not heard
  reset,  // connections are refused instead of lost
  loss,   // one packet in five is lost
};

class Firewall {
 public:
  // `raft_port`: of all nodes.
  explicit Firewall(std::uint16_t raft_port) : raft_port_(raft_port) {}

  // In place of what was installed before, in one step. Returns the rules as nft reads them back.
  Result<std::string> cut(Cut cut, const std::vector<std::string>& others) const;
  // Packets that the rules have met so far.
  [[nodiscard]] Result<std::uint64_t> hits() const;
  // No rule is left afterwards; checked.
  [[nodiscard]] Status heal() const;
  // Why this process can install no rule here; nothing if it can.
  [[nodiscard]] Status try_out() const;

 private:
  std::uint16_t raft_port_;
};

// nothing: no cut has that name.
Result<Cut> cut_of(const std::string& name);

}  // namespace lockstep::chaos
