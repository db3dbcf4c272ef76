// The flags that govern a node's life cycle.
#pragma once

#include "base/time.h"

namespace lockstep::api {

// A leader removes a member that it has not heard from for this long. Zero means never.
struct ReapTimeouts {
  Duration voters{};         // -raft-reap-node-timeout
  Duration read_replicas{};  // -raft-reap-read-only-node-timeout
};

struct LifeOptions {
  Duration snapshot_interval{};  // -raft-snap-int. Zero means no periodic snapshots.
  ReapTimeouts reap = {};
  bool stop_when_removed = false;  // -raft-remove-shutdown
  bool step_down = true;           // -raft-shutdown-stepdown
  Duration shutdown_delay{};       // -shutdown-delay
};

}  // namespace lockstep::api
