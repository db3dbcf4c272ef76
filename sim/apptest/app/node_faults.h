// NodeFaults kills, partitions and delays the nodes of a session, and ends each fault in time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "sim/world/world.h"

namespace lockstep::sim {

class NodeFaults {
 public:
  // `world` outlives it.
  explicit NodeFaults(World& world) : world_(world) {}

  // Each of these returns what it did, as a phrase.
  std::string kill(std::size_t node, Duration length);
  // Cuts the nodes whose bits are set off from the others, in place of an earlier partition.
  std::string partition(std::uint64_t nodes, Duration length);
  // The node stops applying entries, in place of any that did so before.
  std::string delay(std::size_t node, Duration length);
  // Ends every fault. The nodes need time to recover.
  void heal();

  // Whether a fault is in effect.
  [[nodiscard]] bool any() const;
  [[nodiscard]] std::optional<std::size_t> delayed() const { return delayed_; }
  [[nodiscard]] std::uint64_t partitioned() const { return partitioned_; }
  // A running node other than the leader: the first from `from` on, in circular order.
  [[nodiscard]] std::optional<std::size_t> follower(std::size_t from) const;

 private:
  void end_partition();
  void end_delay();

  World& world_;
  std::uint64_t partitioned_ = 0;
  EventQueue::Id partition_end_;
  std::optional<std::size_t> delayed_;
  EventQueue::Id delay_end_;
};

}  // namespace lockstep::sim
