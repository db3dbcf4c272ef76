// OwnerFaults hits the node of a transaction that has just got a ticket, so that the generated
// programs of the real client go on in claims. Random faults rarely cause one that the leader
// accepts: a transaction holds the writer for only milliseconds, and its node must be gone.
#pragma once

#include <cstddef>

#include "base/rng.h"
#include "sim/faults/fault_injector.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

// Whether a seed with this swarm has faults, and its clients can get tickets and go to another
// node.
[[nodiscard]] bool allows_claims(const Swarm& swarm);

class OwnerFaults {
 public:
  // `world` and `recorder`, which may be null, outlive it.
  OwnerFaults(World& world, PlanRecorder* recorder, Rng rng);

  // Injects at most this many faults, and none after `until` or while the world is healed again.
  void allow(unsigned strikes, TimePoint until);
  [[nodiscard]] bool is_done() const { return strikes_left_ == 0 || world_.now() >= until_; }

 private:
  void aim_at(std::size_t owner);
  void strike(std::size_t owner);
  [[nodiscard]] bool can_spare(std::size_t owner) const;

  World& world_;
  FaultInjector injector_;
  Rng rng_;
  TimePoint until_ = {};
  bool is_healed_ = false;
  unsigned strikes_left_ = 0;
};

}  // namespace lockstep::sim::real_client
