#include "sim/features/backup/choice_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "api/backup/backup_names.h"
#include "restore/archive/verify.h"
#include "sim/features/backup/drill_site.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Rule kWrongCluster = "recovery chose the wrong cluster";
constexpr Duration kStagingRetention = seconds(2);
// It exceeds the difference between the clocks of two side clusters.
constexpr Duration kBetweenClusters = milliseconds(500);
// The bucket tells the requests of the restore-only copy from others by this number.
constexpr std::size_t kHarmlessCopyClient = 1'000;

class StagingDrill {
 public:
  StagingDrill(const BackupSite& site, Rng rng) : rng_(rng), site_(site, rng.derive("drill")) {
    if (rng_.chance(1, 2)) shape_.key_file = fmt::format("{:064x}", rng_.next());
    site_.store().options().incomplete_listings_per_100 = 20;
    site_.observe([this](std::size_t client, const std::string& key, const auto*) {
      site_.expect(kWrongCluster, client < kHarmlessCopyClient,
                   "a staging copy that has only -auto-restore changed production's " + key);
    });
  }

  void run() {
    if (rng_.chance(1, 2) && !run_predecessor()) return;
    SideCluster& production = site_.add(shape_);
    if (!site_.add_mark(production, "production") || !site_.wait_for_archive(production)) return;
    const auto expected = site_.marks(production);
    const std::string id = cluster_id(production);
    if (!expected || !check_harmless_copy(*expected)) return;

    SideCluster* copy = rng_.chance(1, 2) ? start_copy() : start_copies_during_outage(production);
    if (copy == nullptr || !wait_for_notice(production) || !outlast_retention(*copy)) return;
    if (!check_verification(cluster_id(*copy))) return;
    production.stop();
    const auto recovered = site_.try_recovery(restore_only());
    // -auto-restore may refuse to choose if a staging copy wrote last, but must never take the
    // wrong data.
    if (!site_.expect(kWrongCluster,
                      recovered ? recovered == expected : excluded("refused recoveries"),
                      fmt::format("the recovery of an idle production with {} gave {}", *expected,
                                  recovered.value_or(""))))
      return;
    copy->stop();
    check_successor(id);
  }

 private:
  static std::string cluster_id(const SideCluster& cluster) {
    return to_string(cluster.machine(0).node().core().membership().cluster);
  }

  [[nodiscard]] SideCluster::Shape restore_only() const {
    SideCluster::Shape shape = shape_;
    shape.archive.reset();
    return shape;
  }

  bool run_predecessor() {
    SideCluster& cluster = site_.add(shape_);
    if (!site_.add_mark(cluster, "predecessor") || !site_.wait_for_archive(cluster)) return false;
    cluster.stop();
    site_.pass(kBetweenClusters);
    return true;
  }

  bool check_harmless_copy(const std::string& expected) {
    SideCluster::Shape shape = restore_only();
    shape.store_client = kHarmlessCopyClient;
    SideCluster& copy = site_.add(shape);
    const auto got = site_.marks(copy);
    if (!got || !site_.add_mark(copy, "harmless")) return false;
    site_.pass(seconds(1));
    copy.stop();
    return site_.expect(kWrongCluster, got == expected,
                        fmt::format("a staging copy of {} has {}", expected, *got));
  }

