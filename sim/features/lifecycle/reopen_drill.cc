#include "sim/features/lifecycle/reopen_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/machine/util/draws.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kReopenDrillBound = seconds(90);
constexpr std::uint64_t kUncommittedWrites = 6;

api::Request reopen_drill_write(std::string_view value = "1") {
  return {.method = "POST",
          .target = "/db/execute?transaction",
          .headers = {{"content-type", "application/json"}},
          .body = fmt::format(R"j(["CREATE TABLE IF NOT EXISTS reopen_drill(v)",)j"
                              R"j("INSERT INTO reopen_drill VALUES({})"])j",
                              value)};
}

class ReopenDrill {
 public:
  ReopenDrill(World& world, Rng rng) : world_(world), rng_(rng) {}

  // One node crashes when the recovery has taken effect, and before it has renamed peers.json.
  void recover() {
    if (!converge()) return;
    world_.recover_all(std::vector<Duration>(world_.size(), milliseconds(1)));
    const Machine& victim = world_.machine(rng_.below(world_.size()));
    const auto has_taken_effect = [&] {
      if (!victim.running()) return false;
      const raft::Core& core = victim.node().core();
      return !core.is_recovering() && core.durable_index() >= core.membership_index();
    };
    if (!await(has_taken_effect)) return;
    if (victim.peers_file() && rng_.chance(3, 4)) {
      const Duration restart = milliseconds(rng_.below(500));
      world_.crash(victim.number(), {.power = rng_.chance(1, 2)}, restart);
    }
    await([this] {
      for (std::size_t i = 0; i < world_.size(); ++i)
        if (world_.machine(i).peers_file()) return false;
      return world_.converged();
    });
  }

  void install_snapshot() {
    if (!converge()) return;
    const std::size_t lagging =
        (*world_.leader() + rng_.between(1, world_.size() - 1)) % world_.size();
    const LogIndex last = isolate(lagging);
    const bool has_written = write_beyond(last + world_.swarm().node.log_keep_entries + 1, lagging);
    for (std::size_t i = 0; has_written && i < world_.size(); ++i)
      if (i != lagging)
        world_.machine(i).as_step([](node::Node& node) { node.snapshot({}, nullptr); });
    world_.run_for(milliseconds(300));
    Subscription watching;
    if (rng_.chance(1, 2)) {
      const Duration span = milliseconds(rng_.between(1, 2'500));
      watching = world_.on_reopen.subscribe(
          [&world = world_, span, is_due = true](std::size_t number) mutable {
            if (!std::exchange(is_due, false)) return;
            world.set_full(number, true);
            world.queue().after(span, [&world, number] { world.set_full(number, false); });
          });
    }
    world_.network().heal(true);
    // A node looks for the end of a recovery every 100 ms.
    if (converge()) world_.run_for(milliseconds(200));
  }

  // The power fails while a node writes a batch of several sectors. Most batches fit into one.
  void tear_append() {
    if (!converge()) return;
    const std::size_t victim = rng_.below(world_.size());
    const Loss loss = one_of(rng_, {Loss::torn_512, Loss::torn_512, Loss::subset, Loss::prefix});
    const Subscription watching = world_.on_log_write.subscribe(
        [&world = world_, victim, loss, is_due = true](std::size_t number) mutable {
          if (number == victim && std::exchange(is_due, false))
            world.crash_in_job(victim, 0, {.power = true, .loss = loss}, milliseconds(50));
        });
    world_.ask(*world_.leader(),
               reopen_drill_write(one_of(rng_, {"randomblob(2000)", "randomblob(10000)"})));
    world_.run_for(world_.swarm().node.raft.election_timeout);
    converge();
  }

  // The log of the next leader brings a follower up to date while it still receives a snapshot
  // from the previous one.
  void overtake_snapshot() {
    if (!converge()) return;
    const std::size_t sender = *world_.leader();
    const std::size_t lagging = (sender + 1) % world_.swarm().nodes;
    const NodeId successor{world_.machine((sender + 2) % world_.swarm().nodes).name()};
    const LogIndex last = isolate(lagging);
    if (write_beyond(last + 1, lagging))
      world_.machine(sender).as_step([](node::Node& node) { node.snapshot(0, nullptr); });
    world_.run_for(milliseconds(300));
    const raft::Options& raft = world_.swarm().node.raft;
    world_.machine(lagging).stall(env::LaneKind::image, 3 * raft.election_timeout);
    world_.network().heal(true);
    world_.run_for(raft.election_timeout);
    world_.transfer_leadership(sender, successor);
    world_.run_for(3 * raft.election_timeout);
    converge();
  }

  // The other nodes commit different entries at the indexes of the deposed leader's last ones.
  void damage_uncommitted_entries() {
    if (!converge()) return;
    const std::size_t deposed = *world_.leader();
    const Machine& machine = world_.machine(deposed);
    isolate(deposed);
    for (std::uint64_t i = 0; i < kUncommittedWrites; ++i) {
      world_.clients().send(deposed, reopen_drill_write(), seconds(1), [](const Exchange&) {});
      world_.run_for(milliseconds(1) + 2 * world_.swarm().disk_speed.sync_max);
    }
    if (!machine.running()) return world_.network().heal(true);
    const LogIndex last = machine.node().core().last_index();
    world_.crash(deposed, {}, std::nullopt);
    world_.network().heal(true);
    if (write_beyond(last, deposed))
      for (int i = 0; i < 4; ++i) world_.rot(deposed, rng_);
    world_.start_machine(deposed);
    converge();
  }

 private:
  bool await(const std::function<bool()>& holds) {
    if (world_.violations().any()) return false;
    world_.violations().judged("no progress");
    if (world_.run_until(holds, kReopenDrillBound)) return !world_.violations().any();
    world_.violations().report(
        world_.now(), "no progress",
        fmt::format("the cluster did not converge within {} s in the reopen drill: {}",
                    kReopenDrillBound / seconds(1), world_.progress_text()));
    return false;
  }

  bool converge() {
    return await([this] { return world_.converged(); });
  }

  // Returns the machine's last log index.
  LogIndex isolate(std::size_t number) {
    world_.network().split(std::uint64_t{1} << number);
    return world_.machine(number).node().core().last_index();
  }

  // Returns whether the machines other than `absent` have committed an entry after `index`.
  bool write_beyond(LogIndex index, std::size_t absent) {
    const auto is_led = [&] { return world_.leader().value_or(absent) != absent; };
    for (int attempt = 0; attempt < 60; ++attempt) {
      if (!await(is_led)) return false;
      const std::size_t leader = *world_.leader();
      if (world_.machine(leader).node().core().commit() > index) return true;
      world_.ask(leader, reopen_drill_write());
    }
    world_.violations().report(
        world_.now(), "no progress",
        fmt::format("60 writes committed nothing after index {} in the reopen drill: {}",
                    index.value, world_.progress_text()));
    return false;
  }

  World& world_;
  Rng rng_;
};

}  // namespace

void run_reopen_drill(World& world) {
  const Swarm& swarm = world.swarm();
  Rng rng = world.rng().derive("reopen drill");
  ReopenDrill drill(world, rng);
  if (rng.chance(1, 2)) drill.recover();
  if (rng.chance(1, 2)) drill.tear_append();
  // A short log makes a lagging node need a snapshot, and a long one keeps the rival entries.
  if (swarm.node.log_keep_entries <= 2) return drill.install_snapshot();
  if (rng.chance(1, 2)) drill.overtake_snapshot();
  drill.damage_uncommitted_entries();
}

}  // namespace lockstep::sim
