// The automatic backup, restore and maintenance of one simulated process, wired as the server wires
// them. They run through the process's gate, so they pause and die with it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "api/backup/auto_backup.h"
#include "api/backup/auto_restore.h"
#include "api/backup/periodic_statement.h"
#include "sim/machine/machine.h"

namespace lockstep::sim {

struct BackupFlags {
  std::optional<api::BackupOptions> backup = {};
  std::optional<api::AutoRestoreOptions> restore = {};
  Duration vacuum_interval{};
  Duration optimize_interval{};
};

class BackupProcess final : private LogSink {
 public:
  struct Wiring {
    EventQueue& queue;
    Trace& trace;  // The log lines appear in it as those of machine `traced_as`.
    std::size_t traced_as;
    env::StoreWorkers& store;
    std::function<void(const Error&)> fatal = {};
    node::ArchiveTarget* archive = nullptr;
  };

  // Call it while `machine` starts a process, with the options of its node. The object may be
  // destroyed once that process is dead.
  BackupProcess(Wiring wiring, Machine& machine, const BackupFlags& flags,
                node::NodeOptions& options);

  [[nodiscard]] bool is_of(const Machine& machine) const { return gate_ == machine.gate(); }
  [[nodiscard]] std::shared_ptr<sql::Demand> restore_gate() const {
    return restore_ ? restore_->gate() : nullptr;
  }
  // Null without the flag.
  [[nodiscard]] const api::AutoBackup* backup() const { return backup_ ? &*backup_ : nullptr; }
  [[nodiscard]] const api::PeriodicStatement& vacuum() const { return vacuum_; }
  [[nodiscard]] const api::PeriodicStatement& optimize() const { return optimize_; }

 private:
  void attach(node::Node& node, env::Disk& disk);
  void detach();
  void write(LogLevel level, std::string_view module, std::string_view line) override;

  Trace& trace_;
  const std::size_t traced_as_;
  const std::shared_ptr<Gate> gate_;
  SimTurns turns_;
  const api::ServiceEnv env_;
  std::optional<api::AutoBackup> backup_;
  std::optional<api::AutoRestore> restore_;
  api::PeriodicStatement vacuum_;
  api::PeriodicStatement optimize_;
};

}  // namespace lockstep::sim
