#include "sim/apptest/app/node_faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "base/duration.h"

namespace lockstep::sim {

std::string NodeFaults::kill(std::size_t node, Duration length) {
  const bool leads = world_.leader() == node;
  if (delayed_ == node) end_delay();
  world_.crash(node, {}, length);
  return fmt::format("{} n{} is killed and restarts after {}", leads ? "the leader" : "node",
                     node + 1, to_string(length));
}

std::string NodeFaults::partition(std::uint64_t nodes, Duration length) {
  end_partition();
  partitioned_ = nodes;
  world_.network().split(nodes);
  partition_end_ = world_.queue().after(length, [this] { end_partition(); });
  std::vector<std::string> names;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if ((nodes >> i & 1U) != 0)
      names.push_back(fmt::format("{}n{}", world_.leader() == i ? "the leader " : "", i + 1));
  return fmt::format("a partition cuts off {} for {}", fmt::join(names, " and "),
                     to_string(length));
}

std::string NodeFaults::delay(std::size_t node, Duration length) {
  end_delay();
  delayed_ = node;
  world_.machine(node).hold_applier(true);
  world_.trace().emit(EventKind::fault, "stall", node, {{"worker", "apply"}});
  delay_end_ = world_.queue().after(length, [this] { end_delay(); });
  return fmt::format("n{} applies no entries for {} and serves the reads at level none", node + 1,
                     to_string(length));
}

void NodeFaults::end_partition() {
  if (partitioned_ == 0) return;
  partitioned_ = 0;
  world_.queue().cancel(partition_end_);
  world_.network().heal(false);
}

void NodeFaults::end_delay() {
  if (!delayed_) return;
  world_.queue().cancel(delay_end_);
  world_.machine(*delayed_).hold_applier(false);
  world_.trace().emit(EventKind::heal, "stall", *delayed_, {{"worker", "apply"}});
  delayed_.reset();
}

void NodeFaults::heal() {
  end_partition();
  end_delay();
  world_.heal();
}

bool NodeFaults::any() const {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (!world_.machine(i).running()) return true;
  return partitioned_ != 0 || delayed_;
}

std::optional<std::size_t> NodeFaults::follower(std::size_t from) const {
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const std::size_t node = (from + i) % world_.size();
    if (world_.machine(node).running() && world_.leader() != node) return node;
  }
  return std::nullopt;
}

}  // namespace lockstep::sim
