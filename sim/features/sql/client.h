// The state of one client of the generated programs, which its two senders share.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "sim/features/sql/client_sql.h"
#include "sim/features/sql/connection.h"
#include "sim/features/sql/unit.h"

namespace lockstep::sim::generated {

struct Client {
  World& world;
  ClientSql& sql;
  Units& units;
  Rng rng;
  Connection connection;
  std::function<void()> on_done;  // A sender calls it at the end of each program.

  Unit& new_unit() {
    return units.emplace_back(Unit{.number = units.size(),
                                   .foreign_keys = world.swarm().node.database.foreign_keys,
                                   .sent = world.now(),
                                   .began = connection.committed()});
  }

  // Half of the requests get no key. If keys expire, only a dated key makes a retry safe.
  std::string draw_key(const Unit& unit) {
    if (rng.chance(1, 2)) return "";
    const std::string name = "generated-" + std::to_string(unit.number);
    const bool is_dated = world.swarm().expires_keys || rng.chance(1, 3);
    return is_dated ? "lockstep-after." + std::to_string(unit.began.value) + "." + name : name;
  }

  void report(PlacedRule rule, std::string text) {
    world.violations().report(world.now(), rule, std::move(text));
  }
};

// Records that the client was told of the unit's commit.
inline void acknowledge(Unit& unit, const Connection::Delivery& delivery) {
  unit.claim = Unit::Claim::committed;
  unit.newest = delivery.newest;
  unit.acknowledged = delivery.received;
}

}  // namespace lockstep::sim::generated
