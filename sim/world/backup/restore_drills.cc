#include "sim/world/backup/restore_drills.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim {
namespace {

constexpr Duration kRestoreDrillBound = seconds(60);
constexpr Duration kTimestampInterval = seconds(1);
constexpr char kTimestampedKey[] = "stamped/db.sqlite";

class RestoreDrill {
 public:
  RestoreDrill(const BackupSite& outer, Rng rng)
      : rng_(rng),
        began_(outer.queue.now()),
        store_(queue_, outer.trace, rng.derive("bucket"), {.failures_per_100 = 10}),
        site_{queue_, outer.trace, outer.violations, store_, outer.node} {
    store_.set_faulty(false);
  }
  ~RestoreDrill() {
    for (const auto& cluster : clusters_) cluster->stop();
  }
  RestoreDrill(const RestoreDrill&) = delete;
  RestoreDrill& operator=(const RestoreDrill&) = delete;

  SimStore& store() { return store_; }

  // It replaces the previous cluster.
  SideCluster& start(const BackupFlags& flags, bool needs_peers = false) {
    if (!clusters_.empty()) clusters_.back()->stop();
    const SideCluster::Shape shape{.voters = needs_peers || rng_.chance(1, 3) ? 3U : 1U,
                                   .bootstraps_together = true,
                                   .flags = flags};
    clusters_.push_back(
        std::make_unique<SideCluster>(site_, shape, rng_.derive("cluster", clusters_.size())));
    clusters_.back()->start();
    return *clusters_.back();
  }

  bool wait(const std::function<bool()>& condition, Duration bound) {
    const TimePoint end = queue_.now() + bound;
    while (!condition() && !site_.violations.any() && queue_.next_time() <= end) queue_.step();
    if (!condition() && !site_.violations.any()) queue_.advance(end);
    return condition();
  }
  void pass(Duration span) {
    wait([] { return false; }, span);
  }

  // Sends the statement to the leader until it succeeds. Nullopt: it is reported as no progress.
  std::optional<std::string> ask(const std::string& path, const std::string& sql) {
    SideCluster& cluster = *clusters_.back();
    const auto body = std::make_shared<std::optional<std::string>>();
    for (const TimePoint end = queue_.now() + kRestoreDrillBound;
         !*body && queue_.now() < end && !site_.violations.any();) {
      if (!wait([&cluster] { return cluster.is_ready(); }, kRestoreDrillBound)) break;
      cluster.send(*cluster.leader(), path, sql, [body](const std::string& got) { *body = got; });
      wait([&body] { return body->has_value(); }, seconds(1));
    }
    expect("no progress", body->has_value(),
           fmt::format("a new cluster does not serve {}; the last exit was: {}", sql,
                       cluster.last_exit()));
    return *body;
  }

  void expect_restored(const api::AutoRestoreOptions& restore, const std::string& query,
                       const std::string& expected) {
    store_.set_faulty(rng_.chance(1, 2));
    SideCluster& cluster = start({.restore = restore});
    wait([&cluster] { return cluster.leader().has_value(); }, seconds(2));
    pass(milliseconds(rng_.below(100)));
    const bool loses_power = rng_.chance(1, 2);
    if (cluster.leader() && rng_.chance(1, 2))
      cluster.crash(*cluster.leader(), {.power = loses_power}, milliseconds(50));
    store_.set_faulty(false);
    const auto got = ask("/db/query?level=linearizable", query);
    expect("ready without the backup", !got || got == expected,
           fmt::format("a cluster that was restored from {} has {:.300} instead of {:.300}",
                       restore.key, got.value_or(""), expected));
  }

  bool expect(Rule rule, bool holds, const std::string& otherwise) {
    site_.violations.judged(rule);
    if (!holds) site_.violations.report(began_, rule, otherwise);
    return !site_.violations.any();
  }

 private:
  Rng rng_;
  const TimePoint began_;  // On the run's own time line.
  EventQueue queue_;
  SimStore store_;
  const BackupSite site_;
  std::vector<std::unique_ptr<SideCluster>> clusters_;
};

}  // namespace

void run_timestamp_drill(const BackupSite& site, Rng rng) {
  constexpr int kMarks = 3;
  RestoreDrill drill(site, rng.derive("drill"));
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
  RestoreDrill drill(site, rng.derive("drill"));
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
  RestoreDrill drill(site, rng.derive("drill"));
  drill.store().objects() = site.store.objects();
  for (auto& [key, object] : drill.store().objects()) object.created = {};
  drill.expect_restored(
      {.key = original.prefix, .is_archive = rng.chance(1, 2), .history = original.history},
      original.query, original.response);
}

}  // namespace lockstep::sim
