#include "sim/features/backup/restore_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "sim/features/backup/drill_site.h"
#include "sim/oracles/backup_oracle.h"

namespace lockstep::sim {
namespace {

constexpr Duration kTimestampInterval = seconds(1);
constexpr char kTimestampedKey[] = "stamped/db.sqlite";
constexpr char kLostClusterKey[] = "lost/db.sqlite";
constexpr Rule kWithoutBackup = "ready without the backup";

BackupFlags lost_cluster_flags() {
  return {.backup = api::BackupOptions{.key = kLostClusterKey, .interval = milliseconds(500)}};
}

// Leaves a backup with the table mark_a.
bool back_up_and_lose_cluster(DrillSite& drill) {
  SideCluster& cluster = drill.start(lost_cluster_flags());
  const bool is_stored =
      drill.add_mark(cluster, "a") && drill.wait_for_backup(cluster, kLostClusterKey);
  cluster.stop();
  return is_stored;
}

// Returns a description of what it has done.
const char* spoil_backup(DrillSite& drill, Rng& rng) {
  constexpr std::size_t kGzipTrailerBytes = 8;
  SimStore& store = drill.store();
  SimStore::Object& object = store.objects().at(kLostClusterKey);
  const auto rename = [&store](const std::string& key) {
    store.objects()[key] = store.objects().extract(kLostClusterKey).mapped();
  };
  // Only gzip's trailer shows this change, since SQLite has no checksums.
  std::string file = gunzip_of(object.bytes).value();
  for (std::size_t at = file.find("mark_a"); at != std::string::npos; at = file.find("mark_a"))
    file.replace(at, 6, "mark_b");
  std::string changed = gzip_of(file);
  changed.resize(changed.size() - kGzipTrailerBytes);
  switch (rng.below(8)) {
    case 0:
      object.bytes = changed + object.bytes.substr(object.bytes.size() - kGzipTrailerBytes);
      return "has a wrong checksum";
    case 1:
      object.bytes = changed;
      return "lacks its end";
    case 2:
      object.bytes = rng.chance(1, 2) ? "" : "CREATE TABLE mark_c(v);";
      return "is no SQLite file";
    case 3:
      rename(std::string(kLostClusterKey) + (rng.chance(1, 2) ? ".cluster-1" : ".before-1"));
      return "exists only as a kept copy";
    case 4:
      rename("lost/20231114221320_db.sqlite");
      return "exists only with a timestamp";
    case 5:
      store.options().may_read = false;
      store.options().may_list = rng.chance(1, 2);
      return "may not be read";
    case 6:
      object.bytes = file.substr(0, file.size() - wire::kPageSize);
      return "lacks its last page";
    default:
      drill.set_outage(true);
      return "is unreachable";
  }
}

// The first leader has found the database empty, and cannot read the backup's first chunk.
bool write_behind_stalled_leader(DrillSite& drill, SideCluster& cluster) {
  if (!drill.wait([&cluster] { return cluster.leader().has_value(); })) return false;
  const std::size_t first = *cluster.leader();
  cluster.stall(first, env::LaneKind::compute, seconds(4));
  drill.pass(seconds(1));
  cluster.step_down(first);
  drill.wait([&] { return cluster.leader().value_or(first) != first; }, seconds(1));
  if (!drill.add_mark(cluster, "b")) return false;
  if (const auto leader = cluster.leader(); leader && leader != first)
    cluster.step_down(*leader, first);
  return true;
}

}  // namespace

void run_timestamp_drill(const BackupSite& site, Rng rng) {
  constexpr int kMarks = 3;
  DrillSite drill(site, rng.derive("drill"));
  // Uncompressed backups show their marks.
  SideCluster& cluster = drill.start({.backup = api::BackupOptions{.key = kTimestampedKey,
                                                                   .interval = kTimestampInterval,
                                                                   .no_compress = true,
                                                                   .timestamp = true}});
  const auto mark = [](int number) { return fmt::format("timestamped mark {}", number); };
  const auto has_backup_up_to = [&](int number) {
    return std::ranges::any_of(drill.store().objects(), [&](const auto& each) {
      return each.second.bytes.contains(mark(number)) &&
             !each.second.bytes.contains(mark(number + 1));
    });
  };
  for (int number = 0; number < kMarks; ++number) {
    if (!drill.ask("/db/execute", fmt::format("CREATE TABLE IF NOT EXISTS m{} AS SELECT '{}' AS v",
                                              number, mark(number))))
      return;
    if (rng.chance(1, 3)) cluster.crash(cluster.leader().value_or(0), {}, milliseconds(50));
    for (int look = 0; look < 20 && !has_backup_up_to(number); ++look)
      drill.pass(kTimestampInterval / 2);
    if (!drill.expect("commit not backed up in time", has_backup_up_to(number),
                      fmt::format("'{}' is in no timestamped backup after 10 s", mark(number))))
      return;
    // A name has whole seconds, and the nodes' clocks differ by up to 0.2 s.
    drill.pass(milliseconds(1'200));
  }
  for (int number = 0; number < kMarks; ++number)
    if (!drill.expect(
            "good backup lost", has_backup_up_to(number),
            fmt::format("the timestamped backup that ended with '{}' is gone", mark(number))))
      return;
  const std::string query = "SELECT group_concat(name) FROM sqlite_schema WHERE name GLOB 'm*'";
  if (const auto expected = drill.ask("/db/query?level=linearizable", query))
    drill.expect_restored({.key = kTimestampedKey, .timestamp = true}, query, *expected);
}

void run_handover_drill(const BackupSite& site, Rng rng) {
  constexpr char kKey[] = "handover/db.sqlite";
  constexpr Duration kSlowUpload = seconds(3);
  DrillSite drill(site, rng.derive("drill"));
  SimStore& store = drill.store();
  const Duration interval = milliseconds(rng.between(200, 1'000));
  SideCluster& cluster = drill.start(
      {.backup = api::BackupOptions{.key = kKey, .interval = interval, .no_compress = true}}, true);
  const auto write = [&](const std::string& mark) {
    return drill.ask("/db/execute",
                     fmt::format("CREATE TABLE IF NOT EXISTS {} AS SELECT 1 AS v", mark));
  };
  const auto has = [&](const std::string& mark) {
    const auto found = store.objects().find(kKey);
    return found != store.objects().end() && found->second.bytes.contains(mark);
  };
  const auto back_up = [&](const std::string& mark) {
    return write(mark) && drill.expect("commit not backed up in time",
                                       drill.wait([&] { return has(mark); }, kRestoreDrillBound),
                                       fmt::format("the table {} is in no backup after {} s", mark,
                                                   kRestoreDrillBound / seconds(1)));
  };
  if (!back_up("before_upload")) return;

  // Only the next upload is slow.
  const std::uint64_t sent = store.uploaded_bytes();
  const std::uint64_t speed = std::exchange(
      store.options().bytes_per_second,
      store.objects().at(kKey).bytes.size() / static_cast<std::uint64_t>(kSlowUpload / seconds(1)));
  if (!write("in_slow_upload")) return;
  drill.wait([&] { return store.uploaded_bytes() > sent; }, kRestoreDrillBound);
  store.options().bytes_per_second = speed;
  drill.pass(milliseconds(rng.below(500)));
  if (const auto leader = cluster.leader()) {
    cluster.step_down(*leader);
    drill.wait([&] { return cluster.leader() != leader; }, seconds(1));
  }
  if (!back_up("after_handover")) return;
  // The slow upload is larger than the first backup, but not twice as large.
  drill.expect("good backup lost",
               !drill.wait([&] { return !has("after_handover"); }, 2 * kSlowUpload),
               "the upload of a deposed leader replaced its successor's newer backup");
}

void run_unusable_backup_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  if (!back_up_and_lose_cluster(drill)) return;
  SideCluster& empty = drill.start(lost_cluster_flags());
  if (!drill.marks(empty)) return;
  drill.pass(milliseconds(1'500));
  empty.stop();
  if (!drill.expect("good backup lost", drill.stored_marks(kLostClusterKey) == "mark_a",
                    "a cluster without tables replaced the backup of a lost cluster"))
    return;
  const SimStore::Objects objects = drill.store().objects();
  const SimStore::Options options = drill.store().options();
  for (int round = 0; round < 2; ++round) {
    const char* const problem = spoil_backup(drill, rng);
    const auto recovered =
        drill.try_recovery({.flags = {.restore = api::AutoRestoreOptions{.key = kLostClusterKey}}});
    if (!drill.expect(kWithoutBackup, !recovered,
                      fmt::format("a cluster started with '{}', although its backup {}",
                                  recovered.value_or(""), problem)))
      return;
    drill.set_outage(false);
    drill.store().objects() = objects;
    drill.store().options() = options;
  }
}

void run_restore_race_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  if (!back_up_and_lose_cluster(drill)) return;
  const bool stalls = rng.chance(2, 3);
  SideCluster& cluster =
      drill.start({.restore = api::AutoRestoreOptions{.key = kLostClusterKey}}, stalls);
  if (!(stalls ? write_behind_stalled_leader(drill, cluster) : drill.add_mark(cluster, "b")))
    return;
  const auto marks = drill.marks(cluster);
  if (!marks || !drill.expect("acknowledged row lost", marks == "mark_a,mark_b",
                              fmt::format("mark_b was created during the restore of mark_a, but "
                                          "the cluster has '{}'",
                                          *marks)))
    return;
  if (!drill.ask("/db/execute", "DROP TABLE IF EXISTS mark_a; DROP TABLE IF EXISTS mark_b")) return;
  drill.pass(milliseconds(500));
  cluster.stop();
  cluster.start();
  const auto left = drill.marks(cluster);
  drill.expect("acknowledged row lost", left.value_or("").empty(),
               "a restart restored the backup again, after a client had dropped all tables");
}

void run_archive_drill(const BackupSite& site, const ArchivedCluster& original, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  drill.store().objects() = site.store.objects();
  for (auto& [key, object] : drill.store().objects()) object.created = {};
  drill.expect_restored(
      {.key = original.prefix, .is_archive = rng.chance(1, 2), .history = original.history},
      original.query, original.response);
}

}  // namespace lockstep::sim
