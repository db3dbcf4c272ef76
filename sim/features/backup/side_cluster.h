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

#include "node/archive/target.h"
#include "sim/features/backup/backup_process.h"
#include "sim/features/backup/encrypted_workers.h"
#include "sim/machine/store/object_store.h"
#include "sim/oracles/violation.h"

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
  static constexpr const char* kArchive = "drill-archive/";  // The prefix of Shape::archive.
  // The clocks show this at the beginning of time, plus up to 0.2 s.
  static constexpr WallTime kWallStart{1'700'000'000'000};

  struct Shape {
    std::size_t voters = 1;
    bool bootstraps_together =
        false;  // Otherwise the others join the first, without -auto-restore.
    bool has_replica = false;
    bool foreign_keys = false;  // -fk
    BackupFlags flags = {};
    std::optional<node::ArchivePolicy> archive = {};
    std::string key_file = {};  // Its first content on every node. Empty: no encryption.
    Duration wall_offset{};
    std::optional<wire::ClusterVersion> version_max = {};  // As if it ran an earlier release.
    std::size_t store_client = 100;  // The store knows the first machine by this number.
  };

  SideCluster(const BackupSite& site, Shape shape, Rng rng);

  void start();
  // Kills every node, until start() is called again.
  void stop();
  void crash(std::size_t index, Crash how, Duration restart_after);
  // Asks this node to hand its leadership to `successor`, or to any other voter.
  void step_down(std::size_t index, std::optional<std::size_t> successor = {});
  // Cuts this node off from the others, but not from the bucket.
  void isolate(std::size_t index) { network_.split(std::uint64_t{1} << index); }
  void stall(std::size_t index, env::LaneKind lane, Duration span) {
    machines_[index]->stall(lane, span);
  }
  // This node keeps no entries for the archive, as if its disk were nearly full.
  void drop_backlog(std::size_t index) { archives_[index]->policy.backlog_bytes_max = 0; }
  // Copies every disk, and goes back to those copies. Precondition: the cluster is stopped.
  void save_disks();
  void restore_disks() { restore_disks(*this); }
  // Likewise with the copies of another cluster of the same size, whose clone this one becomes.
  void restore_disks(const SideCluster& source);
  [[nodiscard]] SimDisk& disk(std::size_t index) { return machines_[index]->disk(); }
  // These replace the key file of every node, or of one.
  void set_keys(const std::string& text);
  void set_keys(std::size_t index, const std::string& text) { *key_files_[index] = text; }
  void jump_wall(Duration by);
  // Sends one statement to `path`. `done` gets the body of a response without an error.
  void send(std::size_t index, const std::string& path, const std::string& sql,
            std::function<void(const std::string&)> done);
  // `done` gets nullopt for an error. It is not called if the node is down, or dies.
  void send(std::size_t index, api::Request request,
            std::function<void(std::optional<std::string>)> done);
  static api::Request statement(const std::string& path, const std::string& sql);

  [[nodiscard]] std::size_t size() const { return machines_.size(); }
  [[nodiscard]] const Machine& machine(std::size_t index) const { return *machines_[index]; }
  // The number by which the store knows this machine.
  [[nodiscard]] std::size_t store_client(std::size_t index) const {
    return shape_.store_client + index;
  }
  // A line for the text of a violation, with the state of each node.
  [[nodiscard]] std::string state_line() const;
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] std::optional<std::size_t> leader() const;
  [[nodiscard]] const BackupProcess& process(std::size_t index) const { return *processes_[index]; }
  // Precondition: the shape has an archive.
  [[nodiscard]] const node::ArchiveStatus& archive(std::size_t index) const {
    return archives_[index]->status;
  }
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
  env::StoreWorkers& connect(std::size_t index, std::size_t threads);
  void start_machine(std::size_t index);

  const BackupSite site_;
  const Shape shape_;
  Rng rng_;
  Trace own_trace_;
  SimNetwork network_;
  std::vector<std::shared_ptr<std::string>> key_files_;
  std::vector<std::unique_ptr<EncryptedWorkers>> connections_;
  std::vector<env::StoreWorkers*> stores_;
  std::vector<std::unique_ptr<node::ArchiveTarget>> archives_;  // They are null without an archive.
  std::vector<std::unique_ptr<BackupProcess>> processes_;
  std::vector<std::unique_ptr<Machine>> machines_;
  std::vector<std::unique_ptr<SimDisk>> saved_disks_;
  std::vector<std::uint64_t> ready_starts_;  // The last start of each machine that became ready.
  std::uint64_t earlier_vacuums_ = 0;
  std::string last_exit_;
  bool is_stopped_ = false;
};

}  // namespace lockstep::sim
