#include "sim/features/backup/archive_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "restore/archive/archive_restore.h"
#include "restore/archive/verify.h"
#include "sim/features/backup/drill_site.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDrillArchiveInterval = milliseconds(100);
constexpr Rule kWindowLost = "archive loses part of its window";
constexpr Rule kWrongState = "archive restores the wrong state";

MemoryStore copy_of_bucket(DrillSite& drill) {
  MemoryStore store;
  for (const auto& [key, object] : drill.store().objects()) store.objects[key] = object.bytes;
  return store;
}

// Does what `lockstep restore` does.
Result<std::string> restore_marks(DrillSite& drill, const restore::ArchiveSelection& selection) {
  MemoryStore store = copy_of_bucket(drill);
  MemoryFile file;
  TRY_ASSIGN(const restore::ArchiveRestore restored,
             restore::restore_from_archive({.store = store, .prefix = SideCluster::kArchive},
                                           selection, file));
  if (restored.database.doubt && excluded("doubtful restore times"))
    return fail(Errc::refused, "the time is ambiguous");
  return marks_in(file.bytes);
}

std::string restored_text(const Result<std::string>& marks) {
  return marks ? "'" + *marks + "'" : "the error: " + marks.error().text;
}

// A restore to the index of the last of `marks` must have exactly these.
bool expect_restorable(DrillSite& drill, std::span<const DrillMark> marks,
                       const std::string& situation, const std::string& history = "") {
  const auto restored =
      restore_marks(drill, {.point = {.index = marks.back().index}, .history = history});
  return drill.expect(
      restored ? kWrongState : kWindowLost, restored == mark_names(marks),
      fmt::format("{}, a restore to index {} must give '{}', but gave {}", situation,
                  marks.back().index.value, mark_names(marks), restored_text(restored)));
}

bool wait_until_restorable(DrillSite& drill, const SideCluster& cluster,
                           const std::string& situation) {
  const std::string expected = mark_names(drill.written(cluster));
  Result<std::string> restored;
  const bool has_caught_up =
      drill.poll([&] { return (restored = restore_marks(drill, {})) == expected; }, seconds(1));
  return drill.expect("archive does not catch up", has_caught_up,
                      fmt::format("60 s {}, the latest state must be '{}', but a restore gave {}",
                                  situation, expected, restored_text(restored)));
}

bool add_marks(DrillSite& drill, SideCluster& cluster, std::string_view name, std::uint64_t count,
               Duration pause = {}) {
  for (std::uint64_t number = 0; number < count; ++number) {
    if (!drill.add_mark(cluster, fmt::format("{}{}", name, number))) return false;
    drill.pass(pause);
  }
  return true;
}

void compact_logs(DrillSite& drill, SideCluster& cluster) {
  for (std::size_t i = 0; i < cluster.size(); ++i)
    cluster.send(
        i, {.method = "POST", .target = "/snapshot?trailing_logs=1", .headers = {}, .body = ""},
        [](const std::optional<std::string>&) {});
  drill.pass(milliseconds(300));
}

void restart_cluster(SideCluster& cluster) {
  cluster.stop();
  cluster.start();
}

std::optional<node::ObjectName> drill_object_name(std::string_view key) {
  const std::string_view prefix = SideCluster::kArchive;
  return key.starts_with(prefix) ? node::parse_object_name(key.substr(prefix.size()))
                                 : std::nullopt;
}

// The objects of one kind. Log objects that end before `from` are left out.
std::vector<std::string> keys_to_damage(DrillSite& drill, node::ObjectKind kind, LogIndex from) {
  std::vector<std::string> keys;
  for (const auto& [key, object] : drill.store().objects()) {
    const auto name = drill_object_name(key);
    if (name && name->kind == kind && (kind != node::ObjectKind::log || name->last >= from))
      keys.push_back(key);
  }
  return keys;
}

LogIndex end_of_archive(DrillSite& drill) {
  LogIndex end;
  for (const auto& [key, object] : drill.store().objects())
    if (const auto name = drill_object_name(key)) end = std::max(end, name->last);
  return end;
}

