// A client for runs in which idempotency keys expire quickly. It sends writes with new keys, and
// repeats keys of every age. sim/oracles/key_oracle.h checks which of them are executed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class KeySender {
 public:
  // `world` outlives it.
  explicit KeySender(World& world) : world_(world), rng_(world.rng().derive("key sender")) {}
  void start(TimePoint until);

 private:
  void send(TimePoint until);

  World& world_;
  Rng rng_;
  std::uint64_t keys_ = 0;
  std::vector<std::string> texts_;  // Of the keys. Every other one is dated.
  std::uint64_t index_ = 0;         // The highest that a response has had.
};

}  // namespace lockstep::sim
