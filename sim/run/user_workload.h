// What a plan needs of a workload file (sim/apptest/workload/), whose transactions take the place
// of the built-in operations. In a plan each is a step such as `transaction n2 name=sell op=7
// seed=41`, where `seed` determines the values of its parameters.
#pragma once

#include <memory>

#include "base/result.h"
#include "sim/oracles/violation.h"
#include "sim/plan/plan.h"

namespace lockstep::sim {

class PlanRecorder;
class World;
struct Swarm;

// The clients of one run. They check the user's invariants after every commit.
class UserClients {
 public:
  virtual ~UserClients() = default;
  // After World::start(): forms the cluster and runs the setup. False: an invariant was violated.
  virtual bool set_up() = 0;
  // Sends the step's transaction now, and retries it as the file says.
  virtual void perform(const PlanStep& step) = 0;
  [[nodiscard]] virtual bool is_idle() const = 0;
  // After World::heal(): waits for the clients and the cluster.
  virtual void finish() = 0;
};

class UserWorkload {
 public:
  virtual ~UserWorkload() = default;
  // Removes the built-in workloads and their limits from `swarm`.
  virtual void adapt(Swarm& swarm) const = 0;
  // This object, `world` and `recorder` outlive the result. `recorder` may be null.
  virtual std::unique_ptr<UserClients> new_clients(World& world, PlanRecorder* recorder) const = 0;
  // Of two violations of the same rule: whether they are of the same invariant of the file.
  [[nodiscard]] virtual bool is_same_invariant(const Violation& one,
                                               const Violation& other) const = 0;
  // Errc::invalid: "line N: " and a step that this workload cannot carry out.
  [[nodiscard]] virtual Status check_plan(const Plan& plan) const = 0;
};

}  // namespace lockstep::sim