bool has_verification_problem(DrillSite& drill) {
  MemoryStore store = copy_of_bucket(drill);
  MemoryFile scratch;
  const auto verdict =
      restore::verify_archive({.store = store, .prefix = SideCluster::kArchive}, "", {}, scratch);
  return !verdict || !verdict->problems.empty();
}

// A name ends with its writer. The checksum covers the name, so this second object is corrupt.
bool expect_spare_copy_reported(DrillSite& drill, const std::string& key) {
  SimStore::Objects& objects = drill.store().objects();
  std::string copy = key;
  copy.back() = key.back() == '0' ? '1' : '0';
  objects[copy] = objects.at(key);
  const bool is_reported = has_verification_problem(drill);
  objects.erase(copy);
  return drill.expect("archive is described wrongly", is_reported,
                      "the verification passes with the corrupt object " + copy);
}

api::AutoRestoreOptions from_drill_archive(restore::RestorePoint point = {}) {
  return {.key = SideCluster::kArchive, .is_archive = true, .point = point};
}

void check_cluster_that_started_empty(DrillSite& drill, const std::string& expected, Rng& rng) {
  SideCluster& later =
      drill.add({.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval}});
  const bool has_data = rng.chance(2, 3);
  if ((has_data && !drill.add_mark(later, "unrelated")) || !drill.wait_for_archive(later)) return;
  later.stop();
  const auto recovered = drill.try_recovery({.flags = {.restore = from_drill_archive()}});
  drill.expect(
      "recovery chose the wrong cluster", has_data ? !recovered : recovered == expected,
      fmt::format("after a cluster that started empty and wrote {}, the recovery of '{}' gave {}",
                  has_data ? "a table" : "nothing", expected, recovered.value_or("a refusal")));
}

}  // namespace

void run_backlog_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.add({.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval}}, true);
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster)) return;
  drill.set_outage(true);
  if (!add_marks(drill, cluster, "backlog", 3, milliseconds(150)) || !cluster.leader()) return;
  const std::size_t leader = *cluster.leader();
  const std::size_t successor = (leader + 1) % cluster.size();
  // The other nodes are asked to compact too, and must keep the backlog.
  cluster.drop_backlog(successor);
  compact_logs(drill, cluster);
  cluster.step_down(leader, successor);
  drill.wait([&] { return cluster.leader() == successor; }, seconds(1));
  // A deposed leader uploads its own entries at once, unless it has restarted.
  if (rng.chance(2, 3)) cluster.crash(leader, {.power = true}, milliseconds(rng.below(20'000)));
  drill.pass(milliseconds(rng.below(1'000)));
  drill.set_outage(false);
  if (!drill.add_mark(cluster, "last") || !drill.wait_for_archive(cluster)) return;
  const std::span<const DrillMark> marks = drill.written(cluster);
  for (std::size_t count = 2; count <= marks.size(); ++count)
    if (!expect_restorable(drill, marks.first(count), "after a leader lacked the backlog")) return;
}

void run_gap_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.add({.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval}});
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster)) return;
  drill.set_outage(true);
  // The leader keeps the first objects in memory when it compacts its log.
  if (!add_marks(drill, cluster, "backlog", 4, 2 * kDrillClockSkew)) return;
  for (std::size_t i = 0; i < cluster.size(); ++i) cluster.drop_backlog(i);
  compact_logs(drill, cluster);
  drill.set_outage(false);
  if (!drill.add_mark(cluster, "last") || !wait_until_restorable(drill, cluster, "after a gap"))
    return;
  const std::span<const DrillMark> marks = drill.written(cluster);
  bool has_gap = false;
  for (std::size_t count = 2; count < marks.size() - 1; ++count) {
    const DrillMark& mark = marks[count - 1];
    const WallTime time{mark.acknowledged.unix_ms + (kDrillClockSkew / milliseconds(1))};
    for (const restore::RestorePoint& point :
         {restore::RestorePoint{.index = mark.index}, restore::RestorePoint{.time = time}}) {
      const auto restored = restore_marks(drill, {.point = point});
      has_gap = has_gap || (point.index && !restored);
      drill.expect(kWrongState, !restored || restored == mark_names(marks.first(count)),
                   fmt::format("after a gap, a restore to the {} of {} gave {}",
                               point.time ? "time" : "index", mark.table, restored_text(restored)));
    }
  }
  drill.expect(
      "archive is described wrongly", !has_gap || has_verification_problem(drill),
      "the verification passes although a commit between two histories cannot be restored");
}

void run_resumed_base_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  drill.store().options().latency_max = milliseconds(30);
  SideCluster& cluster = drill.add(
      {.archive = node::ArchivePolicy{
           .interval = kDrillArchiveInterval, .base_interval = seconds(1), .part_pages = 2}});
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster)) return;
  // The writes go on until the second base has some parts, or all.
  const bool has_all_parts = rng.chance(1, 2);
  std::uint64_t objects_left = has_all_parts ? 1 : rng.between(1, 4);
  std::string last_key;
  drill.observe([&](std::size_t, const std::string& key, const SimStore::Object*) {
    if (objects_left == 0 || !key.contains(has_all_parts ? "/base-" : "/part-")) return;
    --objects_left;
    last_key = key;
  });
  for (int number = 0; number < 40 && objects_left > 0; ++number) {
    if (!drill.add_mark(cluster, std::to_string(number))) break;
    drill.wait([&objects_left] { return objects_left == 0; }, milliseconds(80));
  }
  drill.observe(nullptr);
  cluster.crash(cluster.leader().value_or(0), {}, milliseconds(50));
  // This stands for a crash just before the last request.
  if (has_all_parts) drill.store().objects().erase(last_key);
  if (!drill.add_mark(cluster, "last") || !drill.wait_for_archive(cluster)) return;
  drill.pass(seconds(2));
  const std::span<const DrillMark> marks = drill.written(cluster);
  for (std::size_t count = std::max<std::size_t>(marks.size(), 7) - 5; count <= marks.size();
       ++count)
    if (!expect_restorable(drill, marks.first(count), "after a base was resumed")) return;
  drill.expect("archive is described wrongly", !has_verification_problem(drill),
               "the verification fails after a base was resumed");
}

