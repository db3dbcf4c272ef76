// Lanes: where blocking work is done. Each lane runs its jobs one after another, in the order of
// run(); different lanes run at the same time. Production: a thread per lane, or the strand's own
// between two turns. Simulation: events whose start and finish times are drawn.
//
// A job's `work` owns what it touches, by move, plus its lane's resource (log: the Raft log and the
// vote file; apply: the WAL; execute: the executor; read k and long_read k: a reading connection;
// image: the manifest, checkpoints and images; scrub and compute: nothing). The scrub and long_read
// lanes run at a low priority.
// `done` is a turn again and alone may touch node state; it must
// re-check what may have changed meanwhile. When the node is destroyed, or crashes in simulation,
// `done` never runs.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "env/turns.h"

namespace lockstep::env {

enum class LaneKind : unsigned char { log, apply, image, read, scrub, execute, long_read, compute };

struct LaneId {
  LaneKind kind = LaneKind::log;
  unsigned number = 0;  // 0 for all but `read`, `long_read` and `compute`
  friend bool operator==(LaneId, LaneId) = default;
};

class Lanes {
 public:
  virtual ~Lanes() = default;
  // Turns only. Runs `work` on the lane, then `done` as a turn. The node bounds what it queues.
  virtual void run(LaneId lane, Task work, Task done) = 0;
  // How many read lanes exist, at least 1, and as many compute lanes. Constant.
  [[nodiscard]] virtual unsigned read_lanes() const = 0;
  // How many long_read lanes exist, at least 1. Constant.
  [[nodiscard]] virtual unsigned long_read_lanes() const { return 1; }
  // How many further read lanes exist for times when reads wait for the disk. Their numbers follow
  // those of read_lanes(). Constant.
  [[nodiscard]] virtual unsigned overflow_read_lanes() const { return 0; }
  // In the `done` of a read lane's only job: about how long its work waited for the disk.
  [[nodiscard]] virtual Duration disk_wait(LaneId /*lane*/) const { return {}; }
};

// lanes.run() for work that returns a value: `done` receives it.
template <class Work, class Done>
void run_on(Lanes& lanes, LaneId lane, Work work, Done done) {
  using Value = decltype(work());
  auto slot = std::make_shared<std::optional<Value>>();
  lanes.run(
      lane, [slot, work = std::move(work)]() mutable { slot->emplace(work()); },
      [slot, done = std::move(done)]() mutable { done(std::move(**slot)); });
}

}  // namespace lockstep::env
