// The generated programs. Several clients run random statements on a random schema at the same
// time, through every way to send them, and plain SQLite checks what they saw (unit_oracle.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "sim/features/sql/client_sql.h"
#include "sim/features/sql/unit.h"
#include "sim/world/feature.h"

namespace lockstep::sim {

namespace generated {

// A client of another feature that takes part in the programs. It draws them from shared_sql(), and
// records them in shared_units().
class Runner {
 public:
  virtual ~Runner() = default;
  [[nodiscard]] virtual bool is_idle() const = 0;
  // Runs this many programs, but begins none after `until`. Precondition: is_idle().
  virtual void run_programs(std::uint64_t count, TimePoint until) = 0;
};

ClientSql& shared_sql(World& world);
Units& shared_units(World& world);
// `runner` outlives the world's last event.
void add_runner(World& world, Runner& runner);

}  // namespace generated

// A second call has no effect.
void start_generated_programs(World& world, TimePoint until);
// Sends one schema change to the node, or creates the schema if there is none yet. The programs
// need not have been started.
void send_generated_schema_change(World& world, std::size_t node);
// Does the same with one request that writes, to /db/execute or /db/request.
void send_generated_write(World& world, std::size_t node);

}  // namespace lockstep::sim
