#include "host/backup/backup_services.h"

#include <cstdint>
#include <utility>

#include "api/admin/metrics_text.h"
#include "api/json/json_object.h"
#include "api/text/go_time.h"

namespace lockstep::host {

// The mask 0x10002 examines all tables, not only those that the writer's connection has queried.
BackupServices::BackupServices(Loop& loop, LogSink& log, const Config& config)
    : loop_(loop),
      log_(log),
      config_(config),
      vacuum_(loop, log, "VACUUM", config.auto_vacuum_interval),
      optimize_(loop, log, "PRAGMA optimize=0x10002", config.auto_optimize_interval) {}

Status BackupServices::configure(std::function<void(const Error&)> fatal) {
  if (!config_.auto_restore.empty()) {
    TRY_ASSIGN(RestoreConfig restore, read_restore_config(config_.auto_restore));
    restore_.emplace(loop_, log_, std::move(restore), config_.data_folder, std::move(fatal));
  }
  if (!config_.auto_backup.empty()) {
    TRY_ASSIGN(BackupConfig backup, read_backup_config(config_.auto_backup));
    backup_.emplace(loop_, log_, std::move(backup), config_.data_folder);
  }
  return {};
}

void BackupServices::prepare(std::function<void()> open_node) {
  if (restore_) return restore_->prepare(std::move(open_node));
  abandon_restore(config_.data_folder);
  open_node();
}

void BackupServices::attach(node::Node& node) {
  if (restore_) restore_->attach(node);
  if (backup_) backup_->attach(node);
  vacuum_.attach(node);
  optimize_.attach(node);
}

void BackupServices::detach() {
  if (restore_) restore_->detach();
  if (backup_) backup_->detach();
  vacuum_.detach();
  optimize_.detach();
}

void BackupServices::stop() {
  detach();
  restore_.reset();
  backup_.reset();
}

std::shared_ptr<sql::Demand> BackupServices::restore_gate() const {
  return restore_ ? restore_->gate() : nullptr;
}

void BackupServices::add_reports(api::HandlerOptions& options) const {
  options.host_status = [this, others = std::move(options.host_status)] {
    auto parts = others();
    if (backup_) parts.emplace_back("auto_backups", backup_->status());
    if (config_.auto_vacuum_interval > Duration{})
      parts.emplace_back("store.auto_vacuum", vacuum_status());
    return parts;
  };
  options.host_metrics = [this, others = std::move(options.host_metrics)](api::MetricsText& out) {
    if (others) others(out);
    write_metrics(out);
  };
  options.host_vars = [this, others = std::move(options.host_vars)] {
    auto all = others ? others() : std::vector<api::DebugVar>();
    for (const api::DebugVar& var : vars()) all.push_back(var);
    return all;
  };
}

std::string BackupServices::vacuum_status() const {
  const auto text = [](WallTime time) { return api::format_rfc3339(time.unix_ms / 1000, 0); };
  api::JsonObject json;
  if (const auto last = vacuum_.runs().last) json.text("last_vacuum", text(*last));
  return json.text("next_vacuum_after", text(vacuum_.runs().next)).print();
}

std::vector<api::DebugVar> BackupServices::vars() const {
  const BackupCounts backup = backup_ ? backup_->counts() : BackupCounts{};
  const RestoreCounts restore = restore_ ? restore_->counts() : RestoreCounts{};
  const auto last_ms = [](const PeriodicStatement& statement) {
    return static_cast<std::uint64_t>(statement.runs().last_duration / milliseconds(1));
  };
  return {{"downloader", "download_bytes", restore.download_bytes},
          {"downloader", "num_downloads_fail", restore.downloads_failed},
          {"downloader", "num_downloads_ok", restore.downloads},
          {"store", "auto_optimize_duration", last_ms(optimize_)},
          {"store", "auto_vacuum_duration", last_ms(vacuum_)},
          {"store", "num_auto_optimizes", optimize_.runs().succeeded},
          {"store", "num_auto_optimizes_failed", optimize_.runs().failed},
          {"store", "num_auto_restores", restore.restored},
          {"store", "num_auto_restores_failed", restore.loads_failed},
          {"store", "num_auto_restores_skipped", restore.skipped},
          {"store", "num_auto_vacuums", vacuum_.runs().succeeded},
          {"store", "num_auto_vacuums_failed", vacuum_.runs().failed},
          {"store", "num_provider_checks", backup.checks},
          {"store", "num_provider_provides", backup.copies},
          {"store", "num_provider_provides_fail", backup.copies_failed},
          {"uploader", "last_upload_bytes", backup.last_bytes},
          {"uploader", "num_sum_get_fail", backup.id_reads_failed},
          {"uploader", "num_uploads_fail", backup.failed},
          {"uploader", "num_uploads_ok", backup.uploaded},
          {"uploader", "num_uploads_skipped", backup.skipped},
          {"uploader", "num_uploads_skipped_id", backup.skipped_by_id},
          {"uploader", "total_upload_bytes", backup.total_bytes}};
}

void BackupServices::write_metrics(api::MetricsText& out) const {
  const BackupCounts backup = backup_ ? backup_->counts() : BackupCounts{};
  out.family("lockstep_auto_backups_total", "counter",
             "Automatic backups, by result: uploaded, unchanged or failed.");
  out.sample(backup.uploaded, {{"result", "uploaded"}});
  out.sample(backup.skipped + backup.skipped_by_id, {{"result", "unchanged"}});
  out.sample(backup.failed, {{"result", "failed"}});
  out.gauge("lockstep_auto_backup_consecutive_failures",
            "Automatic backups that have failed in a row; 0 on a follower.",
            backup.consecutive_failures);
  out.gauge("lockstep_auto_backup_last_upload_timestamp_seconds",
            "Time of this process's last upload of an automatic backup, or 0.",
            Duration(milliseconds(backup.last_upload.unix_ms)));
  out.counter("lockstep_auto_backup_bytes_total", "Bytes of the automatic backups uploaded.",
              backup.total_bytes);
  out.counter("lockstep_auto_maintenance_failures_total",
              "Automatic runs of VACUUM or PRAGMA optimize that failed.",
              vacuum_.runs().failed + optimize_.runs().failed);
}

}  // namespace lockstep::host
