// Gives the automatic backup, restore, VACUUM and PRAGMA optimize (api/backup/) of one server their
// configuration and threads, and adds their reports to /status, /metrics and /debug/vars. Event
// loop only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/backup/auto_backup.h"
#include "api/backup/auto_restore.h"
#include "api/backup/periodic_statement.h"
#include "api/http/options.h"
#include "host/config/flags.h"
#include "host/store/store_threads.h"

namespace lockstep::host {

class BackupServices {
 public:
  BackupServices(Loop& loop, LogSink& log, const Config& config);

  // Reads the configuration files. `fatal` ends the process if a restore fails.
  Status configure(std::function<void(const Error&)> fatal);
  // See api::AutoRestore::record_lineage_in().
  void record_lineage_in(node::ArchiveTarget* archive) {
    if (restore_) restore_->record_lineage_in(archive);
  }
  // Call it before the node is opened. `disk` is the data directory, and stays valid until stop().
  Status prepare(env::Disk& disk);
  // `node` stays valid until detach().
  void attach(node::Node& node);
  void detach();
  // Cancels transfers and waits for their threads.
  void stop();

  // For node::NodeOptions::restore.
  [[nodiscard]] std::shared_ptr<sql::Demand> restore_gate() const;
  // Adds to the hooks that `options` already has. This object outlives the handler.
  void add_reports(api::HandlerOptions& options) const;

 private:
  std::unique_ptr<StoreThreads> thread_for(std::unique_ptr<RealStore> store) const;
  [[nodiscard]] std::vector<api::DebugVar> vars() const;
  void write_metrics(api::MetricsText& out) const;
  [[nodiscard]] std::string vacuum_status() const;

  Loop& loop_;
  const api::ServiceEnv env_;
  const Config& config_;
  env::Disk* disk_ = nullptr;
  std::unique_ptr<StoreThreads> backup_store_;
  std::unique_ptr<StoreThreads> restore_store_;
  std::optional<api::AutoBackup> backup_;
  std::optional<api::AutoRestore> restore_;
  api::PeriodicStatement vacuum_;
  api::PeriodicStatement optimize_;
};

}  // namespace lockstep::host
