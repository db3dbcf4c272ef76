// Nemesis: breaks things, as often and in the ways that the swarm drew, biased toward moments that
// hurt: right after a vote, an acknowledgement or an election, and at whoever leads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/rng.h"
#include "sim/faults/fault_injector.h"
#include "sim/faults/fault_tally.h"
#include "sim/world/fault_draws.h"
#include "sim/world/swarm.h"
#include "sim/world/world.h"

namespace lockstep::sim {

class AimedFaults;

class Nemesis {
 public:
  // `world` and `recorder`, which may be null, outlive it.
  explicit Nemesis(World& world, PlanRecorder* recorder = nullptr);
  ~Nemesis();

  // Strikes until `until`. Ending what it began is World::heal()'s business.
  void start(TimePoint until);
  // From here on nothing begins.
  void stop();
  // After stop(): strikes again, until `until`.
  void resume(TimePoint until);
  // Before the machines start: what happens while the founders find each other.
  void begin_founding();
  // One fault, now.
  void strike(Fault fault);
  [[nodiscard]] std::uint64_t strikes() const { return strikes_; }
  // Once, at the end of the run.
  [[nodiscard]] FaultCounts finish() { return tally_.finish(world_.trace().signs()); }

  // The rows of the table of faults (table.h) use the following.
  [[nodiscard]] World& world() { return world_; }
  // The generator of the fault that is being injected.
  [[nodiscard]] Rng& rng() { return *rng_; }
  [[nodiscard]] TimePoint until() const { return until_; }
  void inject(const PlanStep& step) { injector_.inject(step); }
  void crash(std::size_t machine, Crash how, Duration restart, const Cause& cause = {});
  void crash_in_io(std::size_t machine, std::uint64_t operations, Crash how, Duration restart,
                   const Cause& cause = {});
  // These draw the fault's length, or the delay of the restart.
  void for_a_while(PlanStep step, const Cause& cause = {});
  void with_restart(Verb verb, std::size_t machine);
  void fail_sync(std::size_t machine);
  void storm(std::size_t machine, bool follow_leader, std::uint64_t left);
  void isolate(std::size_t machine);
  void isolate_leader();
  void bend_clock(Fault fault, std::size_t machine);
  void stall(std::size_t machine, const Cause& cause = {});
  void change_member(std::size_t machine, const Cause& cause = {});
  void rot(std::size_t machine);
  void lose_disk(std::size_t machine);
  void roll_back(std::size_t machine);
  void hand_over();
  void recover();
  void stop_nodes();
  std::size_t draw_machine() { return rng().below(world_.size()); }
  std::size_t leader_or_any();
  Duration draw_up_to(Duration most);
  Duration draw_length() { return draw_up_to(world_.swarm().fault_length_max); }
  Duration draw_restart() { return draw_up_to(world_.swarm().restart_max); }
  Crash draw_crash(bool power);

 private:
  void schedule();
  void start_aims();
  void react_to_promises();
  void react_to_admissions();
  void react_to_leaders();
  void react_to_log_writes();
  void react_to_syncs();
  void react_to_applying();
  void react_to_reopenings();
  void react_to_stream_commits();
  void delay_steps_until_reelection(std::size_t leader);
  void crash_soon(Fault fault, const Cause& cause, Crash how, Duration within);
  Cause saw(Trigger trigger, std::size_t machine);
  void count(Fault fault) {
    world_.trace().emit(EventKind::nemesis, "inject", Trace::kCluster,
                        {{"name", fault_name(fault)}});
    tally_.struck(fault, world_.trace().signs());
  }
  void stall_sometimes(std::optional<std::size_t> machine, unsigned one_in, const Cause& cause);
  void remove(std::size_t machine, std::optional<std::size_t> asked, const Cause& cause = {});
  void roll_back_soon(std::size_t machine);
  void stop_node(std::size_t machine);
  void restart_in_turn(std::size_t machine);
  void pause_in_round(const Cause& cause);
  void snapshot_in_fetch(const Cause& cause);

  [[nodiscard]] bool wants(Fault fault) const;
  // Decides whether `fault` follows the current event, and makes rng() that fault's generator.
  [[nodiscard]] bool reacts(Fault fault, std::uint64_t numerator, std::uint64_t denominator);
  // Continues the current fault after `delay`, with the same rng().
  void later(Duration delay, std::function<void()> action);
  [[nodiscard]] bool active() const { return world_.now() < until_; }

  World& world_;
  PlanRecorder* recorder_;
  FaultInjector injector_;
  Rng intervals_;
  FaultDraws turns_;      // These choose the next scheduled fault,
  FaultDraws scheduled_;  // and these its target and length.
  FaultDraws reactions_;  // Events are separate, because their number changes with the node's code.
  Rng* rng_ = nullptr;    // It points into `scheduled_` or `reactions_`.
  TimePoint until_{};
  FaultTally tally_;
  std::unique_ptr<AimedFaults> aimed_;  // Null unless the swarm has aimed faults.
  std::uint64_t strikes_ = 0;
  std::optional<std::size_t> stream_proposals_;  // How many were seen, once they are watched.
  bool is_scheduled_ = false;
  bool goes_back_ = false;                   // a disk is about to
  std::vector<Subscription> subscriptions_;  // Of the reactions.
};

}  // namespace lockstep::sim
