// AvailabilityProbe is the workload of an availability seed (sim/world/availability.h). Several
// clients send short and large writes, transactions, loads, reads at every level, overlapping long
// reads and backups to the healthy nodes, and the ServiceOracle judges each of them. All pause once
// for three election timeouts, so that only heartbeats keep the leader in place.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/rng.h"
#include "sim/features/service/applications.h"
#include "sim/features/service/faulty_client.h"
#include "sim/features/service/service_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class AvailabilityProbe {
 public:
  // `world` outlives it.
  explicit AvailabilityProbe(World& world);
  // Does nothing unless the world is that of an availability seed.
  void start(TimePoint until);

 private:
  enum class Kind : std::uint8_t { short_write, short_read, large_write, long_read };
  void create_tables();
  void begin_when_applied(LogIndex index);
  void later(Kind kind);
  void ask(Kind kind);
  ProbeRequest short_write();
  ProbeRequest short_read();
  ProbeRequest large_write();
  ProbeRequest long_read();

  World& world_;
  Rng rng_;
  ServiceOracle oracle_;
  FaultyClient faulty_client_;
  Applications applications_;
  TimePoint until_{};
  TimePoint quiet_from_{};
  TimePoint quiet_until_{};
  std::size_t reading_machine_ = 0;  // The long reads go here, so that they overlap.
  std::uint64_t keys_ = 0;           // Idempotency keys used so far.
};

}  // namespace lockstep::sim
