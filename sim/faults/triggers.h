// Triggers holds the steps of a plan that wait for an event in a node, and carries each out when
// its event has come.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string_view>

#include "sim/faults/message_faults.h"
#include "sim/faults/moment_watch.h"
#include "sim/faults/recorder.h"
#include "sim/plan/node_names.h"
#include "sim/plan/plan.h"
#include "sim/world/world.h"

namespace lockstep::sim {

// Whether the fault begins in the middle of the node's step in which its event occurs. Other faults
// begin in an event of their own, after Param::after.
bool strikes_within_event(const PlanStep& step);

class Triggers {
 public:
  using Inject = std::function<void(const PlanStep& step, const Cause& cause)>;
  using Occurred = std::function<void(const PlanStep& step)>;

  // Takes over the world's event hooks. The references outlive it. `occurred` is called at a
  // fault's event, and `inject` after the fault's delay, with the nodes of this run in the step.
  Triggers(World& world, NodeNames& names, MessageFaults& messages, Inject inject,
           Occurred occurred);
  Triggers(const Triggers&) = delete;
  Triggers& operator=(const Triggers&) = delete;

  // The step waits from now on. Precondition: it has a trigger, and its role is resolved.
  void arm(PlanStep step);
  // Whether a step for which later steps wait has not seen its event yet.
  [[nodiscard]] bool holds_up_plan() const;
  // Drops the steps whose events have not come.
  void disarm() { armed_.clear(); }
  // Also drops those that are in their delay.
  void cancel_all();

 private:
  struct Armed {
    PlanStep step;
    TimePoint since;
    std::int64_t seen = 0;
  };
  void on_event(Trigger trigger, std::size_t machine, std::string_view message = {});
  bool is_awaited(Armed& armed, std::size_t machine);
  void fire(const PlanStep& step, const Cause& cause);

  World& world_;
  NodeNames& names_;
  MessageFaults& messages_;
  Inject inject_;
  Occurred occurred_;
  MomentWatch moments_;
  std::list<Armed> armed_;
  std::uint64_t cancellations_ = 0;
};

}  // namespace lockstep::sim