void run_damage_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  // The leader inspects the archive four times in a retention period.
  SideCluster& cluster =
      drill.add({.archive = node::ArchivePolicy{
                     .interval = kDrillArchiveInterval, .retention = seconds(6), .part_pages = 2}});
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster) ||
      !add_marks(drill, cluster, "later", 3, 2 * kDrillArchiveInterval) ||
      !drill.wait_for_archive(cluster))
    return;
  drill.pass(milliseconds(rng.below(3'000)));
  using enum node::ObjectKind;
  const node::ObjectKind kind = rng.chance(2, 3) ? log : rng.chance(2, 3) ? part : base;
  const std::span<const DrillMark> marks = drill.written(cluster);
  const std::vector<std::string> keys = keys_to_damage(drill, kind, marks[1].index);
  const std::string key =
      rng.chance(1, 2) ? keys.at(keys.size() - 1) : keys[rng.below(keys.size())];
  if (kind == log && !expect_spare_copy_reported(drill, key)) return;
  const bool deletes = rng.chance(1, 3);
  const std::string situation =
      fmt::format("after {} was {}", key, deletes ? "deleted" : "corrupted");
  drill.store().objects().at(key).bytes.back() ^= 1;
  if (deletes) drill.store().objects().erase(key);
  // Nothing in the archive shows that its last log object existed.
  const bool is_evident = !deletes || kind != log || key != keys.back();
  if (is_evident && !drill.expect("archive is described wrongly", has_verification_problem(drill),
                                  "the verification passes " + situation))
    return;
  if (rng.chance(1, 2)) restart_cluster(cluster);
  if (!wait_until_restorable(drill, cluster, situation) || !drill.wait_for_archive(cluster)) return;
  const auto from = cluster.archive(*cluster.leader()).restorable_from;
  for (std::size_t count = 2; count <= marks.size(); ++count)
    if (from && marks[count - 1].acknowledged > *from &&
        !expect_restorable(drill, marks.first(count), "within restorable_from, " + situation))
      return;
}

void run_read_back_drill(const BackupSite& site, Rng rng) {
  const Duration retention = seconds(rng.between(3, 6));
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster = drill.add(
      {.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval, .retention = retention}});
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster)) return;
  drill.pass(2 * retention);
  // Retention may verify the base once more, before it deletes the log that precedes it.
  constexpr std::uint64_t kDownloadsMax = 4;
  for (const std::string& key : keys_to_damage(drill, node::ObjectKind::part, {})) {
    const std::uint64_t downloads = drill.store().objects().at(key).downloads;
    drill.expect("archive downloads too often", downloads >= 1 && downloads <= kDownloadsMax,
                 fmt::format("{} was read {} times in two retention periods", key, downloads));
  }
}

