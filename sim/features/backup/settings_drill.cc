#include "sim/features/backup/settings_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "restore/archive/archive_restore.h"
#include "restore/archive/archived_settings.h"
#include "sim/clients/requests.h"
#include "sim/features/backup/drill_site.h"
#include "sim/machine/store/memory_store.h"

namespace lockstep::sim {
namespace {

constexpr const char* kSettingsBackupKey = "carried/db.sqlite";
constexpr Duration kSettingsBackupInterval = milliseconds(500);
constexpr std::size_t kSettingsRounds = 3;

// By the keys of /settings.
using DrillSettings = std::map<std::string, bool>;

api::Request settings_request(const std::string& body = "") {
  return {
      .method = body.empty() ? "GET" : "POST", .target = "/settings", .headers = {}, .body = body};
}

class SettingsDrill {
 public:
  SettingsDrill(const BackupSite& site, Rng rng)
      : rng_(rng),
        drill_(site, rng.derive("drill")),
        expires_(rng_.chance(1, 3)),
        cluster_(drill_.add(production_shape())) {
    drill_.observe([this](std::size_t, const std::string& key, const SimStore::Object* next) {
      if (next != nullptr && key.contains("/settings/")) ++records_;
    });
  }

  void run() {
    if (!drill_.wait_for_archive(cluster_)) return;
    for (std::size_t round = 0; round < (expires_ ? 3 : 1) * kSettingsRounds; ++round) {
      // Two changes can follow each other without a write.
      if (rng_.chance(1, 4) && !change_setting()) return;
      if (!change_setting() || !drill_.add_mark(cluster_, std::to_string(round))) return;
      at_mark_.push_back(settings_);
      drill_.pass(2 * kDrillClockSkew);
      if (!check_restorable_marks()) return;
    }
    if (!drill_.wait_for_backup(cluster_, kSettingsBackupKey)) return;
    drill_.pass(2 * kSettingsBackupInterval);
    if (!change_setting() || !drill_.marks(cluster_)) return;
    // This covers a new leader's first check, and lets the last base outlive the retention period.
    drill_.pass(seconds(3));
    if (!drill_.wait_for_archive(cluster_)) return;
    cluster_.stop();
    if (!check_restorable_marks() || (rng_.chance(1, 4) && !upgrade_from_old_backup())) return;

    if (!recover({.key = kSettingsBackupKey}, settings_, "the backup")) return;
    api::AutoRestoreOptions archive{.key = SideCluster::kArchive, .is_archive = true};
    if (expires_ || rng_.chance(1, 3)) {
      recover(archive, settings_, "the end of the archive");
      return;
    }
    const std::size_t chosen = rng_.below(kSettingsRounds);
    const DrillMark mark = drill_.written(cluster_).at(chosen);
    // Only the leader of an entry knows its exact time.
    if (has_lost_leader_ || rng_.chance(1, 3))
      archive.point.index = mark.index;
    else
      archive.point.time = {mark.acknowledged.unix_ms + (kDrillClockSkew / milliseconds(1))};
    recover(archive, at_mark_[chosen],
            fmt::format("the {} of {}", archive.point.time ? "time" : "index", mark.table));
  }

