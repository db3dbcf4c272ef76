// LoneMachine runs a node on a copy of a disk, with its own time line and without peers.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sim/machine/machine.h"

namespace lockstep::sim {

class LoneMachine final : MachineHost {
 public:
  LoneMachine(const SimDisk& disk, const node::NodeOptions& options, Rng rng)
      : network_(queue_, trace_, rng, {}),
        machine_(queue_, trace_, network_, *this, rng, named(options.self),
                 [options](std::uint64_t) { return options; }) {
    network_.add_machine(options.raft_addr);
    machine_.disk().copy_from(disk);
  }

  // The caller starts it.
  [[nodiscard]] Machine& machine() { return machine_; }

  void run_for(Duration span) {
    const TimePoint end = queue_.now() + span;
    while (queue_.next_time() <= end) queue_.step();
    queue_.advance(end);
  }

 private:
  static Machine::Options named(const NodeId& id) {
    Machine::Options options;
    options.name = id.value;
    options.lanes.read_lanes = 1;
    return options;
  }
  void after_step(Machine&) override {}
  void process_ended(Machine&, std::optional<node::End>) override {}
  void sync_failed(Machine&) override {}
  void write_failed(Machine&) override {}
  void log_written(Machine&, std::string_view) override {}

  EventQueue queue_;
  Trace trace_;
  SimNetwork network_;
  Machine machine_;
};

}  // namespace lockstep::sim