  SideCluster* start_copy() {
    site_.pass(kBetweenClusters);
    SideCluster& copy = site_.add(shape_);
    site_.pass_with_faults(milliseconds(rng_.below(1'500)));
    if (const auto leader = copy.leader(); leader && rng_.chance(1, 2))
      copy.crash(*leader, {}, milliseconds(50));
    return site_.add_mark(copy, "staging") && site_.wait_for_archive(copy) ? &copy : nullptr;
  }

  // The second copy hides the first one's announcement.
  SideCluster* start_copies_during_outage(SideCluster& production) {
    production.stop();
    SideCluster* first = start_copy();
    SideCluster* second = first != nullptr ? start_copy() : nullptr;
    if (second == nullptr) return nullptr;
    second->stop();
    production.start();
    return first;
  }

  bool wait_for_notice(SideCluster& production) {
    if (const auto leader = production.leader(); leader && rng_.chance(1, 2))
      production.crash(*leader, {}, milliseconds(50));
    site_.pass_with_faults(milliseconds(rng_.below(1'000)));
    const bool has_noticed = site_.wait([&production] {
      const auto leader = production.leader();
      return leader && !production.archive(*leader).warning.empty();
    });
    return site_.expect(kWrongCluster, has_noticed,
                        "production shows no warning 60 s after a copy began to share its archive");
  }

  bool outlast_retention(SideCluster& copy) {
    constexpr Duration kPause = milliseconds(400);
    for (int number = 0; number < 3 * kStagingRetention / kPause; ++number) {
      if (!site_.add_mark(copy, fmt::format("test{}", number))) return false;
      site_.pass(kPause);
    }
    return site_.wait([&copy] { return copy.is_ready(); });
  }

  bool check_verification(const std::string& copy) {
    MemoryStore stored;
    for (const auto& [key, object] : site_.store().objects()) stored.objects[key] = object.bytes;
    api::EncryptedStore store(
        stored, simulated_encryption(std::make_shared<std::string>(shape_.key_file), rng_));
    MemoryFile scratch;
    const WallTime window_start{site_.wall().unix_ms - (kStagingRetention / milliseconds(1))};
    const auto verdict = restore::verify_archive({.store = store, .prefix = SideCluster::kArchive},
                                                 "", window_start, scratch);
    return site_.expect(kWrongCluster,
                        !verdict || !verdict->problems.empty() || verdict->cluster != copy,
                        "the verification passed by checking the staging copy " + copy);
  }

  // The operator names production once. The next recovery needs no choice.
  void check_successor(const std::string& production) {
    site_.pass(kBetweenClusters);
    SideCluster::Shape chosen = shape_;
    chosen.flags.restore->history = production;
    SideCluster& successor = site_.add(chosen);
    if (!site_.add_mark(successor, "successor") || !site_.wait_for_archive(successor)) return;
    const auto expected = site_.marks(successor);
    successor.stop();
    if (!expected) return;
    const auto recovered = site_.try_recovery(restore_only());
    site_.expect(kWrongCluster, recovered == expected && !expected->contains("staging"),
                 fmt::format("the recovery of production's successor with {} gave {}", *expected,
                             recovered.value_or("a refusal")));
  }

  Rng rng_;
  SideCluster::Shape shape_{
      .flags = {.restore =
                    api::AutoRestoreOptions{.key = SideCluster::kArchive, .is_archive = true}},
      .archive = node::ArchivePolicy{.interval = milliseconds(200),
                                     .base_interval = seconds(1),
                                     .retention = kStagingRetention}};
  DrillSite site_;
};

}  // namespace

void run_staging_drill(const BackupSite& site, Rng rng) {
  StagingDrill(site, rng).run();
}

void run_shared_backup_drill(const BackupSite& site, Rng rng) {
  constexpr const char* kKey = "shared/db.sqlite";
  // It covers an election, the pause after failed requests, and a check by each cluster.
  constexpr Duration kSettling = seconds(3);
  DrillSite drill(site, rng.derive("drill"));
  const bool has_timestamps = rng.chance(1, 2);
  const BackupFlags flags{
      .backup =
          api::BackupOptions{
              .key = kKey, .interval = milliseconds(500), .timestamp = has_timestamps},
      .restore = api::AutoRestoreOptions{.key = kKey, .timestamp = has_timestamps}};
  SideCluster& production = drill.add({.flags = flags});
  if (!drill.add_mark(production, "production")) return;
  drill.pass(kSettling);
  const auto expected = drill.marks(production);
  SideCluster& copy = drill.add({.flags = flags});
  if (!expected || !drill.add_mark(copy, "staging")) return;
  drill.pass_with_faults(milliseconds(rng.below(2'000)));
  drill.pass(kSettling);
  const bool is_copy_last = has_timestamps || rng.chance(2, 3);
  (is_copy_last ? production : copy).stop();
  drill.pass(kSettling);
  (is_copy_last ? copy : production).stop();
  const auto recovered = drill.try_recovery({.flags = {.restore = flags.restore}});
  drill.expect(kWrongCluster,
               recovered ? recovered == expected : is_copy_last && excluded("refused recoveries"),
               fmt::format("after a staging copy shared its backups, the recovery of {} gave {}",
                           *expected, recovered.value_or("a refusal")));
  if (is_copy_last || recovered != expected) return;
  // The copy outlives production, and must not make production's successor look like a copy.
  SideCluster& successor = drill.add({.flags = flags});
  if (!drill.add_mark(successor, "successor")) return;
  drill.pass(kSettling);
  copy.start();
  drill.pass(kSettling);
  copy.stop();
  drill.pass(kSettling);
  successor.stop();
  const auto again = drill.try_recovery({.flags = {.restore = flags.restore}});
  drill.expect(kWrongCluster, again == "mark_production,mark_successor",
               "the recovery of production's successor gave " + again.value_or("a refusal"));
}

void run_clock_drill(const BackupSite& site, Rng rng, bool may_list) {
  constexpr const char* kKey = "clock/db.sqlite";
  constexpr Duration kMaxAge = seconds(1);
  DrillSite drill(site, rng.derive("drill"));
  SimStore& store = drill.store();
  store.options().may_list = may_list;
  // Uncompressed backups show their marks.
  SideCluster& cluster = drill.start(
      {.backup = api::BackupOptions{
           .key = kKey, .interval = milliseconds(500), .no_compress = true, .timestamp = true}});
  const auto backup_with = [&store](const std::string& mark) {
    return std::ranges::find_if(store.objects(), [&mark](const auto& each) {
      return each.second.bytes.contains("mark_" + mark);
    });
  };
  const auto back_up = [&](const std::string& mark) {
    if (!drill.add_mark(cluster, mark)) return false;
    drill.pass_with_faults(milliseconds(rng.below(1'000)));
    for (int look = 0; look < 40 && backup_with(mark) == store.objects().end(); ++look)
      drill.pass(milliseconds(500));
    // The next backup gets a name in another second.
    drill.pass(kMaxAge + milliseconds(500));
    return drill.expect("commit not backed up in time", backup_with(mark) != store.objects().end(),
                        fmt::format("mark_{} is in no timestamped backup after 20 s", mark));
  };
  const Duration ahead = rng.chance(1, 2) ? Duration(std::chrono::days(400))
                                          : Duration(seconds(rng.between(200, 7'200)));
  const auto passes_as_fresh = [&](const std::string& mark) {
    const auto& [name, object] = *backup_with(mark);
    return restore::check_age(name, api::decode_label(object.label).time, drill.wall(), kMaxAge)
        .has_value();
  };
  const auto expect_old = [&](const std::string& mark) {
    // An upload that timed out may have taken effect. Its retry then replaces the backup that
    // back_up() saw, so the age counts from the last write to the bucket.
    const TimePoint old_at = backup_with(mark)->second.created + kMaxAge + kDrillClockSkew;
    if (drill.now() < old_at && passes_as_fresh(mark)) drill.pass(old_at - drill.now());
    return drill.expect("backup status is wrong", !passes_as_fresh(mark),
                        fmt::format("{} passes for less than 1 s old, although it is older",
                                    backup_with(mark)->first));
  };
  if (!back_up("before") || !expect_old("before")) return;
  cluster.jump_wall(ahead);
  if (!back_up("ahead") || !expect_old("ahead")) return;
  cluster.jump_wall(-ahead);
  if (!may_list || rng.chance(1, 2)) {
    cluster.stop();
    cluster.start();
  }
  if (!back_up("after")) return;
  const auto expected = drill.marks(cluster);
  cluster.stop();
  if (!expected) return;

  store.options().may_list = true;
  const bool has_time_come = rng.chance(1, 2);
  const auto recovered = drill.try_recovery(
      {.flags = {.restore = api::AutoRestoreOptions{.key = kKey, .timestamp = true}},
       .wall_offset = has_time_come ? 2 * ahead : Duration{}});
  // Then nothing shows any more that the clock was wrong, and a refusal is right.
  const bool may_refuse = has_time_come && !may_list && excluded("refused recoveries");
  drill.expect("good backup lost", recovered ? recovered == expected : may_refuse,
               fmt::format("after a clock ran ahead, the recovery of {} gave {}", *expected,
                           recovered.value_or("a refusal")));
}

}  // namespace lockstep::sim
