// Neighbours: a second cluster in the network of a World's own. Its nodes have the same ids, and
// trade addresses with the first one's machines; nothing else happens to them. They count for a
// client of their own, and must not come to the wrong number, or to none.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/rng.h"
#include "sim/machine/machine.h"
#include "sim/oracles/raft_oracle.h"
#include "sim/oracles/violation.h"
#include "sim/world/swarm.h"

namespace lockstep::sim {

class Neighbours final : public MachineHost {
 public:
  static constexpr std::size_t kMachines = 2;
  // What they share with the first cluster; outlives them.
  struct Around {
    EventQueue& queue;
    Trace& trace;
    SimNetwork& network;
    Violations& violations;
  };

  // In the network their machines are numbered from `first` on.
  Neighbours(Around around, const Swarm& swarm, Rng rng, std::size_t first);

  void start();
  void receive(std::size_t number, std::string frame, std::uint64_t id);
  // They are a cluster of several, and all there.
  [[nodiscard]] bool stand() const;
  [[nodiscard]] const Machine& last_machine() const { return *machines_.back(); }
  // A machine of theirs is killed and comes back where `machine` was, whose next process will
  // listen where theirs did. Precondition: no process runs on `machine`.
  void trade_address(Machine& machine, Duration restart_after);
  // Whether they answer, and have counted all that they said they had. A wrong number is a
  // violation.
  [[nodiscard]] bool count_is_known() const { return known_; }
  // They are started anew, with lists of where they are now, and asked for the number until it is
  // known.
  void ask_for_count();

  // MachineHost.
  void after_step(Machine& machine) override;
  void process_ended(Machine& machine, std::optional<node::End> end) override;
  void reopening(Machine& machine, const node::End& reason) override;
  void reopened(Machine& machine, const Status& started) override;
  void sync_failed(Machine&) override {}
  void write_failed(Machine&) override {}
  void log_written(Machine&, std::string_view) override {}

 private:
  [[nodiscard]] node::NodeOptions node_options(std::size_t index, std::uint64_t start) const;
  void start_machine(std::size_t index);
  void restart_later(std::size_t index, Duration after);
  void count();
  void on_count(const api::Response& response);
  api::Request next_request() const;

  Around around_;
  node::NodeOptions node_;
  Rng rng_;
  const std::size_t first_;
  RaftOracle oracle_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::uint64_t asked_ = 0;         // to add one
  std::uint64_t acknowledged_ = 0;  // that it was added
  bool set_up_ = false;
  bool adds_ = true;
  bool known_ = false;
};

}  // namespace lockstep::sim
