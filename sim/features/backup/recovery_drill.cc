#include "sim/features/backup/recovery_drill.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "api/backup/backup_names.h"
#include "sim/features/backup/restore_drills.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDrillInterval = seconds(4);  // Of both backups and VACUUM.
// It covers the leader's delay of 1 s before its first check, and an upload.
constexpr Duration kDrillUptime = seconds(2);
constexpr Duration kDrillBound = seconds(60);
constexpr Duration kDrillFaultSpan = seconds(4);

}  // namespace

RecoveryDrill::RecoveryDrill(const BackupSite& site, BackupBucket& bucket, Original original,
                             Wait wait, Rng rng)
    : site_(site),
      bucket_(bucket),
      original_(std::move(original)),
      wait_(std::move(wait)),
      rng_(rng) {}

void RecoveryDrill::run() {
  constexpr std::array kChoices = {Backup::intact,     Backup::intact, Backup::intact,
                                   Backup::intact,     Backup::absent, Backup::corrupt,
                                   Backup::unreachable};
  backup_ = kChoices[rng_.below(kChoices.size())];
  SimStore& store = bucket_.store();
  store.options().may_read = true;
  store.options().bytes_per_second = 100'000'000;
  if (backup_ == Backup::absent) {
    store.objects().clear();
    store.options().may_list = true;
  }
  if (backup_ == Backup::corrupt) bucket_.corrupt();
  if (backup_ == Backup::unreachable) store.fail_until(kNever);
  const bool fails = backup_ == Backup::corrupt || backup_ == Backup::unreachable;
  bucket_.protect(fails);
  if (start_cluster()) fails ? check_failed_restore() : check_restarts();
  cluster_->stop();
  if (rng_.chance(1, 3) && !site_.violations.any())
    run_timestamp_drill(site_, rng_.derive("timestamps"));
  if (rng_.chance(1, 4) && !site_.violations.any())
    run_handover_drill(site_, rng_.derive("handover"));
}

