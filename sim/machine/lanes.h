// SimLanes: the lanes of one simulated process. A job's work runs at a drawn moment, its done a
// drawn moment later, longer the more the work used the disk; lanes overlap, each is serial. The
// work may pause before any operation of its disk, and the other lanes go on meanwhile. When the
// disk died inside a job (SimDisk::crash_after), the process dies with it and done never runs.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/rng.h"
#include "env/lanes.h"
#include "sim/machine/fiber.h"
#include "sim/machine/gate.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {

class SimLanes final : public env::Lanes {
 public:
  struct Options {
    unsigned read_lanes = 2;
    unsigned long_read_lanes = 1;
    unsigned overflow_read_lanes = 0;
    Duration start_delay_max = microseconds(200);  // until a free lane takes a job
    Duration work_max = microseconds(50);          // a job's own computing
    // Of operations of the disk, those before which a job pauses, for up to pause_max; 0: each job
    // is one step.
    unsigned pauses_per_1k = 0;
    unsigned read_pauses_per_1k = 0;  // so many more on read lanes, which seldom come to the disk
    Duration pause_max = milliseconds(1);
    // A write pauses for up to this long each time SQLite calls its progress handler.
    Duration statement_pause_max = microseconds(50);
    std::size_t node = 0;  // The number of the machine, for the ledger of causes.
    // What the last job's disk operations took.
    std::function<Duration()> take_disk_time;
    // Asked after each work: has the disk died? If so the process is dead already.
    std::function<bool()> died;

    void limit_pauses(Duration most) {
      pause_max = std::min(pause_max, most);
      statement_pause_max = std::min(statement_pause_max, most);
    }
  };
  // `queue` and `trace` outlive it; it is destroyed only when `gate` was killed.
  SimLanes(EventQueue& queue, Trace& trace, std::shared_ptr<Gate> gate, Rng rng, Options options);
  ~SimLanes() override;

  void run(env::LaneId lane, env::Task work, env::Task done) override;
  [[nodiscard]] unsigned read_lanes() const override { return options_.read_lanes; }
  [[nodiscard]] unsigned long_read_lanes() const override { return options_.long_read_lanes; }
  [[nodiscard]] unsigned overflow_read_lanes() const override {
    return options_.overflow_read_lanes;
  }
  // A job's pauses count as waits for the disk.
  [[nodiscard]] Duration disk_wait(env::LaneId lane) const override {
    return lanes_.at({lane.kind, lane.number}).disk_wait;
  }
  // Lanes of this kind take no further job before `until`, as threads that get no processor.
  void stall(env::LaneKind kind, TimePoint until) { stalled_[kind] = until; }
  // Stalls the apply lane until the next call with `held` false.
  void hold_applier(bool held);
  void limit_pauses(Duration most) { options_.limit_pauses(most); }
  // Inside a job, before an operation of its disk.
  void may_pause();
  // For DatabaseOptions::yield_in_write. Does nothing outside a job of an execute lane.
  static void pause_in_statement();
  // The process is dead, and its disk does nothing any more: jobs that pause run to their end,
  // which nobody will hear of. Before anything that they use is destroyed. `interrupt` is called if
  // a statement does not end by itself.
  void end_jobs(const std::function<void()>& interrupt = [] {});
  // Jobs given and not yet done.
  [[nodiscard]] std::size_t jobs() const;

 private:
  struct Job {
    env::Task work;
    env::Task done;
  };
  struct Lane {
    explicit Lane(Rng draws) : rng(draws) {}
    Rng rng;
    env::LaneKind kind{};
    std::deque<Job> jobs;
    bool busy = false;
    unsigned pauses_per_1k = 0;
    Duration disk_wait{};          // Of the job that began last.
    std::unique_ptr<Fiber> fiber;  // if jobs pause
  };
  using Key = std::pair<env::LaneKind, unsigned>;
  Lane& lane_of(env::LaneId id);
  void start_next(Lane& lane);
  void work(Lane& lane);
  void go_on(Lane& lane);
  void worked(Lane& lane);
  void finish(Lane& lane);
  void note_wait(const Lane& lane, Duration rest);

  EventQueue& queue_;
  Trace& trace_;
  std::shared_ptr<Gate> gate_;
  Rng rng_;
  Options options_;
  std::map<Key, Lane> lanes_;
  std::map<env::LaneKind, TimePoint> stalled_;
  Lane* running_ = nullptr;  // a job of it is under way in this moment
  bool ending_ = false;
  bool applier_held_ = false;
  static inline SimLanes* executing_ = nullptr;  // Its execute lane is running in this moment.
};

}  // namespace lockstep::sim
