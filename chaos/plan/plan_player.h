// PlanPlayer: injects the faults of a simulator plan into a real cluster, each at its time and for
// its duration. Faults overlap, so each has a thread of its own.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "chaos/nemesis/nemesis.h"
#include "chaos/plan/plan_map.h"

namespace lockstep::chaos {

class PlanPlayer {
 public:
  // The references outlive it. Precondition: the nemesis is prepared.
  PlanPlayer(const sim::Plan& plan, Cluster& cluster, Nemesis& nemesis, Workload& workload,
             Journal& journal);
  ~PlanPlayer() { end_faults(); }
  PlanPlayer(const PlanPlayer&) = delete;
  PlanPlayer& operator=(const PlanPlayer&) = delete;

  // Returns when the cluster is healed. inconclusive: the event that a fault waits for did not
  // occur, or the cluster supports none of the faults.
  Verdict play();
  // A line for each fault that this cluster has to omit or change, although others support it.
  [[nodiscard]] std::vector<std::string> limitations() const;

 private:
  using Clock = std::chrono::steady_clock;
  using Step = sim::PlanStep;
  // What overlapping faults have done to a node.
  struct NodeFaults {
    int down = 0;
    int paused = 0;
    int full = 0;
    int slow = 0;
    bool removed = false;
    std::int64_t wall_ahead_ms = 0;
    std::vector<int> clogged = {};  // By sender.
    std::vector<bool> cut = {};     // Likewise.
    bool has_rules = false;
  };

  // plan_player.cc
  void sleep_until(Clock::time_point time);
  void end_faults();
  void run_fault(const MappedFault& fault, Step step);
  // Returns false if the faults were ended first.
  bool await_trigger(const MappedFault& fault, Step& step);
  std::optional<std::size_t> await_election(std::int64_t count);
  // The step with real nodes in place of the plan's, given the node that leads now.
  Step on_real_nodes(Step step, std::optional<std::size_t> leader);
  // Waits for this long, or until end_faults(). Returns whether the time has passed.
  bool hold(Duration time);
  void note(const Step& step, Stage stage, const Result<std::string>& evidence);

  // plan_faults.cc. Each injects a fault, holds it and heals it.
  void inject(const Step& step);
  void crash(const Step& step);
  void cut_links(const Step& step);
  void shift_clock(const Step& step);
  void operate(const Step& step);
  // Of overlapping faults that share `count`, only the last to end sends `end`.
  void for_a_while(const Step& step, int& count, const std::string& begin, const std::string& end);
  Result<std::string> damage(const Step& step);
  Result<std::string> remove_member(std::size_t node);
  Result<std::string> rejoin(std::size_t node);
  Result<std::string> install_rules();

  const sim::Plan& plan_;
  Cluster& cluster_;
  Nemesis& nemesis_;
  Workload& workload_;
  const std::vector<MappedFault> faults_;
  std::vector<std::thread> threads_;

  std::mutex firewall_mutex_;  // Guards NodeFaults::clogged, cut and has_rules, and cuts_.
  std::uint64_t cuts_ = 0;

  std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  Journal& journal_;
  std::vector<NodeFaults> nodes_;
  std::vector<std::size_t> real_nodes_;  // By the plan's numbers.
  std::size_t waiting_ = 0;              // Faults whose event has not occurred yet.
  bool ending_ = false;
  Verdict verdict_;
};

}  // namespace lockstep::chaos
