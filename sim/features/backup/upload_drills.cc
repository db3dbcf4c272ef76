#include "sim/features/backup/upload_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>

#include "base/duration.h"
#include "sim/features/backup/drill_site.h"

namespace lockstep::sim {
namespace {

constexpr const char* kScheduledKey = "schedule/db.sqlite";
constexpr Duration kScheduleInterval = seconds(2);
constexpr Duration kScheduleStep = milliseconds(100);
// The backups have up to 64 KiB, so an upload takes up to 1 s.
constexpr std::uint64_t kScheduleBytesPerSecond = 64U << 10U;

class ScheduleDrill {
 public:
  ScheduleDrill(const BackupSite& site, Rng rng)
      : rng_(rng),
        site_(site, rng.derive("drill")),
        cluster_(site_.start(
            {.backup = api::BackupOptions{
                 .key = kScheduledKey, .interval = kScheduleInterval, .no_compress = true}})) {
    site_.observe([this](std::size_t, const std::string& key, const SimStore::Object* next) {
      if (key != kScheduledKey || next == nullptr) return;
      check_delay(milliseconds(next->bytes.size() * 1000 / kScheduleBytesPerSecond));
      stored_ = marks_in(next->bytes);
    });
  }

  void run() {
    site_.store().options().bytes_per_second = kScheduleBytesPerSecond;
    if (!add_mark() || !site_.wait_for_backup(cluster_, kScheduledKey)) return;
    is_bucket_healthy_ = true;
    for (int round = 0; round < 5; ++round)
      if (!add_mark() || !watch(milliseconds(rng_.below(2'000)))) return;
    if (!site_.wait_for_backup(cluster_, kScheduledKey)) return;
    is_bucket_healthy_ = false;
    if (!check_outage()) return;
    if (rng_.chance(1, 4) && !check_hung_upload()) return;
    check_settings();
  }

 private:
  bool add_mark() {
    return site_.add_mark(cluster_, std::to_string(site_.written(cluster_).size()));
  }

  [[nodiscard]] api::BackupHealth health() const {
    const auto leader = cluster_.leader();
    return leader ? cluster_.process(*leader).backup()->health() : api::BackupHealth{};
  }

  // The oldest mark that the backup lacks, or null.
  const DrillMark* missing_mark() {
    for (const DrillMark& mark : site_.written(cluster_))
      if (!stored_.contains(mark.table)) return &mark;
    return nullptr;
  }

  // Lets time pass, and checks what the leader claims.
  bool watch(Duration span) {
    for (Duration passed{}; passed < span; passed += kScheduleStep) {
      site_.pass(kScheduleStep);
      const DrillMark* const missing = missing_mark();
      if (missing == nullptr) continue;
      const Duration beyond = milliseconds(health().up_to_date_at.value_or(WallTime{}).unix_ms -
                                           missing->acknowledged.unix_ms);
      if (!site_.expect(
              "backup status is wrong", beyond <= kDrillClockSkew + milliseconds(1),
              fmt::format("up_to_date_at is {} after the commit of {}, which is in no backup",
                          to_string(beyond), missing->table)))
        return false;
    }
    return true;
  }

  // An upload is about to be stored. The slack covers the copy, and the latency of the requests.
  void check_delay(Duration upload_time) {
    constexpr Duration kSlack = milliseconds(100);
    const DrillMark* const missing = missing_mark();
    if (!is_bucket_healthy_ || missing == nullptr) return;
    const Duration age = milliseconds(site_.wall().unix_ms - missing->acknowledged.unix_ms);
    site_.expect(
        "commit not backed up in time", age <= kScheduleInterval + upload_time + kSlack,
        fmt::format("{} is in no backup after {}; the interval is 2 s, and the upload takes {}",
                    missing->table, to_string(age), to_string(upload_time)));
  }

  // A new leader learns the age of the backup from its label, once the bucket is back.
  bool check_outage() {
    site_.set_outage(true);
    if (!add_mark() || !watch(kScheduleInterval + seconds(2))) return false;
    if (!site_.expect("backup status is wrong", health().is_overdue,
                      "the leader is not overdue after 4 s without the bucket"))
      return false;
    if (rng_.chance(1, 2)) cluster_.crash(cluster_.leader().value_or(0), {}, milliseconds(50));
    site_.set_outage(false);
    return watch(2 * kScheduleInterval) && site_.wait_for_backup(cluster_, kScheduledKey);
  }

  bool check_hung_upload() {
    constexpr Duration kHang = seconds(65);
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      site_.store().delay_until(cluster_.store_client(i), site_.now() + kHang);
    if (!add_mark()) return false;
    const bool is_reported =
        site_.poll([this] { return health().is_overdue; }, seconds(1), kHang - seconds(1));
    if (!site_.expect(
            "backup status is wrong", is_reported,
            "the leader is not overdue after a request to the bucket has hung for a minute"))
      return false;
    return site_.poll([this] { return stored_ == mark_names(site_.written(cluster_)); }, seconds(1),
                      kHang) ||
           site_.wait_for_backup(cluster_, kScheduledKey);
  }

  // The settings are not in the pages, so the database's hash stays the same.
  void check_settings() {
    site_.pass(2 * kScheduleInterval);
    if (!site_.set_foreign_keys(cluster_, true)) return;
    site_.pass(2 * kScheduleInterval);
    site_.store().options().bytes_per_second = SimStore::Options{}.bytes_per_second;
    site_.expect_foreign_keys(
        site_.start({.restore = api::AutoRestoreOptions{.key = kScheduledKey}}), true);
  }

  Rng rng_;
  DrillSite site_;
  SideCluster& cluster_;
  std::string stored_;  // The marks in the backup.
  bool is_bucket_healthy_ = false;
};

}  // namespace

void run_schedule_drill(const BackupSite& site, Rng rng) {
  ScheduleDrill(site, rng).run();
}

void run_deposed_leader_drill(const BackupSite& site, Rng rng) {
  constexpr const char* kKey = "deposed/db.sqlite";
  // It covers an election and the successor's first upload.
  constexpr Duration kDelay = seconds(5);
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.start({.backup = api::BackupOptions{.key = kKey, .interval = milliseconds(500)}}, true);
  if (!drill.add_mark(cluster, "a") || !drill.wait_for_backup(cluster, kKey) ||
      !drill.add_mark(cluster, "b") || !cluster.leader())
    return;
  const std::size_t deposed = *cluster.leader();
  const api::BackupCounts& counts = cluster.process(deposed).backup()->counts();
  drill.wait([&counts, before = counts.copies] { return counts.copies > before; }, seconds(1));
  const TimePoint resumes = drill.now() + kDelay;
  drill.store().delay_until(cluster.store_client(deposed), resumes);
  cluster.isolate(deposed);
  drill.wait([&] { return cluster.leader().value_or(deposed) != deposed; });
  if (!drill.add_mark(cluster, "c") || !drill.wait_for_backup(cluster, kKey)) return;
  drill.observe([&drill](std::size_t, const std::string& key, const SimStore::Object* next) {
    drill.expect("good backup lost", key != kKey || marks_in(next->bytes).contains("mark_c"),
                 "a leader that was cut off replaced its successor's newer backup");
  });
  drill.wait([&] { return drill.now() > resumes + milliseconds(200); });
}

void run_repeated_term_drill(const BackupSite& site, Rng rng) {
  constexpr const char* kKey = "repeated-term/db.sqlite";
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.start({.backup = api::BackupOptions{.key = kKey, .interval = milliseconds(500)}});
  if (!drill.add_mark(cluster, "common") || !drill.wait_for_backup(cluster, kKey) ||
      !drill.marks(cluster))
    return;
  cluster.stop();
  cluster.save_disks();
  cluster.start();
  if (!drill.add_mark(cluster, "lost") || !drill.wait_for_backup(cluster, kKey)) return;
  const std::string lost = mark_names(drill.written(cluster));
  cluster.stop();

  cluster.restore_disks();
  drill.written(cluster).resize(1);
  drill.set_outage(true);
  cluster.start();
  for (std::uint64_t left = rng.between(1, 4); left > 0; --left)
    if (!drill.add_mark(cluster, fmt::format("new{}", left))) return;
  cluster.stop();
  drill.set_outage(false);
  cluster.start();
  if (!drill.wait_for_backup(cluster, kKey)) return;
  const bool is_kept = std::ranges::any_of(drill.store().objects(), [&lost](const auto& each) {
    return each.first.starts_with(kKey) && marks_in(each.second.bytes) == lost;
  });
  drill.expect("good backup lost", is_kept,
               "a cluster on old disks reached the term and index of its newer backup again, and "
               "replaced that backup without a copy");
}

}  // namespace lockstep::sim
