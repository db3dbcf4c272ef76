#include "sim/features/backup/identity_drills.h"

#include <algorithm>

#include "sim/features/backup/drill_site.h"
#include "sim/machine/disk/log_layout.h"

namespace lockstep::sim {
namespace {

constexpr const char* kIdentityBackup = "identity/db.sqlite";
constexpr Rule kWrongIdentity = "recovery chose the wrong cluster";
// It covers an election, the pause after failed requests, and two checks by each cluster.
constexpr Duration kIdentitySettling = seconds(4);

SideCluster::Shape archiving_shape() {
  return {.flags = {.restore =
                        api::AutoRestoreOptions{.key = SideCluster::kArchive, .is_archive = true}},
          .archive = node::ArchivePolicy{.interval = milliseconds(100)}};
}

SideCluster::Shape uploading_shape(bool has_timestamps) {
  return {.flags = {.backup = api::BackupOptions{.key = kIdentityBackup,
                                                 .interval = milliseconds(500),
                                                 .timestamp = has_timestamps},
                    .restore = api::AutoRestoreOptions{.key = kIdentityBackup,
                                                       .timestamp = has_timestamps}}};
}

bool warns_of_clone(const SideCluster& cluster, const SideCluster::Shape& shape) {
  const std::optional<std::size_t> leader = cluster.leader();
  if (!leader) return false;
  const std::string warning = shape.archive ? cluster.archive(*leader).warning
                                            : cluster.process(*leader).backup()->health().warning;
  return warning.contains("two clusters with the ID");
}

// Nullopt stands for a refusal.
bool expect_recovery(DrillSite& drill, const SideCluster::Shape& shape,
                     const std::optional<std::string>& expected, const std::string& situation) {
  const auto recovered = drill.try_recovery({.flags = {.restore = shape.flags.restore}});
  return drill.expect(kWrongIdentity, recovered == expected,
                      situation + ", the recovery gave " + recovered.value_or("a refusal") +
                          " instead of " + expected.value_or("a refusal"));
}

// This clone's log continues the history that production began after it had noticed the first.
bool run_later_clone(DrillSite& drill, const SideCluster::Shape& shape, SideCluster& production,
                     Rng& rng) {
  production.save_disks();
  // Its leader then chooses a history before it has announced itself.
  if (rng.chance(3, 4)) drill.store().options().throttled_key = ".leader-";
  SideCluster& clone = drill.add_clone(shape, production);
  // The outage leaves a write for the next leader, or for a follower, to upload.
  drill.set_outage(true);
  if (!drill.add_mark(clone, "refreshed")) return false;
  if (rng.chance(1, 2)) clone.crash(clone.leader().value_or(0), {}, milliseconds(50));
  drill.set_outage(false);
  drill.pass_with_faults(milliseconds(rng.below(2'000)));
  drill.pass(kIdentitySettling);
  clone.stop();
  return true;
}

}  // namespace

void run_clone_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster::Shape shape =
      rng.chance(2, 3) ? archiving_shape() : uploading_shape(rng.chance(1, 2));
  SideCluster& production = drill.add(shape);
  if (!drill.add_mark(production, "common") || !drill.marks(production)) return;
  drill.pass(seconds(1));
  production.stop();
  production.save_disks();
  production.start();
  if (rng.chance(1, 2) && !drill.add_mark(production, "paid")) return;
  drill.pass(milliseconds(rng.below(2'000)));
  SideCluster& clone = drill.add_clone(shape, production);
  if (!drill.add_mark(clone, "staging")) return;
  // Either cluster may get the higher term.
  SideCluster& crashed = rng.chance(1, 2) ? production : clone;
  if (rng.chance(1, 2)) crashed.crash(crashed.leader().value_or(0), {}, milliseconds(50));
  drill.pass_with_faults(milliseconds(rng.below(2'000)));
  const bool both_warn =
      drill.poll([&] { return warns_of_clone(production, shape) && warns_of_clone(clone, shape); },
                 milliseconds(250), seconds(20));
  if (!drill.expect(kWrongIdentity, both_warn,
                    "a cluster and its clone do not both warn after 20 s"))
    return;
  drill.pass(kIdentitySettling);
  clone.stop();
  if (!expect_recovery(drill, shape, std::nullopt, "beside a clone")) return;

  drill.pass(kIdentitySettling);
  const bool names_history = shape.archive && rng.chance(3, 4);
  if (!names_history)
    std::erase_if(drill.store().objects(), [](const auto& each) {
      return each.first.contains(".cloned-") || each.first.contains(".noticed-");
    });
  drill.pass(kIdentitySettling);
  if (shape.archive && !drill.wait_for_archive(production)) return;
  if (names_history)
    shape.flags.restore->history = production.archive(*production.leader()).history;
  production.stop();
  if (names_history && !run_later_clone(drill, shape, production, rng)) return;
  expect_recovery(
      drill, shape, mark_names(drill.written(production)),
      names_history ? "with production's history" : "after the record of a clone was deleted");
}

void run_late_upload_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  const SideCluster::Shape shape = rng.chance(1, 2) ? archiving_shape() : uploading_shape(false);
  SideCluster& cluster = drill.add(shape);
  if (!drill.add_mark(cluster, "first")) return;
  drill.pass(seconds(2));
  const SimStore::Objects earlier = drill.store().objects();
  cluster.crash(cluster.leader().value_or(0), {}, milliseconds(50));
  if (!drill.add_mark(cluster, "second")) return;
  drill.pass(seconds(2));
  for (const auto& [key, object] : earlier) drill.store().objects()[key] = object;
  drill.pass(kIdentitySettling);
  cluster.stop();
  expect_recovery(drill, shape, mark_names(drill.written(cluster)),
                  "after a deposed leader's late upload");
}

void run_forgotten_history_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster::Shape shape = archiving_shape();
  SideCluster& first = drill.add(shape);
  if (!drill.add_mark(first, "first") || !drill.wait_for_archive(first)) return;
  shape.flags.restore->history =
      first.archive(*first.leader()).history.substr(0, rng.between(8, 41));
  // The first base may be later than the write, whose own index then cannot be restored.
  const LogIndex archived = first.archive(*first.leader()).archived;
  first.stop();
  SideCluster& second = drill.add(shape);
  if (!drill.add_mark(second, "second") || !drill.wait_for_archive(second)) return;
  second.stop();
  if (!expect_recovery(drill, shape, std::nullopt, "with the history of a predecessor")) return;
  shape.flags.restore->point.index = archived;
  expect_recovery(drill, shape, "mark_first", "with that history and an index");
}

void run_damaged_record_drill(const BackupSite& site, Rng rng) {
  DrillSite drill(site, rng.derive("drill"));
  SideCluster& cluster = drill.add(uploading_shape(false));
  if (cluster.size() > 1 || !drill.add_mark(cluster, "first") ||
      !drill.wait_for_backup(cluster, kIdentityBackup))
    return;
  drill.pass(milliseconds(100));
  if (rng.chance(1, 2) && !drill.add_mark(cluster, "second")) return;
  drill.set_outage(true);
  drill.pass(milliseconds(100));
  cluster.send(0, {.method = "POST", .target = "/snapshot", .headers = {}, .body = ""},
               [](const std::optional<std::string>&) {});
  drill.pass(milliseconds(200));
  cluster.stop();
  drill.set_outage(false);
  std::vector<StoredBatch> batches = stored_batches(cluster.disk(0));
  std::erase_if(batches, [](const StoredBatch& each) { return !each.has_membership; });
  const StoredBatch& record = batches.at(batches.size() - 1);
  cluster.disk(0).flip_bit(record.file, record.offset + rng.below(record.header.body_bytes), 2);
  // The second start follows another record.
  for (const char* const mark : {"third", "fourth"}) {
    cluster.start();
    if (!drill.add_mark(cluster, mark) || !drill.wait_for_backup(cluster, kIdentityBackup)) return;
    drill.pass(milliseconds(100));
    cluster.stop();
  }
}

}  // namespace lockstep::sim