 private:
  SideCluster::Shape production_shape() {
    node::ArchivePolicy policy{.interval = milliseconds(rng_.between(100, 1'000))};
    if (expires_) policy.base_interval = policy.retention = seconds(1);
    return {.flags = {.backup = api::BackupOptions{.key = kSettingsBackupKey,
                                                   .interval = kSettingsBackupInterval}},
            .archive = policy};
  }

  // Does what `lockstep restore` does. A mark that retention has left restorable must have kept its
  // settings too.
  bool check_restorable_marks() {
    MemoryStore store;
    for (const auto& [key, object] : drill_.store().objects()) store.objects[key] = object.bytes;
    const restore::ArchiveSource source{.store = store, .prefix = SideCluster::kArchive};
    auto listing = restore::ArchiveListing::read(source, "");
    if (!listing)
      return drill_.expect("archive loses part of its window", false, listing.error().text);
    for (std::size_t i = 0; i < at_mark_.size(); ++i) {
      const LogIndex index = drill_.written(cluster_).at(i).index;
      MemoryFile file;
      const auto restored =
          restore::restore_from_archive(source, *listing, {.point = {.index = index}}, file);
      if (!restored) continue;  // It has expired, or is not archived yet.
      const restore::ArchivedSettings found =
          restore::find_archived_settings(source, listing->histories(), restored->history, index)
              .value();
      const std::string names = found.settings ? found.settings->names() : "unknown";
      const bool is_right = std::ranges::all_of(at_mark_[i], [&](const auto& setting) {
        return setting.first == "foreign_keys" ? restored->origin.foreign_keys == setting.second
                                               : names.contains(setting.first) == setting.second;
      });
      if (!drill_.expect("restored cluster has other settings",
                         is_right && found.settings && found.warning.empty(),
                         fmt::format("index {} had the settings {}, but the archive gives: {}. {}",
                                     index.value, at_mark_[i], names, found.warning)))
        return false;
    }
    return true;
  }

  // Release 0.7.0 omits the last field of the label. The upgraded cluster must replace that backup.
  bool upgrade_from_old_backup() {
    std::string& label = drill_.store().objects().at(kSettingsBackupKey).label.cluster;
    label.resize(label.rfind('.'));
    cluster_.start();
    has_lost_leader_ = true;
    if (!drill_.marks(cluster_)) return false;
    drill_.pass(seconds(3));
    cluster_.stop();
    return true;
  }

  bool change_setting() {
    auto& [name, is_on] =
        *std::next(settings_.begin(), static_cast<std::ptrdiff_t>(rng_.below(settings_.size())));
    is_on = !is_on;
    const std::uint64_t records = records_;
    if (!drill_.ask(cluster_, settings_request(fmt::format(R"({{"{}":{}}})", name, is_on)), true))
      return false;
    const std::uint64_t fault = rng_.below(8);
    if (fault < 2) drill_.pass_with_faults(seconds(1));
    // The record is stored, and the log object after it is not.
    if (fault == 2) drill_.wait([&] { return records_ > records; }, seconds(1));
    if (const auto leader = cluster_.leader(); leader && (fault == 2 || fault == 3)) {
      cluster_.crash(*leader, {.power = rng_.chance(1, 2)}, milliseconds(50));
      has_lost_leader_ = true;
    }
    // The leader must then find the settings without the entry that has changed them.
    if (const auto leader = cluster_.leader(); leader && fault == 4)
      cluster_.send(*leader, http_request("POST", "/snapshot?trailing_logs=1"),
                    [](const std::optional<std::string>&) {});
    return true;
  }

  bool recover(const api::AutoRestoreOptions& restore, DrillSettings expected,
               const std::string& source) {
    SideCluster::Shape shape{.foreign_keys = rng_.chance(1, 2), .flags = {.restore = restore}};
    if (rng_.chance(1, 4)) {
      shape.version_max = static_cast<wire::ClusterVersion>(rng_.between(1, 3));
      expected["check_vectors"] = false;
      if (shape.version_max == 1U)
        expected["stream_foreign_keys"] = expected["concurrent_transactions"] = false;
    }
    const auto check = [this, expected, source](const std::optional<std::string>& body) {
      for (const auto& [name, is_on] : expected)
        if (body)
          drill_.expect("restored cluster has other settings",
                        body->contains(fmt::format(R"("{}":{})", name, is_on)),
                        fmt::format("{} was {} at {}, but a recovered node has {}", name, is_on,
                                    source, *body));
    };
    drill_.store().set_faulty(rng_.chance(1, 2));
    SideCluster& recovered = drill_.add(shape);
    recovered.on_ready = [&recovered, check](std::size_t index) {
      recovered.send(index, settings_request(), check);
    };
    drill_.wait([&recovered] { return recovered.leader().has_value(); }, seconds(2));
    drill_.pass(milliseconds(rng_.below(150)));
    if (const auto leader = recovered.leader(); leader && rng_.chance(1, 2))
      recovered.crash(*leader, {.power = rng_.chance(1, 2)}, milliseconds(50));
    drill_.set_outage(false);
    const auto body = drill_.ask(recovered, settings_request(), true);
    check(body);
    recovered.stop();
    return body.has_value();
  }

  Rng rng_;
  DrillSite drill_;
  const bool expires_;  // Retention deletes objects during the drill.
  SideCluster& cluster_;
  DrillSettings settings_{{"check_vectors", false},
                          {"concurrent_transactions", false},
                          {"foreign_keys", false},
                          {"stream_foreign_keys", false}};
  std::vector<DrillSettings> at_mark_;
  std::uint64_t records_ = 0;  // Settings records that have reached the bucket.
  bool has_lost_leader_ = false;
};

}  // namespace

void run_settings_drill(const BackupSite& site, Rng rng) {
  SettingsDrill(site, rng).run();
}

}  // namespace lockstep::sim
