// What one seed of the ageing mode looks like. Its nodes have lockstepd's default limits. One seed
// cannot afford every real size at once, so each has a focus, which it pushes beyond its limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/rng.h"
#include "base/time.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

enum class AgeFocus : std::uint8_t {
  keys,      // More than 10,000 idempotency keys in a day.
  log,       // More entries than the Raft log keeps, in many segments.
  archive,   // Thousands of archive objects.
  database,  // A database of tens of megabytes.
  feed,      // More changes in a day than the change log holds.
};

// Clients insert rows into one table, and each insert deletes the oldest row beyond
// AgeProfile::rows. The user's data therefore reaches a plateau.
struct Burst {
  std::size_t writes = 0;
  std::size_t clients = 1;
  Duration pause{};  // The mean time between two writes of a client.
  unsigned keyed_per_100 = 100;
  std::uint64_t row_bytes = 0;
  bool has_zeros = false;  // The rows hold zeros in place of random bytes.
};

struct AgeProfile {
  AgeFocus focus = AgeFocus::keys;
  std::size_t nodes = 3;
  std::int64_t rows = 0;
  std::uint64_t row_bytes = 0;
  bool has_faults = true;
  bool has_webhook = false;
  Duration backup_interval{};  // Zero: there are no backups.
  Duration vacuum_interval{};  // Zero: there is no automatic VACUUM.
  Duration optimize_interval{};

  // The burst that pushes the focus. It comes at `first_peak`, and then once in `peak_interval`.
  Burst peak;
  Duration first_peak{};
  Duration peak_interval{};

  [[nodiscard]] Burst draw_burst(Rng& rng) const;
  [[nodiscard]] Swarm swarm() const;
  [[nodiscard]] std::string describe() const;
};

// Five consecutive seeds have the five kinds of focus.
AgeProfile draw_age_profile(std::uint64_t seed, Duration length);

}  // namespace lockstep::sim
