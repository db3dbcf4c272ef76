#include "sim/features/lifecycle/removal_drill.h"

#include <fmt/format.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "sim/clients/drills/drill.h"
#include "sim/clients/requests.h"
#include "sim/machine/cause_ledger.h"
#include "sim/oracles/life_oracle.h"
#include "sim/world/world.h"
#include "wire/frames.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRemovalBound = seconds(30);
constexpr Duration kDecisionBound = seconds(5);

class RemovalDrill : public Drill {
 public:
  explicit RemovalDrill(World& world) : Drill(world, "removal drill") {}

  void run() {
    using D = RemovalDrill;
    constexpr std::array kScenes = {&D::remove_from_bare_quorum, &D::remove_from_bare_quorum,
                                    &D::remove_running_node,     &D::remove_reopening_node,
                                    &D::remove_node_once_ready,  &D::remove_between_changes,
                                    &D::stop_removed_node,       &D::remove_dead_node};
    if (!settle()) return;
    if (reaps()) {
      rng_.chance(2, 3) ? lose_probe_replies() : regain_leadership();
    } else if (!swarm_.life.step_down && rng_.chance(1, 2)) {
      remove_from_bare_quorum();
    } else {
      (this->*kScenes.at(rng_.below(kScenes.size())))();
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
    // Only a leader that keeps its leadership decides on its own removal.
    const bool leader_leaves = !swarm_.life.step_down && rng_.chance(2, 3);
    const std::size_t victim = leader_leaves ? first : (first + rng_.below(up)) % voters;
    bool is_refused = false;
    if (leader_leaves || rng_.chance(1, 2)) {
      if (!begin_stop(victim, true) || !await_exit(victim)) return;
      is_refused = !world_.life_oracle().last_stop(victim).status;
      // A stop may give up before the leader has decided. If the other voters returned meanwhile,
      // the leader would rightly carry out the removal, in the middle of the next scene.
      world_.run_for(kDecisionBound);
    } else {
      is_refused = !remove((first + rng_.below(up)) % voters, victim);
    }
    // A removal that was only appended cannot commit, and blocks every write.
    for (std::size_t i = 0; i < voters; ++i) {
      const Machine& machine = world_.machine(i);
      if (machine.running() && !machine.node().core().membership().is_voter({name_of(victim)}))
        is_refused = false;
    }
    expect(
        "removal mishandled", is_refused,
        fmt::format("{} was removed, although the other {} voters that run are no majority of {}",
                    name_of(victim), up - 1, voters - 1));
  }

  // The voters that run are a majority of those that remain, so the leader must accept this.
  void remove_dead_node() {
    const std::size_t victim = draw_follower();
    world_.crash(victim, {}, std::nullopt);
    const std::size_t other = draw_follower();
    if (swarm_.nodes >= 5) world_.crash(other, {}, std::nullopt);
    world_.run_for(milliseconds(rng_.below(3'000)));
    const std::size_t via = world_.machine(other).running() ? other : leader();
    expect("removal mishandled", remove(via, victim),
           name_of(victim) + " is down, but cannot be removed from a cluster that has a majority");
  }

  bool remove(std::size_t via, std::size_t victim) {
    const auto response = request_removal(via, victim);
    // A reply may be lost when the leader removes itself or the node that forwards.
    return response && response->status == 200;
  }

  // The operator restarts a node that reports its removal (World::restart_removed()). A node that
  // adds itself again reports nothing.
  void expect_exit(std::size_t victim, std::uint64_t process) {
    const Machine& machine = world_.machine(victim);
    const auto has_ended = [&] { return !machine.alive() || machine.process_start() != process; };
    const bool has_noticed = world_.run_until(has_ended, kRemovalBound);
    expect(
        "removal mishandled", has_noticed,
        fmt::format("{} was ready and was then removed, but has not reported that within {} s: {}",
                    machine.name(), kRemovalBound / seconds(1), world_.progress_text()));
  }

  void remove_running_node() {
    const std::size_t victim = rng_.below(world_.size());
    const std::uint64_t process = world_.machine(victim).process_start();
    const std::size_t via = rng_.below(world_.size());
    const bool may_lose_reply = victim == via || victim == leader();
    if (remove(via, victim)) return expect_exit(victim, process);
    expect("removal mishandled", may_lose_reply,
           name_of(victim) + " cannot be removed from a healthy cluster");
  }

  // Only the process, and not its reopened node, has learned that it is a member.
  void remove_reopening_node() {
    const std::size_t victim = draw_follower();
    const Machine& machine = world_.machine(victim);
    const std::uint64_t process = machine.process_start();
    if (!leave_behind(victim)) return;
    world_.network().heal(true);
    world_.run_until([&] { return !machine.running() || world_.converged(); }, kRemovalBound);
    world_.network().split(std::uint64_t{1} << victim);
    if (world_.leader().value_or(victim) == victim || !remove(leader(), victim)) return;
    world_.network().heal(true);
    expect_exit(victim, process);
  }

  // The node is removed as soon as a client sees it ready, and has had no reply to a join request.
  void remove_node_once_ready() {
    const std::size_t victim = draw_follower();
    world_.crash(victim, {}, std::nullopt);
    const std::size_t via = leader();
    bool is_removed = false;
    const auto confirms = [victim](std::size_t to, const wire::Frame& frame) {
      const auto* reply = std::get_if<wire::JoinReply>(&frame.body);
      return to == victim && reply != nullptr && reply->answer == wire::JoinReply::Answer::joined;
    };
    std::uint64_t process = 0;
    while_losing(confirms, [&] {
      world_.start_machine(victim);
      process = world_.machine(victim).process_start();
      is_removed = await_ready(victim) && remove(via, victim);
    });
    if (is_removed) expect_exit(victim, process);
  }

  bool await_ready(std::size_t number) {
    const TimePoint end = world_.now() + kRemovalBound;
    while (world_.now() < end && !world_.violations().any()) {
      const auto response = world_.ask(number, http_request("GET", "/readyz"));
      if (response && response->status == 200) return true;
      world_.run_for(milliseconds(20));
    }
    return expect("node readiness is wrong", false,
                  name_of(number) + " does not become ready after a restart");
  }

  // A node that was removed while it was down would rejoin, but gets SIGTERM first. A queued write
  // makes its stop last.
  void stop_removed_node() {
    const std::size_t victim = draw_follower();
    world_.crash(victim, {}, std::nullopt);
    if (!remove(leader(), victim)) return;
    world_.network().split(std::uint64_t{1} << victim);
    world_.start_machine(victim);
    world_.run_for(milliseconds(10));
    world_.ask(victim, http_request("POST", "/db/execute?queue&noleader",
                                    R"j(["CREATE TABLE IF NOT EXISTS removal_drill(v)"])j"));
    if (!begin_stop(victim, false)) return;
    world_.network().heal(true);
    if (!await_exit(victim) || !world_.leader()) return;
    const auto response = world_.ask(leader(), http_request("GET", "/nodes?nonvoters"));
    expect("removal mishandled",
           !response || JsonCheck(response->body).at("/" + name_of(victim)) == "absent",
           name_of(victim) + " joined the cluster while it stopped, and is a dead member now");
  }

  // Runs `scene` on a network that loses the chosen messages.
  void while_losing(const std::function<bool(std::size_t to, const wire::Frame&)>& is_lost,
                    const std::function<void()>& scene) {
    SimNetwork::Deliver deliver;
    deliver = world_.network().on_deliver(
        [&](std::size_t from, std::size_t to, std::string bytes, std::uint64_t id) {
          const auto frame = wire::decode_frame(bytes);
          if (!frame || !is_lost(to, *frame)) return deliver(from, to, std::move(bytes), id);
          world_.trace().causes().note(CauseKind::lost_message, {from, to});
        });
    scene();
    world_.network().on_deliver(std::move(deliver));
  }

  // The removal and a change of the same member both wait for a first change to commit.
  void remove_between_changes() {
    const std::size_t victim = draw_follower();
    const std::uint64_t process = world_.machine(victim).process_start();
    const Membership usual = world_.usual_membership(victim);
    world_.change_member(victim, usual);
    world_.change_member(victim, Membership::none);
    world_.run_for(microseconds(50));
    world_.change_member(victim, usual);
    expect_exit(victim, process);
  }

  [[nodiscard]] Duration reap_timeout(std::size_t member) const {
    return member < swarm_.nodes ? swarm_.life.reap.voters : swarm_.life.reap.read_replicas;
  }

  // The reap oracle checks this and the next variant.
  void lose_probe_replies() {
    const std::size_t member = draw_follower();
    const auto is_probe_reply = [&](std::size_t, const wire::Frame& frame) {
      return frame.from.value == name_of(member) &&
             std::holds_alternative<wire::ProbeReply>(frame.body);
    };
    while_losing(is_probe_reply, [&] { world_.run_for(reap_timeout(member) + reap_delay_max()); });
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
      world_.transfer_leadership(leader(), NodeId{name_of(next)});
      world_.run_until([&] { return world_.leader() == next; }, seconds(1));
    }
    world_.run_for(timeout + reap_delay_max());
  }
};

}  // namespace

void run_removal_drill(World& world) {
  RemovalDrill drill(world);
  for (int scene = 0; scene < 6; ++scene) drill.run();
}

}  // namespace lockstep::sim
