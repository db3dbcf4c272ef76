// SimChanges gives the nodes of a World their -cdc-config, and plays their webhook, which is slow,
// refuses requests and loses responses until it is healed. Its limit on a body, if any, stays.
#pragma once

#include <cstdint>
#include <memory>

#include "api/changes/change_service.h"
#include "base/rng.h"
#include "env/env.h"
#include "sim/features/changes/change_oracle.h"

namespace lockstep::sim {

class World;

class SimChanges {
 public:
  // Precondition: the swarm has `changes.enabled`.
  explicit SimChanges(World& world);

  // For a new process, with its clock and event loop.
  std::shared_ptr<api::ChangeService> new_service(const env::Clock& clock, env::Turns& turns);
  void heal() { is_healed_ = true; }
  [[nodiscard]] ChangeOracle& oracle() { return oracle_; }

 private:
  api::WebhookReply receive(const std::string& body);

  World& world_;
  Rng rng_;
  const WebhookSetup setup_;
  ChangeOracle oracle_;
  bool is_healed_ = false;
};

// Null unless the nodes capture changes.
SimChanges* changes_of(World& world);

}  // namespace lockstep::sim
