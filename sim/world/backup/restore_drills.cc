#include "sim/world/backup/restore_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "sim/world/backup/drill_site.h"

namespace lockstep::sim {
namespace {

constexpr Duration kTimestampInterval = seconds(1);
constexpr char kTimestampedKey[] = "stamped/db.sqlite";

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

void run_archive_drill(const BackupSite& site, const ArchivedCluster& original, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  drill.store().objects() = site.store.objects();
  for (auto& [key, object] : drill.store().objects()) object.created = {};
  drill.expect_restored(
      {.key = original.prefix, .is_archive = rng.chance(1, 2), .history = original.history},
      original.query, original.response);
}

}  // namespace lockstep::sim
