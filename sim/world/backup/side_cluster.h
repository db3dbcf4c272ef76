// A cluster beside a World's own, on a network of its own, that uses the same bucket: a staging
// copy, or the successor after every node was lost. A node
// that exits is started again. Its backup log lines appear in the World's trace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sim/judges/violation.h"
#include "sim/machine/store/object_store.h"
#include "sim/world/backup/backup_process.h"

namespace lockstep::sim {

// What the clusters of one run share. All of it outlives them.
struct BackupSite {
  EventQueue& queue;
  Trace& trace;
  Violations& violations;
  SimStore& store;
  node::NodeOptions node;
};

class SideCluster final : public MachineHost {
 public:
  struct Shape {
    std::size_t voters = 1;
    bool bootstraps_together =
        false;  // Otherwise the others join the first, without -auto-restore.
    bool has_replica = false;
    bool foreign_keys = false;  // -fk
    BackupFlags flags = {};
  };

  SideCluster(const BackupSite& site, Shape shape, Rng rng);

  void start();
  // Kills every node for good.
  void stop();
  void crash(std::size_t index, Crash how, Duration restart_after);
  // Asks this node to hand its leadership to another voter.
  void step_down(std::size_t index);
  // Sends one statement to `path`. `done` gets the body of a response without an error.
  void send(std::size_t index, const std::string& path, const std::string& sql,
            std::function<void(const std::string&)> done);

  [[nodiscard]] std::size_t size() const { return machines_.size(); }
  [[nodiscard]] const Machine& machine(std::size_t index) const { return *machines_[index]; }
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] std::optional<std::size_t> leader() const;
  [[nodiscard]] const BackupProcess& process(std::size_t index) const { return *processes_[index]; }
  // Automatic runs of VACUUM in all processes so far.
  [[nodiscard]] std::uint64_t vacuums() const;
  [[nodiscard]] const std::string& last_exit() const { return last_exit_; }

  // It is called when a process is ready for the first time, in a task of its own.
  std::function<void(std::size_t index)> on_ready;

  void after_step(Machine& machine) override;
  void process_ended(Machine& machine, std::optional<node::End> end) override;
  void reopening(Machine& machine, const node::End& reason) override;
  void sync_failed(Machine& /*machine*/) override {}
  void write_failed(Machine& /*machine*/) override {}
  void log_written(Machine& /*machine*/, std::string_view /*bytes*/) override {}

 private:
  node::NodeOptions node_options(std::size_t index, std::uint64_t start);
  void start_machine(std::size_t index);

  const BackupSite site_;
  const Shape shape_;
  Rng rng_;
  Trace own_trace_;
  SimNetwork network_;
  std::vector<env::StoreWorkers*> stores_;
  std::vector<std::unique_ptr<BackupProcess>> processes_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<std::uint64_t> ready_starts_;  // The last start of each machine that became ready.
  std::uint64_t earlier_vacuums_ = 0;
  std::string last_exit_;
  bool is_stopped_ = false;
};

}  // namespace lockstep::sim
