#include "sim/features/backup/key_drill.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "sim/features/backup/drill_site.h"

namespace lockstep::sim {
namespace {

constexpr const char* kKeyedBackup = "keyed/db.sqlite";
constexpr std::string_view kKeyedFolder = "keyed/";
// It covers an election, and the pause after failed requests.
constexpr Duration kRotationBound = seconds(15);

// The layout is that of docs/reference/formats.md#encrypted-objects.
std::string printed_key_id(std::string_view little_endian) {
  std::string text;
  for (const char byte : little_endian)
    text.insert(0, fmt::format("{:02x}", static_cast<unsigned char>(byte)));
  return text;
}

std::string key_id_of(const SimStore::Object& object) {
  return object.bytes.starts_with("LSCRYPT1") ? printed_key_id(object.bytes.substr(8, 8)) : "";
}

struct DrillKey {
  explicit DrillKey(Rng rng) {
    std::array<unsigned char, 32> bytes{};
    for (unsigned char& byte : bytes) byte = static_cast<unsigned char>(rng.next());
    line = fmt::format("{:02x}\n", fmt::join(bytes, ""));
    constexpr std::string_view kPurpose = "lockstep key id";
    std::array<unsigned char, 32> digest{};
    CHECK(HMAC(EVP_sha256(), bytes.data(), static_cast<int>(bytes.size()),
               reinterpret_cast<const unsigned char*>(kPurpose.data()), kPurpose.size(),
               digest.data(), nullptr) != nullptr);
    id = printed_key_id(std::string(digest.begin(), digest.begin() + 8));
  }

  std::string line;
  std::string id;
};

class KeyDrill {
 public:
  KeyDrill(const BackupSite& site, Rng rng)
      : rng_(rng),
        has_timestamps_(rng_.chance(1, 2)),
        site_(site, rng.derive("drill")),
        // Only an election or a new key makes the leader upload a backup.
        cluster_(
            site_.add({.flags = {.backup = api::BackupOptions{.key = kKeyedBackup,
                                                              .interval = std::chrono::hours(1),
                                                              .no_compress = true,
                                                              .timestamp = has_timestamps_}},
                       .archive = node::ArchivePolicy{.interval = milliseconds(200),
                                                      .base_interval = seconds(3),
                                                      .retention = seconds(6)},
                       .key_file = old_.line})) {
    site_.observe([this](std::size_t, const std::string& key, const SimStore::Object* next) {
      if (next == nullptr) return;
      site_.expect("backup readable without its key",
                   !key_id_of(*next).empty() && !next->bytes.contains("mark_"),
                   key + " was stored without encryption");
    });
  }

  void run() {
    if (!site_.add_mark(cluster_, "first") || !site_.wait_for_archive(cluster_)) return;
    restart();
    if (!expect_backup_with(old_) || !rotate() || !retire_old_key()) return;
    if (warn_on_follower() && start_with_stray_key()) give_up_lost_keys();
  }

 private:
  void restart() {
    cluster_.stop();
    cluster_.start();
  }

  [[nodiscard]] std::set<std::string> stored_keys(std::string_view prefix,
                                                  std::string_view part = "") {
    std::set<std::string> ids;
    for (const auto& [key, object] : site_.store().objects())
      // No restore reads the content of a settings record.
      if (key.starts_with(prefix) && key.contains(part) && !key.contains("/settings/"))
        ids.insert(key_id_of(object));
    return ids;
  }

  // The backup that a restore takes, or null.
  SimStore::Object* newest_backup() {
    SimStore::Object* newest = nullptr;
    for (auto& [key, object] : site_.store().objects())
      if (key.starts_with(kKeyedFolder) && key.ends_with("db.sqlite")) newest = &object;
    return newest;
  }

  // The conditions read the whole bucket, so they are not checked after every event.
  bool poll(const std::function<bool()>& condition) {
    return site_.poll(condition, milliseconds(250), kRotationBound);
  }

  bool expect_backup_with(const DrillKey& key) {
    const bool is_uploaded =
        poll([&] { return newest_backup() != nullptr && key_id_of(*newest_backup()) == key.id; });
    return site_.expect(
        "commit not backed up in time", is_uploaded,
        fmt::format("the newest backup does not have the key {} after 15 s", key.id));
  }

