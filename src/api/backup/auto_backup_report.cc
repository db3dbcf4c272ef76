// What AutoBackup tells the operator: its health, warnings and status.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/backup/auto_backup.h"
#include "api/backup/backup_keys.h"
#include "api/json/json_object.h"
#include "api/text/go_time.h"
#include "base/duration.h"

#include "base/instruments.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kUploadAllowanceMin{"backup_upload_allowance_min",
                                                std::chrono::minutes(1)};
// The warning about a replaced backup stays this long beyond one interval.
constexpr Tunable<Duration> kReplacedWarningSpan{"backup_replaced_warning_span",
                                                 std::chrono::hours(1)};

std::string backup_time_text(WallTime time) {
  return format_rfc3339(time.unix_ms / 1000,
                        static_cast<std::uint32_t>(time.unix_ms % 1000) * 1'000'000);
}

std::string writer_text(const BackupLabel& label, const std::string& own_cluster) {
  if (label.cluster.empty()) return "release 0.2.0, rqlite or another program";
  if (label.cluster != own_cluster) return "cluster " + label.cluster;
  return "another process with this cluster's ID (a copy of its disks, or a former leader)";
}

}  // namespace

void AutoBackup::report_displaced(const UploadOutcome& outcome) {
  const BackupLabel& label = *outcome.displaced;
  const std::string& cluster = attempt_->plan.label.cluster;
  const bool may_be_own = attempt_->plan.is_seen_unproven && label == attempt_->plan.seen;
  if (!may_be_own && (outcome.was_own_kept || label.cluster == cluster)) report_replaced(label);
  const std::string found = fmt::format("the backup {} was written by {}",
                                        store_.describe(outcome.key), writer_text(label, cluster));
  if (!outcome.kept_as.empty())
    return env_.log.write(
        LogLevel::info, "backup",
        fmt::format("{}, and is kept as {}", found, store_.describe(outcome.kept_as)));
  env_.log.write(LogLevel::warning, "backup",
                 found +
                     ", and was replaced without a copy because the credentials allow no other "
                     "name. Allow s3:PutObject for all names that begin with the backup's");
}

void AutoBackup::report_unreadable(const UploadOutcome& outcome) {
  if (outcome.kept_as.empty()) return;
  kept_unreadable_.insert(outcome.kept_as);
  env_.log.write(LogLevel::warning, "backup",
                 fmt::format("this node cannot decrypt the backup {}, so it has kept it as {}. "
                             "Check that every node has the same key file",
                             store_.describe(outcome.key), store_.describe(outcome.kept_as)));
}

void AutoBackup::report_replaced(const BackupLabel& by) {
  if (std::exchange(replaced_by_, by) == by) return;
  replaced_at_ = env_.clock.now();
  ++counts_.replaced;
  env_.log.write(LogLevel::warning, "backup", target_warning());
}

Duration AutoBackup::allowance() const {
  return std::max(kUploadAllowanceMin(), 2 * last_duration_);
}

std::string AutoBackup::target_warning() const {
  const std::string cluster = to_string(node_->core().membership().cluster);
  const std::string name = store_.describe(options_.key);
  const std::string own_name = store_.describe(cluster_backup_name(options_.key, cluster));
  if (leadership_ && leadership_->is_diverted)
    return fmt::format(
        "this cluster started without the backup {} because -auto-restore failed, so its own "
        "backups go to {}. If you need the old data, load that backup. Then move it away, and the "
        "backups return to the configured name",
        name, own_name);
  if (replaced_by_ && env_.clock.now() - replaced_at_ < kReplacedWarningSpan() + options_.interval)
    return fmt::format(
        "this cluster's backup {} was replaced by {}. This cluster uploads again whenever it finds "
        "that. Give each cluster a name of its own",
        name, writer_text(*replaced_by_, cluster));
  if (is_upload_only_)
    return fmt::format(
        "the credentials may not read {}, so this cluster cannot notice a deletion or keep another "
        "cluster's backup. Grant s3:GetObject, or storage.objects.get on GCS",
        name);
  return "";
}

std::string AutoBackup::clock_warning() const {
  const auto named = time_in_name(leadership_->timestamped_key);
  if (!named || !is_ahead_of(*named, env_.clock.wall())) return "";
  return fmt::format(
      "the timestamps of the backups are ahead of this node's clock, up to {}, because a clock is "
      "or was wrong. The greatest name is still the latest backup. Correct the clock, and move the "
      "backups that are dated in the future away; the leader then uploads one with the right time",
      store_.describe(leadership_->timestamped_key));
}

node::KeyReport AutoBackup::key_report() const {
  if (!key_watch_.file()) return {};
  node::KeyReport report = leadership_ ? leadership_->keys : key_watch_.follower_report();
  report.file = *key_watch_.file();
  return report;
}

std::string AutoBackup::warning() const {
  std::string text = target_warning();
  node::add_warning(text, key_report().warning("backups of " + store_.describe(options_.key)));
  node::add_warning(text, clock_warning());
  node::add_warning(text, leadership_->objection.value_or(""));
  return text;
}

BackupHealth AutoBackup::health() const {
  if (!leadership_)
    return {.warning = key_report().warning("backups of " + store_.describe(options_.key)),
            .keys = key_report()};
  const TimePoint now = env_.clock.now();
  BackupHealth health{
      .backup_time = leadership_->backup_time, .warning = warning(), .keys = key_report()};
  if (leadership_->stored != database_state()) health.lag = now - leadership_->covered_at;
  health.is_overdue = leadership_->is_late || counts_.consecutive_failures > 0 ||
                      (attempt_ && now - attempt_->began > allowance());
  if (leadership_->is_covered)
    health.up_to_date_at = {env_.clock.wall().unix_ms - health.lag / milliseconds(1)};
  return health;
}

std::string AutoBackup::status() const {
  const BackupHealth known = health();
  JsonObject json;
  if (std::string keys = key_report_json(known.keys); !keys.empty())
    json.raw("encryption", std::move(keys));
  if (known.backup_time) json.text("last_backup_time", backup_time_text(*known.backup_time));
  if (!last_error_.empty()) json.text("last_error", last_error_);
  json.text("last_index", to_string(last_index_))
      .text("last_upload_duration", to_string(last_duration_))
      .text("last_upload_time",
            counts_.uploaded == 0 ? "0001-01-01T00:00:00Z" : backup_time_text(counts_.last_upload))
      .boolean("overdue", known.is_overdue);
  if (known.up_to_date_at) json.text("up_to_date_at", backup_time_text(*known.up_to_date_at));
  json.text("upload_destination", store_.describe(options_.key))
      .text("upload_interval", to_string(options_.interval));
  if (!known.warning.empty()) json.text("warning", known.warning);
  return json.print();
}

}  // namespace lockstep::api
