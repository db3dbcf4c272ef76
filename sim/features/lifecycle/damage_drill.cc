#include "sim/features/lifecycle/damage_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/final/healed_requests.h"
#include "sim/machine/disk/log_layout.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Duration kDamageDrillBound = seconds(90);
// The manual promises one second. The rest allows for slow clocks and disks.
constexpr Duration kDamageDrillIdle = seconds(5);
constexpr int kDamageDrillElections = 8;

class DamageDrill {
 public:
  DamageDrill(World& world, const LastBatchDamage& damage, Rng rng)
      : world_(world), damage_(damage), victim_(world.machine(damage.victim)), rng_(rng) {}

  void run() {
    if (!converge()) return;
    auto watch = [this](std::size_t machine, Promise promise) {
      if (machine == damage_.victim && promise == Promise::vote) check_vote();
    };
    const Subscription watching = world_.on_promise.subscribe(watch);
    // A node that has lost the end of its log is left out of a recovery.
    const bool is_repairable = damage_.harm < LastBatchDamage::Harm::zeroed_extent;
    if (damage_.forces_recovery && is_repairable)
      damage_and_recover();
    else
      damage_bare_quorum();
    for (std::size_t i = 0; i < world_.size(); ++i) world_.start_machine(i);
    converge();
  }

 private:
  void damage_bare_quorum() {
    const std::size_t voters = world_.swarm().nodes;
    const std::size_t first = rng_.below(voters - 1);
    std::vector<std::size_t> lagging;
    for (std::size_t i = 0; i < (voters - 1) / 2; ++i)
      lagging.push_back((damage_.victim + 1 + ((first + i) % (voters - 1))) % voters);
    for (const std::size_t each : lagging) world_.crash(each, {}, std::nullopt);
    if (!write() || !end_victim()) return;
    kill_all();
    harm_last_batch();
    world_.violations().judged("damaged node voted");
    world_.start_machine(damage_.victim);
    for (const std::size_t each : lagging) world_.start_machine(each);
    world_.run_for(kDamageDrillElections * world_.swarm().node.raft.election_timeout);
  }

  // A recovery commits nothing until every node takes part. So the other nodes first snapshot their
  // whole logs, and can then repair the victim whether or not they have compacted them.
  void damage_and_recover() {
    if (!write() || !converge()) return;
    const LogIndex last = victim_.node().core().last_index();
    const auto others_have_snapshots = [&] {
      for (std::size_t i = 0; i < world_.size(); ++i) {
        const Machine& other = world_.machine(i);
        if (i != damage_.victim && (!other.running() || other.node().status().durable < last))
          return false;
      }
      return true;
    };
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (i != damage_.victim)
        world_.machine(i).as_step([](node::Node& node) { node.snapshot({}, nullptr); });
    if (!world_.run_until(others_have_snapshots, kDamageDrillIdle) || !log_ends_at(last)) return;
    kill_all();
    harm_last_batch();
    world_.recover_all(std::vector<Duration>(world_.size(), milliseconds(1)));
    await([this] {
      for (std::size_t i = 0; i < world_.size(); ++i)
        if (world_.machine(i).peers_file()) return false;
      return true;
    });
    // A node that has renamed peers.json, but not yet synced its vote file, would take a second
    // such file for the first recovery.
    if (excluded("a second forced recovery before the end of the first is durable"))
      world_.run_for(seconds(1));
  }

  // Returns whether a write was acknowledged.
  bool write() {
    // The batch of a large write takes several blocks, which needs a large segment.
    const bool is_large =
        world_.swarm().node.log.segment_bytes >= (128U << 10U) && rng_.derive("size").chance(2, 3);
    const char* const value = is_large ? "randomblob(9000)" : "1";
    const api::Request request{
        .method = "POST",
        .target = "/db/execute?transaction&raft_index",
        .headers = {{"content-type", "application/json"}},
        .body = fmt::format(R"j(["CREATE TABLE IF NOT EXISTS damage_drill(v)",)j"
                            R"j("INSERT INTO damage_drill VALUES({})"])j",
                            value)};
    auto response = insist_at_leader(world_, request);
    if (!response) return false;
    const Answer answer = read_answer({.fate = Fate::answered, .response = std::move(*response)});
    acknowledged_ = LogIndex{answer.raft_index.value()};
    return victim_.running();
  }

