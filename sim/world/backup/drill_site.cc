#include "sim/world/backup/drill_site.h"

#include <fmt/format.h>

#include <utility>

namespace lockstep::sim {

DrillSite::DrillSite(const BackupSite& outer, Rng rng)
    : rng_(rng),
      began_(outer.queue.now()),
      store_(queue_, outer.trace, rng.derive("bucket"), {.failures_per_100 = 10}),
      site_{queue_, outer.trace, outer.violations, store_, outer.node} {
  store_.set_faulty(false);
}

DrillSite::~DrillSite() {
  for (const auto& cluster : clusters_) cluster->stop();
}

WallTime DrillSite::wall() const {
  return {SideCluster::kWallStart.unix_ms + (queue_.now().time_since_epoch() / milliseconds(1))};
}

SideCluster& DrillSite::add(SideCluster::Shape shape, bool needs_peers) {
  shape.voters = needs_peers || rng_.chance(1, 3) ? 3U : 1U;
  shape.bootstraps_together = true;
  clusters_.push_back(std::make_unique<SideCluster>(site_, std::move(shape),
                                                    rng_.derive("cluster", clusters_.size())));
  clusters_.back()->start();
  return *clusters_.back();
}

SideCluster& DrillSite::start(const BackupFlags& flags, bool needs_peers) {
  if (!clusters_.empty()) clusters_.back()->stop();
  return add({.flags = flags}, needs_peers);
}

bool DrillSite::wait(const std::function<bool()>& condition, Duration bound) {
  const TimePoint end = queue_.now() + bound;
  while (!condition() && !site_.violations.any() && queue_.next_time() <= end) queue_.step();
  if (!condition() && !site_.violations.any()) queue_.advance(end);
  return condition();
}

void DrillSite::pass(Duration span) {
  wait([] { return false; }, span);
}

void DrillSite::pass_with_faults(Duration span) {
  store_.set_faulty(true);
  pass(span);
  store_.set_faulty(false);
  store_.fail_until({});
  // A request that has failed may still take effect.
  pass(milliseconds(100));
}

std::optional<std::string> DrillSite::ask(SideCluster& cluster, const std::string& path,
                                          const std::string& sql) {
  const auto body = std::make_shared<std::optional<std::string>>();
  for (const TimePoint end = queue_.now() + kRestoreDrillBound;
       !*body && queue_.now() < end && !site_.violations.any();) {
    if (!wait([&cluster] { return cluster.is_ready(); })) break;
    cluster.send(*cluster.leader(), path, sql, [body](const std::string& got) { *body = got; });
    wait([&body] { return body->has_value(); }, seconds(1));
  }
  expect("no progress", body->has_value(),
         fmt::format("a new cluster does not serve {}; the last exit was: {}", sql,
                     cluster.last_exit()));
  return *body;
}

std::optional<std::string> DrillSite::ask(const std::string& path, const std::string& sql) {
  return ask(*clusters_.back(), path, sql);
}

bool DrillSite::add_mark(SideCluster& cluster, const std::string& mark) {
  return ask(cluster, "/db/execute", fmt::format("CREATE TABLE IF NOT EXISTS mark_{}(v)", mark))
      .has_value();
}

std::optional<std::string> DrillSite::marks(SideCluster& cluster) {
  return ask(cluster, "/db/query?level=linearizable",
             "SELECT group_concat(name ORDER BY name) AS marks FROM sqlite_schema "
             "WHERE name GLOB 'mark_*'");
}

bool DrillSite::wait_for_archive(const SideCluster& cluster) {
  std::string error;
  const bool has_caught_up = wait([&] {
    const auto leader = cluster.leader();
    if (!leader) return false;
    const node::ArchiveStatus& status = cluster.archive(*leader);
    error = status.error;
    return status.base_time && status.archived >= cluster.machine(*leader).node().applied();
  });
  return expect("archive does not catch up", has_caught_up,
                "the archive of a drill lacks a base or a commit after 60 s: " + error);
}

std::optional<std::string> DrillSite::try_recovery(const SideCluster::Shape& shape) {
  SideCluster& cluster = add(shape);
  wait([&cluster] { return cluster.is_ready() || !cluster.last_exit().empty(); });
  auto found = cluster.last_exit().empty() ? marks(cluster) : std::nullopt;
  cluster.stop();
  return found;
}

void DrillSite::expect_restored(const api::AutoRestoreOptions& restore, const std::string& query,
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

bool DrillSite::expect(Rule rule, bool holds, const std::string& otherwise) {
  site_.violations.judged(rule);
  if (!holds) site_.violations.report(began_, rule, otherwise);
  return !site_.violations.any();
}

}  // namespace lockstep::sim
