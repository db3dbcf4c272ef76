// VectorSetting switches the cluster setting check_vectors on, and in some runs off again. It knows
// when a write must follow one value, although any of its requests may be lost or take effect late.
#pragma once

#include <optional>

#include "base/rng.h"

namespace lockstep::sim {

class World;

class VectorSetting {
 public:
  VectorSetting(World& world, Rng rng);

  // Call this before each request of the client. It may send a request of its own.
  void advance();
  // A write must follow the value if it is the same before its request and after its response.
  [[nodiscard]] std::optional<bool> settled_value() const;

 private:
  void post(bool is_on);

  World& world_;
  Rng rng_;
  unsigned requests_ = 0;
  // The numbers of the client's requests from which on each value is wanted.
  const unsigned on_from_;
  const unsigned off_from_;
};

}  // namespace lockstep::sim
