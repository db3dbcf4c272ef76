// The automatic backup, restore, VACUUM and PRAGMA optimize of one server, and what they add to
// /status, /metrics and /debug/vars. Event loop only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/http/options.h"
#include "host/backup/auto_backup.h"
#include "host/backup/auto_restore.h"
#include "host/backup/periodic_statement.h"
#include "host/config/flags.h"

namespace lockstep::host {

class BackupServices {
 public:
  BackupServices(Loop& loop, LogSink& log, const Config& config);

  // Reads the configuration files. `fatal` ends the process if a restore fails.
  Status configure(std::function<void(const Error&)> fatal);
  // Calls `open_node` once a backup to restore, if any, has been downloaded.
  void prepare(std::function<void()> open_node);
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
  [[nodiscard]] std::vector<api::DebugVar> vars() const;
  void write_metrics(api::MetricsText& out) const;
  [[nodiscard]] std::string vacuum_status() const;

  Loop& loop_;
  LogSink& log_;
  const Config& config_;
  std::optional<AutoBackup> backup_;
  std::optional<AutoRestore> restore_;
  PeriodicStatement vacuum_;
  PeriodicStatement optimize_;
};

}  // namespace lockstep::host
