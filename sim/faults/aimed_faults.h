// AimedFaults injects the fault of an Aim when its moment comes, and often aims a second fault at
// the recovery from the first. It records each fault as a step that waits for the same moment, and
// injects it as Triggers does in a replay.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string_view>
#include <vector>

#include "base/rng.h"
#include "sim/faults/aim.h"
#include "sim/faults/fault_injector.h"
#include "sim/faults/moment_watch.h"

namespace lockstep::sim {

class AimedFaults {
 public:
  // The references and `recorder`, which may be null, outlive it. Construct it before the world
  // starts. No event of `world` may run after it is gone. `on_fault` is told of each fault.
  AimedFaults(World& world, FaultInjector& injector, std::function<void(Fault)> on_fault,
              PlanRecorder* recorder);
  AimedFaults(const AimedFaults&) = delete;
  AimedFaults& operator=(const AimedFaults&) = delete;

  // Injects at most Swarm::aimed_faults_max faults, follow-ups included, and none after `until`.
  void start(const std::vector<Aim>& aims, TimePoint until);
  // Also delivers the messages that a fault holds back.
  void stop();
  void resume(TimePoint until) { until_ = until; }
  // Takes the events that come through the hooks of World, which the Nemesis owns.
  void saw(const Cause& cause) { on_moment(cause, std::nullopt, {}); }

 private:
  struct Armed {
    Aim aim;
    TimePoint from;
    TimePoint until;
    unsigned shots = 1;  // How often it may still fire.
    bool is_follow_up = false;
  };
  void arm(Armed armed);
  void watch_messages();
  void report(Trigger trigger, std::size_t node, std::optional<std::size_t> peer,
              std::string_view message = {});
  void on_moment(const Cause& cause, std::optional<std::size_t> peer, std::string_view message);
  void fire(const Armed& armed, const Cause& cause, std::optional<std::size_t> peer);
  void inject(const Armed& armed, PlanStep step, const Cause& cause, std::size_t victim);
  void count(const Armed& armed, const Cause& cause);
  std::size_t draw_other(std::size_t node);
  TimePoint draw_time_within(Duration span);
  [[nodiscard]] bool active() const { return world_.now() < until_ && faults_left_ > 0; }

  World& world_;
  FaultInjector& injector_;
  std::function<void(Fault)> on_fault_;
  PlanRecorder* recorder_;
  Rng rng_;
  MomentWatch moments_;
  std::list<Armed> armed_;
  TimePoint until_{};
  std::size_t faults_left_ = 0;
};

}  // namespace lockstep::sim
