#include "sim/features/backup/drill_site.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "api/backup/backup_names.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/backup_oracle.h"

namespace lockstep::sim {
namespace {

constexpr const char* kMarksQuery =
    "SELECT coalesce(group_concat(name ORDER BY name), '') AS marks FROM sqlite_schema "
    "WHERE name GLOB 'mark_*'";

// Returns what follows `prefix` in a response, or "".
std::string text_after(const std::string& body, std::string_view prefix) {
  const std::size_t at = body.find(prefix);
  return at == std::string::npos ? "" : body.substr(at + prefix.size());
}

}  // namespace

std::string mark_names(std::span<const DrillMark> marks) {
  std::vector<std::string> names;
  for (const DrillMark& mark : marks) names.push_back(mark.table);
  std::ranges::sort(names);
  return fmt::to_string(fmt::join(names, ","));
}

std::string marks_in(const std::string& file) {
  const auto rows = SqliteFile(file.starts_with("SQLite") ? file : gunzip_of(file).value_or(""))
                        .rows(kMarksQuery);
  return rows.empty() ? "" : rows[0][0];
}

DrillSite::DrillSite(const BackupSite& outer, Rng rng)
    : rng_(rng),
      began_(outer.queue.now()),
      store_(queue_, outer.trace, rng.derive("bucket"), {.failures_per_100 = 10}),
      site_{queue_, outer.trace, outer.violations, store_, outer.node} {
  store_.set_faulty(false);
  store_.observe([this](std::size_t client, const std::string& key, const SimStore::Object* next) {
    if (next != nullptr) check_upload(client, key, *next);
    if (observer_) observer_(client, key, next);
  });
}

// A name with a suffix holds the copy of another writer's backup.
void DrillSite::check_upload(std::size_t client, const std::string& key,
                             const SimStore::Object& object) {
  if (!key.ends_with("db.sqlite") || object.bytes.starts_with("LSCRYPT1")) return;
  const api::BackupLabel label = api::decode_label(object.label);
  const std::string found = marks_in(object.bytes);
  for (const auto& cluster : clusters_) {
    if (client < cluster->store_client(0) || client >= cluster->store_client(cluster->size()))
      continue;
    for (const DrillMark& mark : written(*cluster)) {
      const bool is_present = ("," + found + ",").contains("," + mark.table + ",");
      expect(
          "backup differs from the committed state",
          mark.index <= label.index ? is_present : !is_present || label.state.id.ends_with('+'),
          fmt::format("{} is labelled with index {} and has '{}', but {} was created at index {}",
                      key, label.index.value, found, mark.table, mark.index.value));
    }
  }
}

DrillSite::~DrillSite() {
  for (const auto& cluster : clusters_) cluster->stop();
}

WallTime DrillSite::wall() const {
  return {SideCluster::kWallStart.unix_ms + (queue_.now().time_since_epoch() / milliseconds(1))};
}

SideCluster& DrillSite::add(SideCluster::Shape shape, bool needs_peers) {
  SideCluster& cluster = create(std::move(shape), needs_peers || rng_.chance(1, 3) ? 3U : 1U);
  cluster.start();
  return cluster;
}

SideCluster& DrillSite::add_clone(SideCluster::Shape shape, const SideCluster& source) {
  SideCluster& cluster = create(std::move(shape), source.size());
  cluster.stop();
  cluster.restore_disks(source);
  cluster.start();
  return cluster;
}

SideCluster& DrillSite::create(SideCluster::Shape shape, std::size_t voters) {
  shape.voters = voters;
  shape.bootstraps_together = true;
  shape.store_client += 3 * clusters_.size();
  clusters_.push_back(std::make_unique<SideCluster>(site_, std::move(shape),
                                                    rng_.derive("cluster", clusters_.size())));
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

bool DrillSite::poll(const std::function<bool()>& condition, Duration step, Duration bound) {
  for (Duration waited{}; waited < bound && !site_.violations.any(); waited += step) {
    if (condition()) return true;
    pass(step);
  }
  return condition();
}

void DrillSite::set_outage(bool is_down) {
  store_.set_faulty(is_down);
  store_.fail_until(is_down ? kNever : TimePoint{});
}

void DrillSite::pass(Duration span) {
  wait([] { return false; }, span);
}

void DrillSite::pass_with_faults(Duration span) {
  store_.set_faulty(true);
  pass(span);
  set_outage(false);
  // A request that has failed may still take effect.
  pass(milliseconds(100));
}

std::optional<std::string> DrillSite::ask(SideCluster& cluster, const api::Request& request,
                                          bool needs_ready) {
  struct Outcome {
    std::optional<std::string> body;
    bool is_answered = false;
  };
  const auto outcome = std::make_shared<Outcome>();
  for (const TimePoint end = queue_.now() + kRestoreDrillBound;
       !outcome->body && queue_.now() < end && !site_.violations.any();) {
    if (!wait([&] { return needs_ready ? cluster.is_ready() : cluster.leader().has_value(); }))
      break;
    outcome->is_answered = false;
    cluster.send(*cluster.leader(), request, [outcome](std::optional<std::string> body) {
      outcome->is_answered = true;
      if (body) outcome->body = std::move(body);
    });
    wait([&outcome] { return outcome->is_answered; }, seconds(1));
    if (!outcome->body) pass(milliseconds(30));
  }
  expect("no progress", outcome->body.has_value(),
         fmt::format("a new cluster does not serve {} {}; the last exit was: {}", request.target,
                     request.body, cluster.last_exit()));
  return outcome->body;
}

std::optional<std::string> DrillSite::ask(SideCluster& cluster, const std::string& path,
                                          const std::string& sql) {
  return ask(cluster, SideCluster::statement(path, sql), true);
}

std::optional<std::string> DrillSite::ask(const std::string& path, const std::string& sql) {
  return ask(*clusters_.back(), path, sql);
}

bool DrillSite::add_mark(SideCluster& cluster, const std::string& mark) {
  const std::string table = "mark_" + mark;
  api::Request request = SideCluster::statement(
      "/db/execute?raft_index", fmt::format("CREATE TABLE IF NOT EXISTS {}(v)", table));
  // The response to a retry then has the index of the attempt that succeeded.
  request.headers.emplace_back("idempotency-key", fmt::format("drill {}", ++requests_));
  const auto body = ask(cluster, request, false);
  if (!body) return false;
  const LogIndex index{std::stoull(text_after(*body, R"("raft_index":)"))};
  written(cluster).push_back({.table = table, .index = index, .acknowledged = wall()});
  return true;
}

std::optional<std::string> DrillSite::marks(SideCluster& cluster) {
  const auto body = ask(cluster, "/db/query?level=linearizable", kMarksQuery);
  if (!body) return std::nullopt;
  const std::string rest = text_after(*body, R"([[")");
  return rest.substr(0, rest.find('"'));
}

bool DrillSite::set_foreign_keys(SideCluster& cluster, bool is_enforced) {
  const std::string body = fmt::format(R"({{"foreign_keys":{}}})", is_enforced);
  return ask(cluster, {.method = "POST", .target = "/settings", .headers = {}, .body = body}, true)
      .has_value();
}

bool DrillSite::expect_foreign_keys(SideCluster& cluster, bool is_enforced) {
  const auto body =
      ask(cluster, {.method = "GET", .target = "/settings", .headers = {}, .body = ""}, true);
  return body && expect("restored cluster has other settings",
                        body->contains(fmt::format(R"("foreign_keys":{})", is_enforced)),
                        fmt::format("its source had foreign_keys = {}, but /settings gives {}",
                                    is_enforced, *body));
}

std::string DrillSite::stored_marks(const std::string& key) const {
  const auto found = store_.objects().find(key);
  return found == store_.objects().end() ? "" : marks_in(found->second.bytes);
}

bool DrillSite::wait_for_backup(const SideCluster& cluster, const std::string& key) {
  const std::string expected = mark_names(written(cluster));
  const bool is_stored = poll([&] { return stored_marks(key) == expected; }, milliseconds(250));
  return expect(
      "commit not backed up in time", is_stored,
      fmt::format("{} has '{}' instead of '{}' after 60 s", key, stored_marks(key), expected));
}

bool DrillSite::wait_for_archive(const SideCluster& cluster) {
  // A drill waits until the leader reports that all is archived. The restores that follow check
  // that.
  static_assert(excluded("the status of a drill's archive"));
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

bool DrillSite::expect(PlacedRule rule, bool holds, const std::string& otherwise) {
  site_.violations.judged(rule);
  if (!holds) {
    std::string text = otherwise;
    for (const auto& cluster : clusters_) text += cluster->state_line();
    site_.violations.report(began_, rule, std::move(text));
  }
  return !site_.violations.any();
}

}  // namespace lockstep::sim
