// Drill has what the drills of a healthy cluster share: waits and requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Nodes that stop together stay for this long after the last write.
inline constexpr Duration kDrillQuietPeriod = milliseconds(100);

// The longest time for an election after TimeoutNow, or for a small forwarded write: four messages,
// and two nodes that each finish a job of three syncs before they begin their own.
[[nodiscard]] Duration longest_round(const Swarm& swarm);

// Returns the numbers below `count`, in a random order.
[[nodiscard]] std::vector<std::size_t> draw_order(Rng& rng, std::size_t count);

// A function that returns false ends the drill: an invariant is violated, or a node has reopened.
class Drill {
 protected:
  Drill(World& world, const char* name);

  bool expect(PlacedRule rule, bool holds, const std::string& otherwise);
  bool converge();
  // Waits until earlier faults have worn off, and until a restarted node knows its place.
  bool settle();
  // Starts the machines that are off, and waits until the cluster has converged.
  bool restore();
  // Executes one statement, which must be idempotent, on the leader.
  bool execute(const std::string& sql);
  // Returns the first value of a linearizable read, or else the response.
  std::string read_value(std::size_t via, const std::string& sql);
  // Has the leader hand over to a random voter, and waits until that one leads.
  bool transfer_leadership();
  // Sends SIGTERM, and waits until the process has received it.
  bool begin_stop(std::size_t number, bool leave_cluster);
  bool await_exit(std::size_t number);
  // Cuts a follower off, and compacts the other logs beyond its own. The caller heals the network.
  bool leave_behind(std::size_t follower);

  // Preconditions: the cluster has converged, and there is such a machine.
  [[nodiscard]] std::size_t leader() const { return world_.leader().value(); }
  [[nodiscard]] std::size_t draw_follower();
  [[nodiscard]] std::size_t draw_voting_follower();
  [[nodiscard]] const std::string& name_of(std::size_t number) const {
    return world_.machine(number).name();
  }
  [[nodiscard]] bool reaps() const;

  World& world_;
  const Swarm& swarm_;
  Rng rng_;

 private:
  const char* name_;
};

}  // namespace lockstep::sim
