#include "sim/world/neighbours.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Duration kAskInterval = milliseconds(400);

std::string their_name(std::size_t index) {
  return "o" + std::to_string(index + 1);
}

// The same as in the first cluster.
std::string their_id(std::size_t index) {
  return "n" + std::to_string(index + 1);
}

std::vector<std::string> their_ids() {
  std::vector<std::string> ids;
  for (std::size_t i = 0; i < Neighbours::kMachines; ++i) ids.push_back(their_id(i));
  return ids;
}

}  // namespace

Neighbours::Neighbours(Around around, const Swarm& swarm, Rng rng, std::size_t first)
    : around_(around),
      node_(swarm.node),
      rng_(rng),
      first_(first),
      oracle_(around.violations, their_ids()) {
  for (std::size_t i = 0; i < kMachines; ++i) {
    Machine::Options options{.number = first + i,
                             .name = their_name(i),
                             .clock = {.start = seconds(1'000), .wall_start = {1'700'000'000'000}},
                             .disk_speed = {},
                             .lanes = {},
                             .turns = {}};
    machines_.push_back(std::make_unique<Machine>(
        around.queue, around.trace, around.network, *this, rng.derive("machine", i),
        std::move(options), [this, i](std::uint64_t start) { return node_options(i, start); }));
    around.network.add_machine(machines_.back()->raft_address());
  }
}

node::NodeOptions Neighbours::node_options(std::size_t index, std::uint64_t start) const {
  node::NodeOptions options = node_;
  options.self = NodeId{their_id(index)};
  options.raft_addr = machines_[index]->raft_address();
  options.api_addr = "http://" + their_name(index) + ":4001";
  for (std::size_t i = 0; i < kMachines; ++i)
    if ((index > 0 || set_up_) && i != index) options.join.push_back(machines_[i]->raft_address());
  Rng seeds = rng_.derive("node " + their_name(index), start);
  options.seed = seeds.next();
  options.log.seed = seeds.next();
  options.database.seed = seeds.next();
  options.new_cluster.high = seeds.next();
  options.new_cluster.low = seeds.next();
  return options;
}

void Neighbours::start() {
  for (std::size_t i = 0; i < kMachines; ++i) start_machine(i);
  count();
}

void Neighbours::start_machine(std::size_t index) {
  Machine& machine = *machines_[index];
  if (machine.gate() == nullptr) reopened(machine, machine.start());
}

void Neighbours::reopened(Machine& machine, const Status& started) {
  around_.violations.judged("node failed to start");
  if (started && machine.running())
    return oracle_.recovered(around_.queue.now(), machine.number() - first_, machine.node());
  around_.violations.report(
      around_.queue.now(), "node failed to start",
      machine.name() + ": " + (started ? machine.why_repairing() : started.error().text));
}

void Neighbours::restart_later(std::size_t index, Duration after) {
  around_.queue.after(after, [this, index] { start_machine(index); });
}

void Neighbours::receive(std::size_t number, std::string frame, std::uint64_t id) {
  machines_[number - first_]->receive(std::move(frame), id);
}

bool Neighbours::stand() const {
  for (const auto& machine : machines_) {
    if (!machine->running()) return false;
    const raft::Core& core = machine->node().core();
    if (core.membership().voter_count() < kMachines || core.membership_index() > core.commit())
      return false;
  }
  return set_up_;
}

void Neighbours::trade_address(Machine& machine, Duration restart_after) {
  const std::size_t index = rng_.below(kMachines);
  Machine& other = *machines_[index];
  other.crash({});
  const std::string address = other.raft_address();
  other.take_address(machine.raft_address());
  machine.take_address(address);
  around_.network.trade_addresses(machine.number(), other.number());
  restart_later(index, restart_after);
}

void Neighbours::after_step(Machine& machine) {
  oracle_.after_step(around_.queue.now(), machine.number() - first_, machine.node());
}

void Neighbours::process_ended(Machine& machine, std::optional<node::End> end) {
  around_.violations.report(
      around_.queue.now(), "node stopped without a fault",
      machine.name() + ": " + (end ? end->error.text : "crashed during disk I/O"));
}

void Neighbours::reopening(Machine& machine, const node::End& reason) {
  around_.violations.judged("node stopped without a fault");
  if (reason.kind != node::End::Kind::reopen) process_ended(machine, reason);
}

// --- their client

void Neighbours::ask_for_count() {
  adds_ = false;
  for (std::size_t i = 0; i < kMachines; ++i) {
    if (!set_up_ || !excluded("outdated join lists")) continue;
    machines_[i]->crash({});
    restart_later(i, milliseconds(1));
  }
}

api::Request Neighbours::next_request() const {
  const auto post = [](std::string target, std::string body) {
    return api::Request{.method = "POST",
                        .target = std::move(target),
                        .headers = {{"content-type", "application/json"}},
                        .body = std::move(body)};
  };
  if (!set_up_)
    return post("/db/execute?transaction&timeout=1s",
                R"j(["CREATE TABLE IF NOT EXISTS tally(id INTEGER PRIMARY KEY, n INTEGER)",)j"
                R"j("INSERT OR IGNORE INTO tally VALUES(1, 0)"])j");
  if (adds_) return post("/db/execute?timeout=1s", R"(["UPDATE tally SET n = n + 1"])");
  return post("/db/query?timeout=1s&level=linearizable&linearizable_timeout=1s",
              R"(["SELECT n FROM tally"])");
}

// Whoever is there is asked, until the number is known.
void Neighbours::count() {
  if (known_) return;
  Machine& machine = *machines_[rng_.below(kMachines)];
  const bool adds = set_up_ && adds_;
  const bool reads = set_up_ && !adds_;
  const auto on_answer = [this, adds, reads](const api::Response& response) {
    const bool done = response.status == 200 && !response.body.contains("\"error\"");
    if (!done) return;
    set_up_ = true;
    if (adds) ++acknowledged_;
    if (reads) on_count(response);
  };
  if (machine.handle(next_request(), on_answer) && adds) ++asked_;
  around_.queue.after(kAskInterval, [this] { count(); });
}

void Neighbours::on_count(const api::Response& response) {
  if (std::exchange(known_, true)) return;
  constexpr std::string_view kBefore = "\"values\":[[";
  const std::size_t at = response.body.find(kBefore);
  std::uint64_t counted = 0;
  if (at != std::string::npos)
    std::from_chars(response.body.data() + at + kBefore.size(),
                    response.body.data() + response.body.size(), counted);
  around_.violations.judged("wrong counter in the second cluster");
  if (at != std::string::npos && counted >= acknowledged_ && counted <= asked_) return;
  around_.violations.report(
      around_.queue.now(), "wrong counter in the second cluster",
      fmt::format("the second cluster returned {}; expected a count from {} to {}", response.body,
                  acknowledged_, asked_));
}

}  // namespace lockstep::sim
