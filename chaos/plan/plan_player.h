// PlanPlayer: injects the faults of a simulator plan into a real cluster, each at its time and for
// its duration. A scenario is such a plan. Faults overlap, so each has a thread of its own.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "chaos/nemesis/nemesis.h"
#include "chaos/plan/plan_map.h"
#include "sim/plan/node_names.h"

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
    int messages = 0;
    bool removed = false;
    std::int64_t wall_ahead_ms = 0;
    std::vector<int> clogged = {};  // By sender.
    std::vector<bool> cut = {};     // Likewise.
    bool has_rules = false;
  };
  // A fault on its real nodes, from its step's time until its thread is joined.
  struct Active {
    Step step;
    bool has_begun = false;  // It is in effect, over, or given up.
    bool is_ended = false;   // By an `end` step.
    std::thread thread = {};
  };

  // plan_player.cc
  // Empty unless the plan is a scenario of which this cluster cannot perform a step.
  [[nodiscard]] std::string obstacle() const;
  void sleep_until(Clock::time_point time);
  // Polls for the leader until `is_enough` holds. Returns false after sim::kStepWaitMax.
  bool await_leader(const std::function<bool(std::optional<std::size_t>)>& is_enough);
  // Returns false if the step holds up the plan, and what it waited for did not come.
  bool begin(const Step& step, const MappedFault* mapped);
  bool miss(const Step& step, std::string_view reason);
  void end_group(sim::FaultGroup group);
  void end_faults();
  void run_fault(const MappedFault& fault, Active& active);
  // Returns false if the faults were ended first, or the plan has waited long enough.
  bool await_trigger(const MappedFault& fault, Step& step);
  std::optional<std::size_t> await_election(std::int64_t count, Clock::time_point deadline);
  // Keeps an active fault in effect for this long, or until it is ended.
  void keep(const Step& step, Duration time);
  // Waits for this long, or until end_faults(). Returns whether the time has passed.
  bool hold(Duration time);
  void note(const Step& step, Stage stage, const Result<std::string>& evidence);

  // plan_faults.cc. Each injects a fault, holds it and heals it.
  void inject(const Step& step);
  void crash(const Step& step);
  void cut_links(const Step& step);
  // The name of the step's fault in the commands of an agent (chaos/agent/message_proxy.h).
  static std::string_view proxy_fault(const Step& step);
  void disturb_messages(const Step& step);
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
  Clock::time_point kept_alive_ = Clock::now();

  std::mutex firewall_mutex_;  // Guards NodeFaults::clogged, cut and has_rules, and cuts_.
  std::uint64_t cuts_ = 0;

  std::mutex mutex_;  // Guards the rest.
  std::condition_variable changed_;
  Journal& journal_;
  std::vector<NodeFaults> nodes_;
  std::list<Active> active_;  // Only the thread of play() adds and removes elements.
  sim::NodeNames names_;
  std::size_t waiting_ = 0;  // Faults whose event has not occurred yet.
  bool has_missed_ = false;  // A step that holds up the plan was given up.
  bool ending_ = false;
  Verdict verdict_;
};

}  // namespace lockstep::chaos
