// A TempClient is a process of the drill of lost objects, with one connection of the real client.
// It runs random statements, and compares each outcome with the verdict of its TempModel.
// The connection's PRAGMAs must outlast all its losses.
#pragma once

#include <string_view>
#include <vector>

#include "sim/features/client/caller.h"
#include "sim/features/client/client_network.h"
#include "sim/features/client/drawn_settings.h"
#include "sim/features/client/simulated_platform.h"
#include "sim/features/client/temp_model.h"

namespace lockstep::sim::real_client {

class TempClient {
 public:
  // It begins no call after `until`.
  TempClient(World& world, Rng rng, TimePoint until);

  void start();
  [[nodiscard]] bool is_idle() const { return thread_.is_idle(); }

 private:
  void act();
  void reconnect();
  void fork();
  void change_setting();
  void compare_settings();
  void compare_objects();
  Told run(const std::vector<TempStep>& steps);
  void judge_and_note_success(const TempStep& step);
  void judge_and_note_failure(const TempStep& step, const Told& told);
  void expect(PlacedRule rule, const TempStep& step, bool holds, std::string_view otherwise);

  World& world_;
  Rng rng_;
  const TimePoint until_;
  const Duration timeout_;
  ClientNetwork network_;
  SimulatedPlatform platform_;
  client::Cluster cluster_;
  CallWatch watch_;
  Caller caller_;
  TempModel model_;
  DrawnSettings settings_;
  // The client can know that the stream has no object, so it must report no loss.
  bool has_nothing_to_lose_ = true;
  bool has_dropped_object_ = false;  // An existing one, in the current transaction or statement.
  bool has_new_loss_ = false;
  ClientThread thread_;  // It comes last, so that its stack is unwound first.
};

}  // namespace lockstep::sim::real_client