  bool rotate() {
    cluster_.set_keys(old_.line + new_.line);
    site_.pass(milliseconds(1'200));
    if (rng_.chance(1, 2)) {
      cluster_.set_keys(new_.line + old_.line);
      site_.pass_with_faults(milliseconds(rng_.below(2'000)));
    } else {
      for (std::size_t node = 0; node < cluster_.size(); ++node) {
        cluster_.set_keys(node, new_.line + old_.line);
        site_.pass(milliseconds(rng_.below(1'500)));
        if (const auto leader = cluster_.leader(); leader && rng_.chance(1, 3))
          cluster_.crash(*leader, {}, milliseconds(50));
      }
    }
    const bool has_base =
        poll([this] { return stored_keys(SideCluster::kArchive, "/base-").contains(new_.id); });
    return site_.expect("archive does not catch up", has_base,
                        "no base has the new key 15 s after a rotation") &&
           expect_backup_with(new_);
  }

  // The operator removes the old key from the file as soon as the archive's status allows it.
  bool retire_old_key() {
    std::vector<std::string> needed;
    for (int number = 0; number < 60 && needed != std::vector{new_.id}; ++number) {
      if (!site_.add_mark(cluster_, fmt::format("n{}", number))) return false;
      site_.pass(milliseconds(500));
      const auto leader = cluster_.leader();
      if (!leader || !cluster_.archive(*leader).keys.is_complete) continue;
      needed = cluster_.archive(*leader).keys.needed();
      const auto stored = stored_keys(SideCluster::kArchive, "-00000000");
      if (!site_.expect("backup status is wrong", std::ranges::includes(needed, stored),
                        fmt::format("the archive reports that it needs the keys {}, but has {}",
                                    needed, stored)))
        return false;
    }
    if (!site_.expect("backup status is wrong", needed == std::vector{new_.id},
                      fmt::format("the archive still needs {} five retention periods after a "
                                  "rotation to {}",
                                  needed, new_.id)))
      return false;
    const bool is_right = poll([&] {
      const node::KeyReport report = backup_health().keys;
      needed = report.needed();
      return report.is_complete && std::ranges::equal(needed, stored_keys(kKeyedFolder));
    });
    cluster_.set_keys(new_.line);
    return site_.expect("backup status is wrong", is_right,
                        fmt::format("the backups are reported to need the keys {}, but have {}",
                                    needed, stored_keys(kKeyedFolder)));
  }

  [[nodiscard]] api::BackupHealth backup_health() const {
    const auto leader = cluster_.leader();
    return leader ? cluster_.process(*leader).backup()->health() : api::BackupHealth{};
  }

  bool warn_on_follower() {
    if (cluster_.size() == 1 || !site_.wait_for_archive(cluster_)) return true;
    const std::size_t follower = (*cluster_.leader() + 1) % cluster_.size();
    const auto warnings = [&] {
      return static_cast<int>(cluster_.archive(follower).warning.contains(new_.id)) +
             static_cast<int>(
                 cluster_.process(follower).backup()->health().warning.contains(new_.id));
    };
    cluster_.set_keys(follower, stray_.line);
    if (rng_.chance(1, 2)) cluster_.crash(follower, {}, milliseconds(50));
    site_.pass(milliseconds(200));
    site_.expect("backup status is wrong", poll([&] { return warnings() == 2; }),
                 "a follower does not warn that its key file lacks the leader's key");
    cluster_.set_keys(follower, new_.line);
    return site_.expect("backup status is wrong", poll([&] { return warnings() == 0; }),
                        "a follower still warns after its key file was corrected");
  }

  bool start_with_stray_key() {
    if (!site_.wait_for_archive(cluster_)) return false;
    cluster_.stop();
    const std::string good = newest_backup()->bytes;
    cluster_.set_keys(stray_.line);
    cluster_.start();
    site_.pass_with_faults(milliseconds(rng_.below(2'500)));
    if (!expect_backup_with(stray_)) return false;
    const bool is_kept = std::ranges::any_of(
        site_.store().objects(), [&good](const auto& each) { return each.second.bytes == good; });
    if (!site_.expect("good backup lost", is_kept,
                      "a leader with another key replaced a backup that it cannot decrypt"))
      return false;
    // The report must not depend on the memory of the process that kept the backup.
    if (rng_.chance(1, 2)) restart();
    return site_.expect("backup status is wrong",
                        poll([this] { return backup_health().warning.contains(new_.id); }),
                        "the leader does not report the backup that it cannot decrypt");
  }

  void give_up_lost_keys() {
    if (!site_.add_mark(cluster_, "after_the_loss")) return;
    const std::string keys = fmt::format("{}# lost {}\n# lost {}\n", stray_.line, old_.id, new_.id);
    cluster_.set_keys(keys);
    site_.pass_with_faults(milliseconds(rng_.below(2'000)));
    if (!site_.wait_for_archive(cluster_) ||
        !site_.expect("backup status is wrong",
                      poll([this] { return !backup_health().warning.contains(new_.id); }),
                      "the leader still warns of a key that was declared lost"))
      return;
    const auto expected = site_.marks(cluster_);
    cluster_.stop();
    if (!expected) return;
    const BackupFlags flags{
        .restore = api::AutoRestoreOptions{.key = SideCluster::kArchive, .is_archive = true}};
    const auto recovered = site_.try_recovery({.flags = flags, .key_file = keys});
    if (!site_.expect("ready without the backup", recovered == expected,
                      fmt::format("after a lost key, the recovery of {} gave {}", *expected,
                                  recovered.value_or("a refusal"))))
      return;
    // A wrong key is a mistake in the configuration, which "continue_on_failure" does not cover.
    const api::AutoRestoreOptions restore{.key = kKeyedBackup,
                                          .continue_on_failure = rng_.chance(1, 2),
                                          .timestamp = has_timestamps_};
    const auto without_key = site_.try_recovery(
        {.flags = {.restore = restore}, .key_file = rng_.chance(1, 2) ? old_.line : ""});
    site_.expect("backup readable without its key", !without_key,
                 "a cluster without the backup's key started with " + without_key.value_or(""));
    check_tampering(keys);
  }

  // Most bytes of the backup are unused space, in which the checks of a load see no change.
  void check_tampering(const std::string& keys) {
    std::string& bytes = newest_backup()->bytes;
    if (rng_.chance(1, 2))
      bytes[rng_.below(bytes.size())] ^= 1;
    else
      bytes.resize(bytes.size() - rng_.between(1, 32));
    const api::AutoRestoreOptions restore{.key = kKeyedBackup, .timestamp = has_timestamps_};
    const auto recovered = site_.try_recovery({.flags = {.restore = restore}, .key_file = keys});
    site_.expect("ready without the backup", !recovered,
                 "a cluster started although its encrypted backup had been changed");
  }

  Rng rng_;
  const bool has_timestamps_;
  const DrillKey old_{rng_.derive("old key")};
  const DrillKey new_{rng_.derive("new key")};
  const DrillKey stray_{rng_.derive("stray key")};
  DrillSite site_;
  SideCluster& cluster_;
};

}  // namespace

void run_key_drill(const BackupSite& site, Rng rng) {
  KeyDrill(site, rng).run();
}

}  // namespace lockstep::sim
