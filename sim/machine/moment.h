// The points in the life of a node that the simulator reports through Trace::reach(), so that a
// fault can be aimed at them.
#pragma once

#include <cstdint>

namespace lockstep::sim {

enum class Moment : std::uint8_t {
  start,            // A process is about to open its disk.
  repair,           // It has found damage, and begins to repair it.
  stop,             // A graceful stop begins.
  forced_recovery,  // It has opened its disk with raft/peers.json.
  transfer,         // The leader sends TimeoutNow to its successor.
  settle,           // A node asks the leader whether a forwarded request has committed.
  store_request,    // A request is about to reach the object store.
  store_write,      // The store has created, replaced or deleted an object, and not yet responded.
};

}  // namespace lockstep::sim
