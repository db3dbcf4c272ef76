// The Stage plays the scenes of the claim drill: it starts their clients, and injects their faults.
// It is a part of the world, because late events refer to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "sim/features/claims/actor.h"

namespace lockstep::sim::claims {

class Stage {
 public:
  explicit Stage(World& world);

  // Preconditions: the cluster has converged, and is_over().
  const Round& begin(Scene scene);
  // The clients have finished, and the faults have ended.
  [[nodiscard]] bool is_over();
  [[nodiscard]] const Ledger& ledger() const { return ledger_; }

 private:
  enum class Route : std::uint8_t { execute, keyed_pipeline };

  [[nodiscard]] Round& round() { return rounds_.back(); }
  Transaction& add(Transaction transaction, std::size_t cell);
  // Runs the event after the delay, and keeps the round from ending before it.
  void later(Duration delay, std::function<void()> event);
  client::ClusterOptions draw_options();
  void note_strike(const Strike& strike, std::size_t node);

  // These run on the threads of the clients.
  void run_lead();
  void run_rival(std::size_t number);
  void give_cue(Transaction& transaction);
  void end_on_server(Transaction& transaction);

  void play_prelude();
  void start_rivals();
  void inject(const Strike& strike, std::size_t own_node);
  void cut_off(std::size_t node, Duration length);
  void send_write(std::size_t node, Route route = Route::execute);
  void cancel(Transaction& transaction);

  World& world_;
  Rng rng_;
  Ledger ledger_;
  std::deque<Round> rounds_;
  std::size_t first_leader_ = 0;  // Of the round.
  std::deque<Actor> actors_;      // The first is the lead.
};

}  // namespace lockstep::sim::claims
