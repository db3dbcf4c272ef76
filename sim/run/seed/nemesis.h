// Nemesis: breaks things, as often and in the ways that the swarm drew, biased toward moments that
// hurt: right after a vote, an acknowledgement or an election, and at whoever leads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/rng.h"
#include "sim/run/seed/fault_tally.h"
#include "sim/world/swarm.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class Nemesis {
 public:
  // `world` outlives it.
  explicit Nemesis(World& world);

  // Strikes until `until`. Ending what it began is World::heal()'s business.
  void start(TimePoint until);
  // From here on nothing begins.
  void stop() { until_ = world_.now(); }
  // After stop(): strikes again, until `until`.
  void resume(TimePoint until) {
    until_ = until;
    if (!is_scheduled_) schedule();
  }
  // Before the machines start: what happens while the founders find each other.
  void begin_founding();
  // One fault, now.
  void strike(Fault fault);
  [[nodiscard]] std::uint64_t strikes() const { return strikes_; }
  // Once, at the end of the run.
  [[nodiscard]] FaultCounts finish() { return tally_.finish(world_.trace().signs()); }

 private:
  void schedule();
  void react_to_promises();
  void react_to_admissions();
  void react_to_leaders();
  void react_to_log_writes();
  void react_to_syncs();
  void react_to_applying();
  void react_to_reopenings();
  void crash_soon(Fault fault, std::size_t machine, Crash crash, Duration within);
  void count(Fault fault) {
    world_.trace().emit(EventKind::nemesis, "inject", Trace::kCluster,
                        {{"name", fault_name(fault)}});
    tally_.struck(fault, world_.trace().signs());
  }
  void storm(std::size_t machine, bool follow_leader, std::uint64_t left);
  void cut_for_a_while();
  void isolate(std::size_t machine);
  void isolate_leader();
  void bend_clock(Fault fault, std::size_t machine);
  void slow_disk(std::size_t machine);
  void stall(std::size_t machine);
  void stall_sometimes(std::size_t machine, unsigned one_in);
  void change_member(std::size_t machine);
  void remove(std::size_t machine, std::optional<std::size_t> asked);
  void rot(std::size_t machine);
  void fill_disk(std::size_t machine);
  void lose_disk(std::size_t machine);
  void roll_back(std::size_t machine);
  void roll_back_soon(std::size_t machine);
  std::optional<std::size_t> damageable(std::size_t machine);
  void hand_over();
  void recover();
  void pause_in_round(std::size_t machine);
  void snapshot_in_fetch(std::size_t receiver);
  void snapshot(std::size_t machine);

  [[nodiscard]] bool wants(Fault fault) const;
  [[nodiscard]] bool active() const { return world_.now() < until_; }
  std::size_t draw_machine() { return rng_.below(world_.size()); }
  std::size_t leader_or_any();
  Duration draw_up_to(Duration most);
  Duration draw_length() { return draw_up_to(world_.swarm().fault_length_max); }
  Duration draw_restart() { return draw_up_to(world_.swarm().restart_max); }
  Crash draw_crash(bool power);

  World& world_;
  Rng rng_;
  Rng reactions_;
  Rng folder_calls_;
  TimePoint until_{};
  FaultTally tally_;
  std::uint64_t strikes_ = 0;
  std::uint64_t cuts_ = 0;
  std::vector<std::size_t> damaged_;
  bool is_scheduled_ = false;
  bool goes_back_ = false;  // a disk is about to
};

}  // namespace lockstep::sim