bool RecoveryDrill::start_cluster() {
  const bool fails = backup_ == Backup::corrupt || backup_ == Backup::unreachable;
  const SideCluster::Shape shape{
      .voters = rng_.chance(1, 4) ? 1U : 3U,
      .bootstraps_together = rng_.chance(2, 3),
      .has_replica = rng_.chance(1, 2),
      .foreign_keys = rng_.chance(1, 2),
      .flags = {.backup = api::BackupOptions{.key = kBackupKey, .interval = kDrillInterval},
                .restore = api::AutoRestoreOptions{.key = kBackupKey, .continue_on_failure = fails},
                .vacuum_interval = kDrillInterval}};
  cluster_ = std::make_unique<SideCluster>(site_, shape, rng_.derive("cluster"));
  cluster_->on_ready = [this](std::size_t index) { check_ready_node(index); };
  SimStore& store = bucket_.store();
  store.set_faulty(true);
  if (!fails && rng_.chance(1, 2)) store.fail_until(site_.queue.now() + kDrillFaultSpan / 2);
  cluster_->start();
  for (const TimePoint end = site_.queue.now() + kDrillFaultSpan; site_.queue.now() < end;) {
    // Most crashes come soon after an election, when the leader fetches and loads the backup.
    wait_([this] { return cluster_->leader().has_value(); }, kDrillFaultSpan);
    pass(milliseconds(rng_.chance(2, 3) ? rng_.below(150) : rng_.below(2'000)));
    if (site_.violations.any()) return false;
    const std::size_t any = rng_.below(cluster_->size());
    const Duration downtime = milliseconds(rng_.below(500));
    const bool loses_power = rng_.chance(1, 2);
    const std::size_t victim = rng_.chance(1, 2) ? cluster_->leader().value_or(any) : any;
    cluster_->crash(victim, {.power = loses_power}, downtime);
  }
  if (backup_ != Backup::unreachable) store.set_faulty(false);
  const bool is_ready = wait_([this] { return cluster_->is_ready(); }, kDrillBound);
  expect("no progress", is_ready,
         "a new cluster with -auto-restore did not become ready; the last exit was: " +
             cluster_->last_exit());
  store.set_faulty(false);
  pass(milliseconds(200));
  cluster_->on_ready = nullptr;
  return !site_.violations.any();
}

void RecoveryDrill::check_ready_node(std::size_t index) {
  if (backup_ != Backup::intact) return;
  const std::string name = cluster_->machine(index).name();
  const std::string path = "/db/query?level=none";
  cluster_->send(index, path, "SELECT count(*) FROM sqlite_schema WHERE name = 'drill'",
                 [this, name](const std::string& body) {
                   expect("ready without the backup", body.contains("[[1]]"),
                          name + " is ready, but its database is empty although a backup exists");
                 });
  const auto check_settings = [this, name](const std::optional<std::string>& body) {
    const std::string right = fmt::format(R"("foreign_keys":{})", original_.foreign_keys);
    if (body)
      expect("restored cluster has other settings", body->contains(right),
             fmt::format("{} is ready, but its settings lack {}: {}", name, right, *body));
  };
  cluster_->send(index, {.method = "GET", .target = "/settings", .headers = {}, .body = ""},
                 check_settings);
  cluster_->send(index, path, kTablesQuery, [this, name](const std::string& body) {
    expect("ready without the backup", body == original_.tables,
           fmt::format("{} has {} instead of {}", name, body, original_.tables));
  });
}

// The first run of VACUUM is due at another time on each node, so only the second is certain.
void RecoveryDrill::check_restarts() {
  if (!restart_all()) return;
  const std::uint64_t vacuums = cluster_->vacuums();
  const TimePoint end = site_.queue.now() + 3 * kDrillInterval;
  for (int round = 0; site_.queue.now() < end; ++round) {
    const std::string mark = fmt::format("mark {} of the new cluster", round);
    if (!write_mark(mark) || !restart_all()) return;
    pass(kDrillUptime);
    expect("commit not backed up in time", bucket_.has_mark(mark),
           fmt::format("'{}' is in no backup 2 s after the cluster restarted", mark));
  }
  // The number of VACUUM runs is each process's own report.
  static_assert(excluded("the count of maintenance runs"));
  expect("maintenance did not run", cluster_->vacuums() > vacuums,
         "a cluster that restarts more often than the interval ran no VACUUM in three intervals");
}

void RecoveryDrill::check_failed_restore() {
  const std::string mark = "mark after the failed restore";
  if (!restart_all() || !write_mark(mark) || !restart_all()) return;
  pass(kDrillUptime);
  site_.violations.judged("backup replaced after a failed restore");
  expect("commit not backed up in time",
         bucket_.has_mark_below(api::cluster_backup_name(kBackupKey, ""), mark),
         "a cluster whose restore failed has no backup under a name of its own");
  const auto leader = cluster_->leader();
  expect("backup status is wrong",
         leader && !cluster_->process(*leader).backup()->health().warning.empty(),
         "a cluster whose restore failed shows no warning");
  bucket_.protect(false);
  bucket_.erase();
  pass(kDrillInterval + kDrillUptime);
  expect("commit not backed up in time", bucket_.has_mark(mark),
         "the backups did not return to their name after the old one was moved away");
}

bool RecoveryDrill::write_mark(const std::string& mark) {
  const auto is_done = std::make_shared<bool>(false);
  const std::string sql =
      fmt::format("CREATE TABLE IF NOT EXISTS drill(mark); INSERT INTO drill VALUES('{}')", mark);
  for (int attempt = 0; attempt < 20 && !*is_done; ++attempt) {
    cluster_->send(cluster_->leader().value_or(0), "/db/execute", sql,
                   [is_done](const std::string&) { *is_done = true; });
    wait_([&is_done] { return *is_done; }, milliseconds(500));
  }
  expect("no progress", *is_done, "a new cluster with -auto-restore accepts no write");
  return *is_done;
}

bool RecoveryDrill::restart_all() {
  for (std::size_t i = 0; i < cluster_->size(); ++i) cluster_->crash(i, {}, milliseconds(10));
  const bool is_ready = wait_([this] { return cluster_->is_ready(); }, kDrillBound);
  expect("no progress", is_ready, "a new cluster with -auto-restore is not ready after a restart");
  return is_ready;
}

void RecoveryDrill::pass(Duration span) {
  wait_([] { return false; }, span);
}

void RecoveryDrill::expect(PlacedRule rule, bool holds, const std::string& otherwise) {
  site_.violations.judged(rule);
  if (!holds) site_.violations.report(site_.queue.now(), rule, otherwise);
}

}  // namespace lockstep::sim
