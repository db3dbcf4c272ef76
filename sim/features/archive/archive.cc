#include "sim/features/archive/archive.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "node/archive/cluster_marks.h"
#include "node/archive/settings_record.h"
#include "node/archive/target.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/features/archive/archive_damage.h"
#include "sim/features/archive/archive_oracle.h"
#include "sim/features/archive/late_appends.h"
#include "sim/features/archive/restore_oracle.h"
#include "sim/features/archive/writer_oracle.h"
#include "sim/features/backup/restore_drills.h"
#include "sim/machine/store/object_store.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kArchiveCheckInterval = milliseconds(700);
constexpr Duration kArchiveCatchUpBound = seconds(60);
constexpr std::string_view kTwinCluster = "ffffffffffffffffffffffffffffffff";

std::optional<node::ObjectName> archive_name_of(std::string_view key) {
  return node::parse_object_name(key.substr(std::string_view(kArchivePrefix).size()));
}

std::optional<node::SettingsRecord> settings_record_of(std::string_view key) {
  return node::parse_settings_record(key.substr(std::string_view(kArchivePrefix).size()));
}

node::ArchivePolicy draw_archive_policy(Rng& rng) {
  return {.interval = milliseconds(rng.between(50, 600)),
          .base_interval = milliseconds(rng.between(500, 10'000)),
          .retention = milliseconds(rng.between(500, 20'000)),
          .part_pages = 1U << rng.between(2, 8),
          .log_object_bytes = std::uint64_t{1} << rng.between(13, 22),
          // This stands for a disk without room, and makes gaps.
          .backlog_bytes_max = rng.derive("backlog").chance(1, 3)
                                   ? rng.derive("bytes").between(1, 100'000)
                                   : UINT64_MAX};
}

}  // namespace

struct SimArchive::Bucket {
  Bucket(World& world_in, const node::ArchivePolicy& policy_in, SimStore::Options options)
      : world(world_in),
        policy(policy_in),
        store(world.queue(), world.trace(), world.rng().derive("archive store"), options),
        oracle(world.violations(), store, damage, world.rng().derive("archive oracle")),
        writers(world, policy, damage) {
    store.observe(std::bind_front(&Bucket::observe, this));
  }

  void observe(std::size_t number, const std::string& key, const SimStore::Object* next) {
    changed = true;
    damage.replaced(key.substr(std::string_view(kArchivePrefix).size()));
    if (next != nullptr && key.contains(".cloned-"))
      world.violations().report(world.now(), "archive is described wrongly",
                                fmt::format("{} stored {}, although the cluster has no clone",
                                            world.machine(number).name(), key));
    if (const auto record = settings_record_of(key); record && next == nullptr)
      oracle.deleted(*record);
    const auto parsed = archive_name_of(key);
    if (!parsed) return;  // It is a mark or a record.
    const node::ObjectName& name = *parsed;
    const Machine& machine = world.machine(number);
    if (next == nullptr) {
      oracle.deleted(name);
      return writers.deleted(world.now(), machine, name);
    }
    if (damages_bases && name.kind == node::ObjectKind::base) damage_part_of(name);
    writers.uploaded(world.now(), machine, name, next->bytes);
    if (has_twin) add_twin(name, *next);
  }

  // The second cluster writes the same objects under its own ID, and never deletes any.
  void add_twin(node::ObjectName name, SimStore::Object object) {
    const std::string body = node::decode_object(to_string(name), object.bytes).value();
    name.history.replace(0, kTwinCluster.size(), kTwinCluster);
    object.bytes = node::encode_object(to_string(name), body);
    store.objects()[kArchivePrefix + to_string(name)] = object;
    if (name.kind != node::ObjectKind::base || std::exchange(has_twin_announced, true)) return;
    object.bytes = fmt::format("{} {}\n", kTwinCluster, name.time.unix_ms + 1000);
    writers.expect_extra_base();
    world.queue().after(seconds(1), [this, object] {
      store.objects()[kArchivePrefix + std::string(node::kLastClusterMark)] = object;
    });
  }

  // Retention would replace the earlier bases by this new one, if it were intact.
  void damage_part_of(const node::ObjectName& base) {
    if (!std::exchange(has_base, true) || damages_left == 0 || !world.part<SimArchive>().faulty_)
      return;
    std::vector<std::string> parts;
    for (const auto& [key, object] : store.objects())
      if (const auto name = archive_name_of(key); name && name->kind == node::ObjectKind::part &&
                                                  name->history == base.history &&
                                                  name->writer == base.writer)
        parts.push_back(key);
    if (parts.empty()) return;
    --damages_left;
    const std::string& victim = parts[rng.below(parts.size())];
    world.part<SimArchive>().damage(victim, rng.chance(1, 2));
  }

  // The mark holds no data, so the oracles excuse nothing for this damage.
  void damage_leader_mark() {
    const std::string prefix = std::string(kArchivePrefix) + ".leader-";
    const auto mark = store.objects().lower_bound(prefix);
    if (mark == store.objects().end() || !mark->first.starts_with(prefix)) return;
    std::string& bytes = mark->second.bytes;
    bytes[mark_rng.below(bytes.size())] ^= 1;
  }

  void inject_faults(SimArchive& archive) {
    if (mark_rng.chance(1, 40)) damage_leader_mark();
    if (damages_bases) return;
    if (damages_left == 0 || store.objects().empty() || !rng.chance(1, 8)) return;
    --damages_left;
    const auto victim = std::next(store.objects().begin(),
                                  static_cast<std::ptrdiff_t>(rng.below(store.objects().size())));
    archive.damage(std::string(victim->first), rng.chance(1, 2));
  }

  void check_restores() {
    RestoreOracle::Objects objects;
    for (const auto& [key, object] : store.objects())
      if (!settings_record_of(key))
        objects[key.substr(std::string_view(kArchivePrefix).size())] = object.bytes;
    restores.check(world.now(), objects);
  }

  void keep_checking(SimArchive& archive) {
    world.queue().after(kArchiveCheckInterval, [this, &archive] {
      if (std::exchange(changed, false)) {
        oracle.check(world.now());
        check_restores();
      }
      if (archive.faulty_) inject_faults(archive);
      keep_checking(archive);
    });
  }

  // Whether a restore that names no history must take this one. Among the histories of one cluster
  // it goes by time, and an earlier leader's clock may have been ahead.
  [[nodiscard]] bool is_default_choice(const std::string& history) const {
    WallTime own_oldest{INT64_MAX};
    WallTime others_newest{};
    for (const auto& [key, object] : store.objects()) {
      const auto name = archive_name_of(key);
      if (!name) continue;
      if (!name->history.starts_with(history.substr(0, kTwinCluster.size()))) return false;
      if (name->history == history)
        own_oldest = std::min(own_oldest, name->time);
      else
        others_newest = std::max(others_newest, name->time);
    }
    return others_newest < own_oldest;
  }

  // Precondition: the archive has all that the leader has applied.
  void restore_new_cluster(std::size_t leader) {
    if (!world.swarm().archives || !rng.chance(1, 2)) return;
    const Machine& machine = world.machine(leader);
    const LogIndex archived = machine.node().applied();
    ArchivedCluster original{.prefix = kArchivePrefix,
                             .history = targets.at(leader)->status.history,
                             .query =
                                 "SELECT name, count(*), sum(ncell), sum(payload) FROM dbstat "
                                 "WHERE name IN (SELECT tbl_name FROM sqlite_schema) "
                                 "AND name NOT GLOB 'sqlite_*' GROUP BY name",
                             .response = {}};
    if (oracle.is_newest_state_damaged(original.history) && excluded("damaged archives")) return;
    // The choice of a history reads the marks, and the objects of the other histories.
    if (damage.count() == 0 && is_default_choice(original.history)) original.history.clear();
    const auto response = insist_at_leader(world, {.method = "POST",
                                                   .target = "/db/query?level=linearizable",
                                                   .headers = {{"content-type", "text/plain"}},
                                                   .body = original.query});
    if (!response) return;
    // After a late request or a change of leader, the response need not show the archived state.
    if ((world.leader() != leader || machine.node().applied() != archived) &&
        excluded("archives that change during their last check"))
      return;
    original.response = response->body;
    run_archive_drill({world.queue(), world.trace(), world.violations(), store, calm_swarm().node},
                      original, rng.derive("new cluster"));
  }

  World& world;
  Rng rng = world.rng().derive("archive faults");
  Rng mark_rng = rng.derive("leader mark");
  node::ArchivePolicy policy;
  SimStore store;
  ArchiveDamage damage;
  ArchiveOracle oracle;
  RestoreOracle restores{world.violations(), world.part<LateAppends>(),
                         world.rng().derive("restore oracle")};
  ArchiveWriterOracle writers;
  bool has_twin = false;
  bool has_twin_announced = false;
  unsigned damages_left = 0;
  bool damages_bases = false;
  bool has_base = false;
  bool changed = false;
  std::map<std::size_t, std::unique_ptr<node::ArchiveTarget>> targets;
};

SimArchive::SimArchive(World& world) : world_(world) {}
SimArchive::~SimArchive() = default;

void SimArchive::script(const node::ArchivePolicy& policy) {
  bucket_ = std::make_unique<Bucket>(world_, policy, SimStore::Options{});
}

void SimArchive::configure(std::size_t machine, node::NodeOptions& options) {
  if (!bucket_ && !world_.swarm().archives) return;
  if (!bucket_) {
    Rng rng = world_.rng().derive("archive target");
    node::ArchivePolicy policy = draw_archive_policy(rng);
    // A stop under load lasts half a second, in which a shorter interval would upload the tail
    // anyway.
    if (world_.swarm().kind() == SeedKind::drill) policy.interval = seconds(2);
    // In these seeds, several bases expire during the run.
    const bool damages_bases = rng.derive("damaged bases").chance(1, 4);
    if (damages_bases) {
      policy.base_interval = std::min<Duration>(policy.base_interval, seconds(1));
      policy.retention = std::min<Duration>(policy.retention, seconds(1));
    }
    bucket_ = std::make_unique<Bucket>(world_, policy, SimStore::draw_options(rng));
    bucket_->has_twin = rng.chance(1, 4);
    bucket_->damages_left = rng.chance(1, 4) || damages_bases ? 2 : 0;
    bucket_->damages_bases = damages_bases;
    bucket_->store.set_faulty(faulty_);
    bucket_->keep_checking(*this);
  }
  auto& target = bucket_->targets[machine];
  if (!target) {
    env::StoreWorkers& workers = bucket_->store.connect(
        machine, node::kArchiveWorkers, [this, machine] { return world_.machine(machine).gate(); });
    target = std::make_unique<node::ArchiveTarget>(workers, kArchivePrefix, bucket_->policy);
  }
  options.archive = target.get();
}

void SimArchive::set_faulty(bool faulty) {
  faulty_ = faulty;
  if (bucket_) bucket_->store.set_faulty(faulty);
}

SimStore* SimArchive::store() {
  return bucket_ ? &bucket_->store : nullptr;
}

const node::ArchiveTarget& SimArchive::target(std::size_t machine) const {
  return *bucket_->targets.at(machine);
}

void SimArchive::after_step(const Machine& machine) {
  if (!bucket_) return;
  bucket_->oracle.after_step(machine.node());
  std::vector<const Machine*> all;
  for (std::size_t each = 0; each < world_.size(); ++each) all.push_back(&world_.machine(each));
  bucket_->restores.after_step(machine, all);
  bucket_->writers.after_step(world_.now(), machine, target(machine.number()).status, all);
}

std::function<void()> SimArchive::watch_stop(const Machine& machine) {
  if (!bucket_) return nullptr;
  if (!machine.running() || !target(machine.number()).status.active) return [] {};
  return [this, &machine, began = world_.now(), began_here = machine.clock().now(),
          term = machine.node().core().term(), applied = machine.node().applied()] {
    const bool had_time = machine.clock().now() - began_here < node::kArchiveDrainTimeout();
    if (target(machine.number()).status.active && machine.node().core().term() == term &&
        had_time && bucket_->store.last_fault() + seconds(1) < began)
      bucket_->writers.drained(world_.now(), machine, applied);
  };
}

void SimArchive::drain(std::size_t machine, std::function<void()> done) {
  world_.machine(machine).as_step([this, machine, done](const node::Node&) {
    target(machine).drain([check = watch_stop(world_.machine(machine)), done] {
      check();
      done();
    });
  });
}

void SimArchive::damage(const std::string& key, bool deletes) {
  world_.trace().add("archive damage", deletes);
  const std::string name = key.substr(std::string_view(kArchivePrefix).size());
  bucket_->damage.add(name);
  bucket_->writers.damaged(name);
  std::string& bytes = bucket_->store.objects().at(key).bytes;
  // The header is spared, because a changed version is a newer format and not damage.
  static_assert(excluded("damage to the version of an archive object"));
  constexpr std::size_t kHeaderBytes = 12;
  bytes[bucket_->rng.between(kHeaderBytes, bytes.size() - 1)] ^= 1;
  if (deletes) bucket_->store.objects().erase(key);
}

void SimArchive::finish() {
  if (!bucket_) return;
  world_.violations().judged("archive does not catch up");
  for (const TimePoint end = world_.now() + kArchiveCatchUpBound; world_.now() < end;) {
    if (const auto leader = world_.leader()) {
      const node::Node& node = world_.machine(*leader).node();
      if (bucket_->oracle.check_index(world_.now(), node, node.applied()))
        return bucket_->restore_new_cluster(*leader);
    }
    world_.run_for(bucket_->policy.interval);
    if (world_.violations().any()) return;
  }
  world_.violations().report(world_.now(), "archive does not catch up",
                             "the archive lacks the leader's applied index 60 s after the faults");
}

}  // namespace lockstep::sim
