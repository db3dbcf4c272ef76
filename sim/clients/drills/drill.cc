#include "sim/clients/drills/drill.h"

#include <fmt/format.h>

#include <numeric>
#include <optional>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/clients/requests.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr Duration kHealthyWaitBound = seconds(90);
// Stalls and clock drift outlast World::heal() by up to 4 s.
constexpr Duration kFaultsWearOff = seconds(4);
constexpr int kExecuteAttempts = 10;

}  // namespace

Duration longest_round(const Swarm& swarm) {
  return 4 * swarm.network.delay_max +
         12 * (swarm.disk_speed.sync_max + swarm.lanes.start_delay_max);
}

std::vector<std::size_t> draw_order(Rng& rng, std::size_t count) {
  std::vector<std::size_t> order(count);
  std::iota(order.begin(), order.end(), 0);
  for (std::size_t i = count; i > 1; --i) std::swap(order[i - 1], order[rng.below(i)]);
  return order;
}

Drill::Drill(World& world, const char* name)
    : world_(world), swarm_(world.swarm()), rng_(world.rng().derive(name)), name_(name) {}

bool Drill::expect(PlacedRule rule, bool holds, const std::string& otherwise) {
  if (world_.violations().any()) return false;
  world_.violations().judged(rule);
  if (!holds) world_.violations().report(world_.now(), rule, otherwise + " (" + name_ + ")");
  return holds;
}

bool Drill::converge() {
  const bool converged = world_.run_until([this] { return world_.converged(); }, kHealthyWaitBound);
  return expect("no progress", converged,
                converged ? ""
                          : fmt::format("the cluster did not converge within {} s: {}",
                                        kHealthyWaitBound / seconds(1), world_.progress_text()));
}

bool Drill::settle() {
  if (!converge()) return false;
  const std::uint64_t starts = world_.starts();
  world_.run_for(kFaultsWearOff);
  return world_.starts() == starts && converge();
}

bool Drill::restore() {
  if (world_.violations().any()) return false;
  for (std::size_t i = 0; i < world_.size(); ++i) world_.start_machine(i);
  return converge();
}

bool Drill::execute(const std::string& sql) {
  const api::Request request = http_request("POST", "/db/execute", "[\"" + sql + "\"]");
  std::string error = "there is no leader";
  for (int attempt = 0; attempt < kExecuteAttempts; ++attempt) {
    if (!world_.run_until([this] { return world_.leader().has_value(); }, kHealthyWaitBound)) break;
    const auto response = world_.ask(leader(), request);
    const Answer answer = read_answer(response ? Exchange{Fate::answered, *response} : Exchange{});
    error = answer.results.empty() ? answer.error : answer.results.front().error;
    if (answer.outcome == check::Outcome::ok && error.empty()) return true;
    world_.run_for(swarm_.node.raft.election_timeout);
  }
  return expect("no progress", false, fmt::format("{} keeps failing: {}", sql, error));
}

std::string Drill::read_value(std::size_t via, const std::string& sql) {
  const auto response =
      world_.ask(via, http_request("POST", "/db/query?level=linearizable", "[\"" + sql + "\"]"));
  if (!response) return "no response";
  const std::string value = JsonCheck(response->body).at("/results/0/values/0/0");
  return value == "absent" ? response->body : value;
}

bool Drill::transfer_leadership() {
  const std::size_t successor = draw_voting_follower();
  const auto response = world_.ask(
      leader(),
      http_request("POST", "/leader?wait", fmt::format(R"({{"id":"{}"}})", name_of(successor))),
      kHealthyWaitBound);
  return expect("healthy request failed",
                response && response->status == 200 && world_.leader() == successor,
                fmt::format("a transfer of leadership to {} got {}", name_of(successor),
                            response ? response->body : "no response"));
}

bool Drill::begin_stop(std::size_t number, bool leave_cluster) {
  const Machine& machine = world_.machine(number);
  world_.stop(number, leave_cluster, std::nullopt);
  return world_.run_until([&machine] { return machine.stopping() || !machine.alive(); },
                          kHealthyWaitBound);
}

// The life oracle reports a stop that takes too long.
bool Drill::await_exit(std::size_t number) {
  const Machine& machine = world_.machine(number);
  return world_.run_until([&machine] { return machine.gate() == nullptr; }, kHealthyWaitBound);
}

bool Drill::leave_behind(std::size_t follower) {
  world_.network().split(std::uint64_t{1} << follower);
  if (!execute("CREATE TABLE IF NOT EXISTS drill_gap(v)") ||
      !execute("INSERT INTO drill_gap VALUES(1)"))
    return false;
  world_.run_for(swarm_.node.raft.election_timeout);
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != follower)
      world_.machine(i).as_step([](node::Node& node) { node.snapshot(0, nullptr); });
  world_.run_for(swarm_.node.raft.election_timeout);
  return !world_.violations().any();
}

std::size_t Drill::draw_follower() {
  return (leader() + rng_.between(1, world_.size() - 1)) % world_.size();
}

std::size_t Drill::draw_voting_follower() {
  return (leader() + rng_.between(1, swarm_.nodes - 1)) % swarm_.nodes;
}

bool Drill::reaps() const {
  return swarm_.life.reap.voters + swarm_.life.reap.read_replicas > Duration::zero();
}

}  // namespace lockstep::sim