void run_retention_drill(const BackupSite& site, Rng rng) {
  constexpr Duration kRetention = seconds(2);
  constexpr Duration kPause = milliseconds(300);
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.add({.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval,
                                                .base_interval = seconds(1),
                                                .retention = kRetention}});
  if (!drill.add_mark(cluster, "first") || !drill.wait_for_archive(cluster)) return;
  bool will_damage = rng.chance(2, 3);
  drill.observe([&](std::size_t, const std::string& key, const SimStore::Object*) {
    if (!key.contains("/base-") || !std::exchange(will_damage, false)) return;
    const std::string part = keys_to_damage(drill, node::ObjectKind::part, {}).back();
    drill.store().objects().at(part).bytes.back() ^= 1;
  });
  for (int number = 0; number < 16; ++number) {
    if (!drill.add_mark(cluster, std::to_string(number))) break;
    drill.pass(kPause);
    const std::span<const DrillMark> marks = drill.written(cluster);
    const WallTime start{drill.wall().unix_ms - ((kRetention - kDrillClockSkew) / milliseconds(1))};
    const auto oldest =
        std::ranges::upper_bound(marks.subspan(1), start, {}, &DrillMark::acknowledged);
    if (oldest + 1 < marks.end() &&
        !expect_restorable(drill, {marks.begin(), oldest + 1}, "within the retention period"))
      break;
  }
  drill.observe(nullptr);
}

void run_restore_point_drill(const BackupSite& site, Rng rng) {
  constexpr std::size_t kMarks = 4;
  constexpr Duration kPause = 2 * kDrillClockSkew;
  DrillSite drill(site, rng.derive("drill"));
  const bool was_enforced = rng.chance(1, 2);
  // One upload spans several marks, and the change of the setting.
  SideCluster& cluster =
      drill.add({.foreign_keys = was_enforced, .archive = node::ArchivePolicy{}});
  if (!drill.wait_for_archive(cluster)) return;
  const std::size_t first_changed = rng.between(1, 2);
  for (std::size_t number = 0; number < kMarks; ++number) {
    if (number == first_changed && !drill.set_foreign_keys(cluster, !was_enforced)) return;
    if (!drill.add_mark(cluster, std::to_string(number))) return;
    drill.pass(kPause);
  }
  if (!drill.wait_for_archive(cluster)) return;
  cluster.stop();

  const std::span<const DrillMark> marks = drill.written(cluster);
  const std::size_t chosen = rng.below(kMarks - 1);
  restore::RestorePoint point{.index = marks[chosen].index};
  if (rng.chance(1, 2))
    point = {
        .time = WallTime{marks[chosen].acknowledged.unix_ms + (kDrillClockSkew / milliseconds(1))}};
  const bool is_enforced = chosen < first_changed ? was_enforced : !was_enforced;
  SideCluster& restored =
      drill.add({.foreign_keys = !is_enforced, .flags = {.restore = from_drill_archive(point)}});
  const std::string expected = mark_names(marks.first(chosen + 1));
  const auto got = drill.marks(restored);
  if (!got ||
      !drill.expect(kWrongState, got == expected,
                    fmt::format("-auto-restore with the {} of '{}' gave '{}'",
                                point.time ? "time" : "index", expected, *got)) ||
      !drill.expect_foreign_keys(restored, is_enforced))
    return;
  restored.stop();

  if (rng.chance(1, 2)) return check_cluster_that_started_empty(drill, mark_names(marks), rng);
  api::AutoRestoreOptions absent = from_drill_archive();
  const std::uint64_t choice = rng.below(3);
  if (choice == 0) absent.point.index = marks.back().index + 100;
  if (choice == 1) absent.point.time = drill.wall();
  if (choice == 2) absent.history = "ffffffff";
  const auto recovered = drill.try_recovery({.flags = {.restore = absent}});
  drill.expect("ready without the backup", !recovered,
               fmt::format("-auto-restore gave '{}' for a point or history that the archive lacks",
                           recovered.value_or("")));
}

