#include "host/backup/backup_services.h"

#include <cstdint>
#include <utility>

#include "api/admin/metrics_text.h"
#include "api/json/json_object.h"
#include "api/text/go_time.h"
#include "host/backup/backup_config.h"
#include "host/os/entropy.h"
#include "host/runtime/loop.h"

namespace lockstep::host {

BackupServices::BackupServices(Loop& loop, LogSink& log, const Config& config)
    : loop_(loop),
      env_{.clock = loop, .turns = loop, .log = log},
      config_(config),
      vacuum_(env_, api::PeriodicStatement::vacuum(config.auto_vacuum_interval)),
      optimize_(env_, api::PeriodicStatement::optimize(config.auto_optimize_interval)) {}

Status BackupServices::configure(std::function<void(const Error&)> fatal) {
  if (!config_.auto_restore.empty()) {
    TRY_ASSIGN(RestoreConfig restore, read_restore_config(config_.auto_restore));
    if (config_.auto_restore == config_.archive) restore.options.is_archive = true;
    restore_store_ = thread_for(std::move(restore.store));
    restore_.emplace(env_, *restore_store_, std::move(restore.options), draw_seed(),
                     std::move(fatal));
  }
  if (!config_.auto_backup.empty()) {
    TRY_ASSIGN(BackupConfig backup, read_backup_config(config_.auto_backup));
    backup_store_ = thread_for(std::move(backup.store));
    if (restore_) restore_->inherit_rivals_in(*backup_store_, backup.options.key);
    backup_.emplace(env_, *backup_store_, std::move(backup.options), draw_seed());
  }
  return {};
}

std::unique_ptr<StoreThreads> BackupServices::thread_for(std::unique_ptr<RealStore> store) const {
  std::vector<std::unique_ptr<RealStore>> stores;
  stores.push_back(std::move(store));
  return std::make_unique<StoreThreads>(loop_, std::move(stores), config_.data_folder);
}

Status BackupServices::prepare(env::Disk& disk) {
  disk_ = &disk;
  if (restore_) return restore_->prepare(disk);
  api::abandon_restore(disk);
  return {};
}

void BackupServices::attach(node::Node& node) {
  if (restore_) restore_->attach(node);
  if (backup_) backup_->attach(node);
  vacuum_.attach(node, *disk_);
  optimize_.attach(node, *disk_);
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
  restore_store_.reset();
  backup_store_.reset();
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
  const api::BackupCounts backup = backup_ ? backup_->counts() : api::BackupCounts{};
  const api::RestoreCounts restore = restore_ ? restore_->counts() : api::RestoreCounts{};
  const auto last_ms = [](const api::PeriodicStatement& statement) {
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
  const api::BackupCounts backup = backup_ ? backup_->counts() : api::BackupCounts{};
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
  const api::BackupHealth health = backup_ ? backup_->health() : api::BackupHealth{};
  out.gauge("lockstep_auto_backup_lag_seconds",
            "Age of the oldest commit that may be in no automatic backup; 0 on a follower.",
            health.lag);
  out.gauge("lockstep_auto_backup_overdue",
            "1 if commits may not reach an automatic backup within one interval; 0 on a follower.",
            std::uint64_t{health.is_overdue ? 1U : 0U});
  out.counter("lockstep_auto_backup_replaced_total",
              "Times that this cluster found its automatic backup replaced by another writer.",
              backup.replaced);
  out.counter("lockstep_auto_maintenance_failures_total",
              "Automatic runs of VACUUM or PRAGMA optimize that failed.",
              vacuum_.runs().failed + optimize_.runs().failed);
}

}  // namespace lockstep::host
