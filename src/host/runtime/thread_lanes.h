// ThreadLanes implements env::Lanes with one thread per worker. A job's `done` comes back to the
// event loop as a task. Completions that pile up while the event loop is busy are delivered
// together, with one wake-up.
//
// A lane that has nothing else to do and whose jobs were short lately offers its job to the loop
// (IdleJob in host/runtime/loop.h): when the strand is idle, that saves the two hops. When it is
// busy they are worth their price, since turns go on meanwhile. Image jobs are long, and never
// offered.
//
// Queues are not bounded here: the node bounds what it hands over (env/lanes.h).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "env/lanes.h"

namespace lockstep::host {

class Completions;
class Lane;
class Loop;

class ThreadLanes final : public env::Lanes {
 public:
  // Starts the threads. `loop` outlives this object.
  ThreadLanes(Loop& loop, unsigned read_lanes, unsigned long_read_lanes = 1,
              unsigned overflow_read_lanes = 0);
  ~ThreadLanes() override;  // stop()
  ThreadLanes(const ThreadLanes&) = delete;
  ThreadLanes& operator=(const ThreadLanes&) = delete;

  void run(env::LaneId lane, env::Task work, env::Task done) override;
  [[nodiscard]] unsigned read_lanes() const override { return read_lanes_; }
  [[nodiscard]] unsigned long_read_lanes() const override { return long_read_lanes_; }
  [[nodiscard]] unsigned overflow_read_lanes() const override { return overflow_read_lanes_; }
  [[nodiscard]] Duration disk_wait(env::LaneId id) const override;

  // Strand thread. Waits for the jobs that are running, drops those that are not, joins the
  // threads. No `done` runs afterwards, and run() does nothing. Comes before the node is destroyed:
  // a running job uses what the node owns.
  void stop();
  // Strand thread. How many jobs were done by the strand thread, and how many by the lane's own.
  struct Counts {
    std::uint64_t here = 0;
    std::uint64_t elsewhere = 0;
  };
  [[nodiscard]] Counts counts(env::LaneId id);

 private:
  [[nodiscard]] Lane& lane(env::LaneId id) const { return *lanes_.at(id.kind).at(id.number); }

  const unsigned read_lanes_;
  const unsigned long_read_lanes_;
  const unsigned overflow_read_lanes_;
  bool stopped_ = false;
  std::shared_ptr<Completions> completions_;
  std::map<env::LaneKind, std::vector<std::unique_ptr<Lane>>> lanes_;
};

}  // namespace lockstep::host
