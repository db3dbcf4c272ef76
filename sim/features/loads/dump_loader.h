// A client of large transactions. It replaces the table `loaded` with SQL dumps of many pages,
// sends large writes that are rolled back, and checks that every read sees exactly one whole dump.
#pragma once

#include <cstdint>
#include <set>

#include "base/rng.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class DumpLoader {
 public:
  // `world` outlives it.
  explicit DumpLoader(World& world);
  void start(TimePoint until);

 private:
  void think();
  void load();
  void loaded(std::int64_t dump, TimePoint sent, const Exchange& exchange);
  void write_and_roll_back();
  void read();
  void judge_read(const Exchange& exchange, bool is_linearizable);

  World& world_;
  Rng rng_;
  TimePoint until_{};
  // Dumps are numbered from 1. Number 0 stands for the database without the table.
  std::int64_t last_sent_ = 0;
  std::int64_t last_acknowledged_ = 0;
  std::set<std::int64_t> refused_;
  std::set<std::int64_t> undecided_;
};

}  // namespace lockstep::sim