  // Returns false if the victim's log did not stay idle.
  bool end_victim() {
    using enum LastBatchDamage::Ending;
    // The manual promises to notice a zeroed extent only a second after its last commit.
    const bool must_rest = damage_.harm == LastBatchDamage::Harm::zeroed_extent;
    if (damage_.ending == kill && !must_rest) return true;
    if (damage_.ending == power_loss_when_idle || must_rest) {
      const LogIndex last = victim_.node().core().last_index();
      world_.run_for(must_rest ? seconds(1) : kDamageDrillIdle);
      if (!log_ends_at(last)) return false;
    } else if (damage_.ending == power_loss_after_stop) {
      world_.stop(damage_.victim, false, std::nullopt);
      if (!await([this] { return victim_.gate() == nullptr; })) return false;
    } else {
      cut_power();
      world_.start_machine(damage_.victim);
    }
    cut_power();
    return !world_.violations().any();
  }

  void harm_last_batch() {
    SimDisk& disk = victim_.disk();
    const std::vector<StoredBatch> batches = stored_batches(disk);
    if (batches.empty()) return;  // The log was reset at a snapshot.
    const StoredBatch& last = batches.back();
    // From here on, the victim may repair itself, and copies of its disk need not open.
    world_.expect_difference(damage_.victim);
    const std::uint64_t offset =
        last.offset + rng_.below(storage::kBatchHeaderBytes + last.header.body_bytes);
    world_.trace().emit(EventKind::fault, "corrupt", damage_.victim,
                        {{"file", last.file}, {"offset", offset}});
    const std::uint64_t extent = storage::batch_bytes(last.header) + storage::kBlockBytes;
    switch (damage_.harm) {
      using enum LastBatchDamage::Harm;
      case flipped_bit:
        return disk.flip_bit(last.file, offset, static_cast<unsigned>(rng_.below(8)));
      case unreadable_block:
        return disk.spoil(last.file, offset);
      case misdirected_write:
        disk.misplace(last.file, last.offset - storage::kBlockBytes, last.offset);
        return;
      case unreadable_extent:
        world_.expect_lost_log_end(damage_.victim);
        for (std::uint64_t at = 0; at < extent; at += storage::kBlockBytes)
          disk.spoil(last.file, last.offset + at);
        return;
      case zeroed_extent:
        world_.expect_lost_log_end(damage_.victim);
        [[fallthrough]];
      case zeroed_block: {
        std::string bytes = disk.contents(last.file).value_or("");
        const std::uint64_t length = damage_.harm == zeroed_block ? storage::kBlockBytes : extent;
        bytes.replace(last.offset, length, length, '\0');
        return disk.put(last.file, std::move(bytes));
      }
    }
  }

  // The victim was part of the only quorum, or the cluster had converged, so it held the write.
  void check_vote() {
    if (!victim_.disk().tampered_with()) return;
    world_.violations().judged("damaged node voted");
    const raft::Core& core = victim_.node().core();
    if (core.last_index() >= acknowledged_) return;
    world_.violations().report(
        world_.now(), "damaged node voted",
        fmt::format("{} held the acknowledged entry {} before its log was damaged, and voted in "
                    "term {} with a log that ends at index {}",
                    victim_.name(), acknowledged_.value, core.term().value,
                    core.last_index().value));
  }

  [[nodiscard]] bool log_ends_at(LogIndex last) const {
    return victim_.running() && victim_.node().core().last_index() == last;
  }

  void cut_power() {
    world_.crash(damage_.victim, {.power = true, .loss = Loss::all}, std::nullopt);
  }

  void kill_all() {
    for (std::size_t i = 0; i < world_.size(); ++i) world_.crash(i, {}, std::nullopt);
  }

  bool await(const std::function<bool()>& holds) {
    if (world_.violations().any()) return false;
    world_.violations().judged("no progress");
    if (world_.run_until(holds, kDamageDrillBound)) return !world_.violations().any();
    world_.violations().report(
        world_.now(), "no progress",
        fmt::format("the cluster did not converge within {} s in the damage drill: {}",
                    kDamageDrillBound / seconds(1), world_.progress_text()));
    return false;
  }

  bool converge() {
    return await([this] { return world_.converged(); });
  }

  World& world_;
  LastBatchDamage damage_;
  Machine& victim_;
  Rng rng_;
  LogIndex acknowledged_;
};

}  // namespace

LastBatchDamage draw_last_batch_damage(const World& world, Rng& rng) {
  LastBatchDamage damage;
  damage.victim = rng.below(world.swarm().nodes);
  damage.ending = static_cast<LastBatchDamage::Ending>(rng.below(LastBatchDamage::kEndings));
  damage.harm = static_cast<LastBatchDamage::Harm>(rng.below(LastBatchDamage::kHarms));
  damage.forces_recovery = rng.chance(1, 5);
  return damage;
}

void run_damage_drill(World& world, const LastBatchDamage& damage, Rng rng) {
  DamageDrill(world, damage, rng).run();
}

}  // namespace lockstep::sim
