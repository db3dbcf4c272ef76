#include "sim/run/life/removal_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "sim/clients/admin/probe.h"
#include "sim/judges/life/life_oracle.h"
#include "sim/machine/util/excluded.h"
#include "sim/run/life/drill.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRemovalBound = seconds(30);

class RemovalDrill : public Drill {
 public:
  explicit RemovalDrill(World& world) : Drill(world, "removal drill") {}

  void run() {
    if (!rng_.chance(1, reaps() ? 1 : 4) || !settle()) return;
    if (reaps()) {
      rng_.chance(2, 3) ? lose_probe_replies() : regain_leadership();
    } else {
      rng_.chance(1, 3) ? remove_from_bare_quorum() : remove_running_node();
    }
    world_.network().heal(true);
    restore();
  }

 private:
  std::optional<api::Response> request_removal(std::size_t via, std::size_t victim) {
    return world_.ask(
        via, http_request("DELETE", "/remove", fmt::format(R"({{"id":"{}"}})", name_of(victim))),
        kRemovalBound);
  }

  // The victim and the leader are among the voters that remain up, and may be the same node.
  void remove_from_bare_quorum() {
    const std::size_t voters = swarm_.nodes;
    const std::size_t up = voters / 2 + 1;
    const std::size_t first = leader();
    for (std::size_t i = up; i < voters; ++i) world_.crash((first + i) % voters, {}, std::nullopt);
    world_.run_for(swarm_.node.raft.election_timeout);
    const std::size_t victim = (first + rng_.below(up)) % voters;
    const std::string otherwise =
        fmt::format("{} was removed, although the other {} voters that run are no majority of {}",
                    name_of(victim), up - 1, voters - 1);
    if (rng_.chance(1, 2)) {
      if (begin_stop(victim, true) && await_exit(victim))
        expect("removal mishandled", !world_.life_oracle().last_stop(victim).status, otherwise);
      return;
    }
    const auto response = request_removal((first + rng_.below(up)) % voters, victim);
    if (expect("removal mishandled", !response || response->status != 200, otherwise))
      execute("CREATE TABLE IF NOT EXISTS removal_drill(v)");
  }

  // The operator restarts a node that reports its removal (World::restart_removed()).
  void remove_running_node() {
    const std::uint64_t variant = rng_.below(3);
    const std::size_t victim = variant == 0 ? rng_.below(world_.size()) : draw_follower();
    const Machine& machine = world_.machine(victim);
    const std::uint64_t process = machine.process_start();
    if (variant == 1 && !isolate_at_reopen(victim)) return;
    if (variant == 2) {
      remove_between_changes(victim);
    } else {
      const std::size_t via = variant == 0 ? rng_.below(world_.size()) : leader();
      const auto response = request_removal(via, victim);
      // A reply may be lost when the leader removes itself or the node that forwards.
      if (!response || response->status != 200) return;
    }
    world_.network().heal(true);
    const auto has_ended = [&] { return !machine.alive() || machine.process_start() != process; };
    const bool has_noticed = world_.run_until(has_ended, kRemovalBound);
    expect("removal mishandled", has_noticed,
           fmt::format("{} was removed while it ran, but has not reported that within {} s: {}",
                       machine.name(), kRemovalBound / seconds(1), world_.progress_text()));
  }

  // Only the process, and not its reopened node, has been told that it is a member.
  bool isolate_at_reopen(std::size_t victim) {
    if (!leave_behind(victim)) return false;
    world_.network().heal(true);
    const Machine& machine = world_.machine(victim);
    world_.run_until([&] { return !machine.running() || world_.converged(); }, kRemovalBound);
    world_.network().split(std::uint64_t{1} << victim);
    return world_.leader().value_or(victim) != victim;
  }

  // The removal and a change of the same member both wait for a first change to commit.
  void remove_between_changes(std::size_t victim) {
    const Membership usual = world_.usual_membership(victim);
    world_.change_member(victim, usual);
    world_.change_member(victim, Membership::none);
    world_.run_for(microseconds(50));
    world_.change_member(victim, usual);
  }

  [[nodiscard]] Duration reap_timeout(std::size_t member) const {
    return member < swarm_.nodes ? swarm_.life.reap.voters : swarm_.life.reap.read_replicas;
  }

  // The reap oracle judges this and the next variant.
  void lose_probe_replies() {
    const std::size_t member = draw_follower();
    const auto deliver = std::make_shared<SimNetwork::Deliver>();
    *deliver = world_.network().on_deliver(
        [deliver, member](std::size_t from, std::size_t to, std::string bytes, std::uint64_t id) {
          if (from == member) {
            const auto frame = wire::decode_frame(bytes);
            if (frame && std::holds_alternative<wire::ProbeReply>(frame->body)) return;
          }
          (*deliver)(from, to, std::move(bytes), id);
        });
    world_.run_for(reap_timeout(member) + reap_delay_max());
    world_.network().on_deliver(std::move(*deliver));
  }

  // The leader changes twice, often between two of its checks, shortly before the timeout ends.
  void regain_leadership() {
    const std::size_t first = leader();
    const std::size_t member = draw_follower();
    std::size_t other = (first + 1) % swarm_.nodes;
    if (other == member) other = (other + 1) % swarm_.nodes;
    const Duration timeout = reap_timeout(member);
    world_.crash(member, {}, std::nullopt);
    world_.run_for(seconds(3) + timeout * 3 / 4);
    for (const std::size_t next : {other, first}) {
      if (!world_.leader()) return;
      world_.machine(leader()).as_step([to = name_of(next)](node::Node& node) {
        node.transfer_leadership(NodeId{to}, [](const Status&) {});
      });
      world_.run_until([&] { return world_.leader() == next; }, seconds(1));
    }
    world_.run_for(timeout + reap_delay_max());
  }
};

}  // namespace

void run_removal_drill(World& world) {
  const Swarm& swarm = world.swarm();
  if (!admits_drills(world)) return;
  if (swarm.nodes < 3 && excluded("corruption or removal with fewer than three voters")) return;
  if (swarm.draws(Fault::bit_rot) && excluded("removals that leave half of the voters damaged"))
    return;
  RemovalDrill(world).run();
}

}  // namespace lockstep::sim
