// HashOracle: replicas are compared through the whole run, not only at its end. Whatever a node
// says of its database's hash at an index, every other node that applied the same entries must say
// too. Index and term together name the entries (the log matching property).
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/node.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class HashOracle {
 public:
  HashOracle(Violations& violations, std::vector<std::string> names)
      : violations_(violations), names_(std::move(names)) {}

  void after_step(TimePoint now, std::size_t number, const node::Node& node);
  // Nothing that this machine says is judged from now on: it was made to differ.
  void leave_out(std::size_t number) { left_out_.insert(number); }
  // Points of different machines that were compared and found equal.
  [[nodiscard]] std::uint64_t compared() const { return compared_; }

 private:
  struct Said {
    std::uint64_t hash = 0;
    std::size_t by = 0;  // the machine that said it first
  };
  Violations& violations_;
  std::vector<std::string> names_;
  std::map<std::pair<LogIndex, Term>, Said> said_;
  std::map<std::size_t, LogIndex> newest_;  // of each machine
  std::set<std::size_t> left_out_;
  std::uint64_t compared_ = 0;
};

}  // namespace lockstep::sim