void run_old_disks_drill(const BackupSite& site, Rng rng) {
  constexpr const char* kKey = "old-disks/db.sqlite";
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster = drill.add(
      {.flags = {.backup = api::BackupOptions{.key = kKey, .interval = milliseconds(500)}},
       .archive = node::ArchivePolicy{.interval = kDrillArchiveInterval}});
  if (!drill.add_mark(cluster, "common") || !drill.wait_for_archive(cluster) ||
      !drill.marks(cluster))
    return;
  cluster.stop();
  cluster.save_disks();
  cluster.start();
  // Either version may reach the higher term.
  if (rng.chance(1, 4) && drill.marks(cluster)) restart_cluster(cluster);
  const std::uint64_t lost_count = rng.between(1, 3);
  if (!add_marks(drill, cluster, "lost", lost_count) || !drill.wait_for_backup(cluster, kKey) ||
      !drill.wait_for_archive(cluster))
    return;
  const std::string history = cluster.archive(*cluster.leader()).history;
  const std::vector<DrillMark> lost = drill.written(cluster);
  cluster.stop();
  drill.pass(2 * kDrillClockSkew);
  const LogIndex lost_end = end_of_archive(drill);

  cluster.restore_disks();
  drill.written(cluster).resize(1);
  drill.set_outage(true);
  cluster.start();
  if (rng.chance(1, 2) && drill.marks(cluster)) restart_cluster(cluster);
  // With as many writes, the log can end with the same index and term as the archive.
  if (!add_marks(drill, cluster, "new",
                 std::array{lost_count, std::uint64_t{0}, lost_count + 2}[rng.below(3)]))
    return;
  drill.set_outage(false);
  const std::string situation = "after a start from old disks";
  if (!wait_until_restorable(drill, cluster, situation) || !drill.add_mark(cluster, "last") ||
      !wait_until_restorable(drill, cluster, situation) || !drill.wait_for_backup(cluster, kKey) ||
      !expect_restorable(drill, lost, situation, history))
    return;
  const std::span<const DrillMark> marks = drill.written(cluster);
  const auto unnamed = restore_marks(drill, {.point = {.index = marks.back().index}});
  drill.expect(
      kWrongState, marks.back().index <= lost_end ? !unnamed : unnamed == mark_names(marks),
      fmt::format("{}, the first history ends at index {}, and a restore to index {} gave {}",
                  situation, lost_end.value, marks.back().index.value, restored_text(unnamed)));
  const bool is_kept = std::ranges::any_of(drill.store().objects(), [&lost](const auto& each) {
    return each.first.starts_with(kKey) && marks_in(each.second.bytes) == mark_names(lost);
  });
  drill.expect("good backup lost", is_kept,
               "a cluster on old disks replaced its newer backup without a copy");
}

void run_forked_history_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster =
      drill.add({.archive = node::ArchivePolicy{.interval = kDrillArchiveInterval}});
  if (!drill.add_mark(cluster, "common") || !drill.marks(cluster) ||
      !drill.wait_for_archive(cluster))
    return;
  cluster.stop();
  cluster.save_disks();
  // The copies run one after the other, and neither sees the objects of the other.
  const SimStore::Objects common = drill.store().objects();
  SimStore::Objects merged;
  LogIndex both_written;
  for (const char* const copy : {"left", "right"}) {
    drill.store().objects() = common;
    cluster.restore_disks();
    cluster.start();
    if (!drill.add_mark(cluster, copy) || !drill.wait_for_archive(cluster)) return;
    cluster.stop();
    both_written = std::max(both_written, drill.written(cluster).back().index);
    merged.merge(drill.store().objects());
  }
  drill.store().objects() = merged;
  const auto restored = restore_marks(drill, {.point = {.index = both_written}});
  drill.expect(
      kWrongState, !restored,
      "two copies of a cluster wrote different entries to one archive, and a restore gave " +
          restored_text(restored));
}

}  // namespace lockstep::sim
