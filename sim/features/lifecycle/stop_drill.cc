#include "sim/features/lifecycle/stop_drill.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/clients/answer.h"
#include "sim/clients/audit.h"
#include "sim/clients/drills/drill.h"
#include "sim/clients/workload.h"
#include "sim/oracles/life_oracle.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Stalls and clock drift outlast World::heal() by up to 4 s.
constexpr Duration kDrillSettleTime = seconds(5);
constexpr Duration kDrillWaitBound = seconds(90);
// A healthy cluster takes a snapshot or commits a membership change within this time.
constexpr Duration kDrillStepBound = seconds(3);
constexpr Duration kDrillRequestInterval = milliseconds(35);
// So few queued writes are committed well within the limit of 5 s.
constexpr std::uint64_t kDrillQueuedMax = 3;
constexpr std::int64_t kDrillFirstTag = 1'000'000'000;

class StopDrill : public std::enable_shared_from_this<StopDrill> {
 public:
  explicit StopDrill(World& world) : world_(world), swarm_(world.swarm()) {}

  void run() {
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.is_lost(i)) return;
    if (!settle()) return;
    Rng order = world_.rng().derive("stop drill order");
    for (const std::size_t each : draw_order(order, world_.size()))
      if (!restart_under_load(each)) return;
    // Two clocks may differ by 10 %, so the delays of the nodes do not end together.
    const Duration skew = swarm_.life.shutdown_delay / 10;
    if (longest_round(swarm_) + skew < kDrillQuietPeriod && !restart_all()) return;
    if (!check_queued_writes() || swarm_.nodes < 3) return;
    if (leave_and_rejoin()) reap_and_rejoin();
  }

 private:
  struct Accepted {
    std::size_t machine;
    std::uint64_t start;
    std::uint64_t sequence;
    std::int64_t tag;
  };

  bool expect(PlacedRule rule, bool holds, const std::string& otherwise) {
    if (world_.violations().any()) return false;
    world_.violations().judged(rule);
    if (!holds) world_.violations().report(world_.now(), rule, otherwise);
    return holds;
  }

  bool converge() {
    const bool converged = world_.run_until([this] { return world_.converged(); }, kDrillWaitBound);
    if (converged) settled_index_ = world_.machine(*world_.leader()).node().applied();
    return expect("no progress", converged,
                  fmt::format("the cluster did not converge within {} s of a restart: {}",
                              kDrillWaitBound / seconds(1), world_.progress_text()));
  }

  bool settle() {
    if (!converge()) return false;
    const std::uint64_t starts = world_.starts();
    const LogIndex applied = settled_index_;
    const Duration interval = swarm_.life.snapshot_interval;
    world_.run_for(kDrillSettleTime + std::min<Duration>(interval, seconds(1)));
    if (world_.starts() != starts || !converge()) return false;
    if (interval == Duration::zero() || interval > seconds(1)) return true;
    const auto is_durable = [&] {
      for (std::size_t i = 0; i < world_.size(); ++i) {
        const Machine& machine = world_.machine(i);
        if (machine.running() && machine.node().status().durable < applied) return false;
      }
      return true;
    };
    return expect(
               "snapshot not taken", world_.run_until(is_durable, kDrillStepBound),
               fmt::format("a node has no snapshot of index {}, although -raft-snap-int is {} ms",
                           applied.value, interval / milliseconds(1))) &&
           converge();
  }

  void send(std::size_t machine, bool is_queued) {
    const std::int64_t tag = kDrillFirstTag + requests_sent_++;
    ++requests_open_;
    // A node that reopens responds by breaking the connection, which the client takes for a
    // timeout.
    const auto was_answered = std::make_shared<bool>(false);
    world_.clients().send(
        machine,
        {.method = "POST",
         .target = is_queued ? "/db/execute?queue&noleader" : "/db/execute",
         .headers = {{"content-type", "application/json"}},
         .body = fmt::format(R"j(["INSERT INTO queued(tag) VALUES({})"])j", tag)},
        kDrillWaitBound,
        [self = shared_from_this(), machine, tag, was_answered](const Exchange& exchange) {
          --self->requests_open_;
          if (exchange.fate == Fate::timed_out && !*was_answered) ++self->requests_cut_;
          if (const auto sequence = read_answer(exchange).sequence_number; sequence > 0)
            self->accepted_.push_back(
                {machine, exchange.start, static_cast<std::uint64_t>(sequence), tag});
        },
        [was_answered](const api::Response&) { *was_answered = true; });
  }

  // Alternates between queued and ordinary writes until the machine closes its port.
  void keep_sending(std::size_t number) {
    const Machine& machine = world_.machine(number);
    if (!machine.listening()) return;
    if (requests_open_ == 0)
      send(number,
           requests_sent_ % 2 == 0 && machine.write_queue().status().requests < kDrillQueuedMax);
    world_.queue().after(kDrillRequestInterval,
                         [self = shared_from_this(), number, start = machine.starts()] {
                           if (self->world_.machine(number).starts() == start)
                             self->keep_sending(number);
                         });
  }

  // Returns the longest time without a leader.
  Duration await_exits(const std::vector<std::size_t>& machines) {
    TimePoint led_at = world_.now();
    Duration longest{};
    bool was_led = true;
    world_.run_until(
        [&] {
          if (!was_led) longest = std::max(longest, world_.now() - led_at);
          if (was_led) led_at = world_.now();
          was_led = world_.leader().has_value();
          return std::ranges::none_of(
              machines, [&](std::size_t each) { return world_.machine(each).gate() != nullptr; });
        },
        kDrillWaitBound);
    return longest;
  }

  Duration stop(const std::vector<std::size_t>& machines, bool leave_cluster) {
    for (const std::size_t each : machines) world_.stop(each, leave_cluster, std::nullopt);
    return await_exits(machines);
  }

  bool check_queue(std::size_t number) {
    if (world_.violations().any()) return false;
    const std::uint64_t lost = world_.life_oracle().last_stop(number).queued_writes_lost;
    return expect("graceful stop lost queued writes", lost == 0,
                  fmt::format("{} lost {} queued writes in a healthy cluster",
                              world_.machine(number).name(), lost));
  }

  // The snapshot of the stop must be on the disk, so the machine loses power before it starts.
  bool start_from_snapshot(std::size_t number, LogIndex applied) {
    const Machine& machine = world_.machine(number);
    world_.crash(number, {.power = true, .loss = Loss::all}, std::nullopt);
    world_.start_machine(number);
    if (!machine.running() || !world_.life_oracle().last_stop(number).owes_snapshot) return true;
    const LogIndex opened = machine.node().applied();
    return expect("snapshot not taken", opened >= applied,
                  fmt::format("{} had applied index {} at SIGTERM, but starts again at index {}",
                              machine.name(), applied.value, opened.value));
  }

  bool await_responses() {
    return world_.run_until([this] { return requests_open_ == 0; }, 2 * kDrillWaitBound) &&
           expect("graceful stop cut a request", requests_cut_ == 0,
                  "a node of a healthy cluster exited without responding to a write");
  }

  bool restart_under_load(std::size_t number) {
    const Machine& machine = world_.machine(number);
    keep_sending(number);
    world_.run_for(3 * kDrillRequestInterval);
    if (!machine.running()) return false;
    const LogIndex applied = settled_index_;
    const Duration timeout =
        swarm_.node.raft.election_timeout - swarm_.node.raft.heartbeat_interval;
    const bool must_transfer = world_.leader() == number && swarm_.nodes > 1 &&
                               swarm_.life.step_down && longest_round(swarm_) < timeout;
    const Duration gap = stop({number}, false);
    if (must_transfer &&
        !expect("graceful stop kept leadership", world_.leader() && gap < timeout,
                fmt::format("{} stopped in a healthy cluster, which then had no leader{}",
                            machine.name(),
                            world_.leader() ? fmt::format(" for {} ms", gap / milliseconds(1))
                                            : std::string())))
      return false;
    return check_queue(number) && await_responses() && start_from_snapshot(number, applied) &&
           converge();
  }

  bool restart_all() {
    std::vector<std::size_t> all;
    for (std::size_t i = 0; i < world_.size(); ++i) all.push_back(i);
    for (const std::size_t each : all) send(each, true);
    if (!await_responses()) return false;
    stop(all, false);
    for (const std::size_t each : all)
      if (!check_queue(each) || !start_from_snapshot(each, settled_index_)) return false;
    return converge();
  }

  bool check_queued_writes() {
    const auto response = world_.ask(
        *world_.leader(),
        dump_request(fmt::format("SELECT tag FROM queued WHERE tag >= {}", kDrillFirstTag),
                     check::Level::none),
        kDrillWaitBound);
    const bool has_failed =
        !response || response->status != 200 || response->body.contains("\"error\"");
    if (has_failed)
      return expect("healthy request failed", false, "the queued rows cannot be read");
    std::set<std::int64_t> found;
    for (const auto& row : rows_of(response->body)) found.insert(to_integer(row.at(0)).value_or(0));
    return std::ranges::all_of(
               accepted_,
               [&](const Accepted& write) {
                 const Machine& machine = world_.machine(write.machine);
                 const bool is_owed =
                     world_.life_oracle().owes(machine, write.start, write.sequence);
                 return expect("queued write lost", !is_owed || found.contains(write.tag),
                               fmt::format("{} accepted the row with tag {} and stopped "
                                           "gracefully, but the row is missing",
                                           machine.name(), write.tag));
               }) &&
           converge();
  }

  bool leave_and_rejoin() {
    const std::size_t number = world_.rng().derive("stop drill").below(world_.size());
    stop({number}, true);
    if (world_.violations().any()) return false;
    const Status status = world_.life_oracle().last_stop(number).status;
    if (!expect("removal mishandled", status.has_value(),
                fmt::format("{} could not leave a healthy cluster: {}",
                            world_.machine(number).name(), status ? "" : status.error().text)))
      return false;
    world_.start_machine(number);
    return converge();
  }

  void reap_and_rejoin() {
    const std::size_t leader = *world_.leader();
    const std::size_t number =
        (leader + world_.rng().derive("reaped member").between(1, world_.size() - 1)) %
        world_.size();
    const api::ReapTimeouts& timeouts = swarm_.life.reap;
    const Duration timeout = number < swarm_.nodes ? timeouts.voters : timeouts.read_replicas;
    if (timeout == Duration::zero()) return;
    const Machine& led_by = world_.machine(leader);
    const NodeId id{world_.machine(number).name()};
    const Term term = led_by.node().core().term();
    const Duration deadline = led_by.active_time() + timeout + reap_delay_max() + kDrillStepBound;
    world_.crash(number, {}, std::nullopt);
    // A new leader would begin to count again.
    const auto is_over = [&] {
      return !led_by.running() || led_by.node().core().term() != term ||
             led_by.node().core().membership().find(id) == nullptr;
    };
    world_.run_until([&] { return is_over() || led_by.active_time() > deadline; },
                     2 * (deadline - led_by.active_time()));
    if (!expect("silent member not reaped", is_over(),
                fmt::format("{} did not remove {}, which is down, from a healthy cluster",
                            led_by.name(), id.value)))
      return;
    // A node that starts before its removal has committed is removed while it runs. It then rightly
    // waits for another restart.
    const auto is_committed = [&] {
      return !led_by.running() ||
             led_by.node().core().membership_index() <= led_by.node().core().commit();
    };
    world_.run_until(is_committed, kDrillStepBound);
    world_.start_machine(number);
    converge();
  }

  World& world_;
  const Swarm& swarm_;
  LogIndex settled_index_;  // What all nodes had applied when they last converged.
  std::int64_t requests_sent_ = 0;
  std::size_t requests_open_ = 0;
  std::size_t requests_cut_ = 0;
  std::vector<Accepted> accepted_;
};

}  // namespace

void run_stop_drill(World& world) {
  std::make_shared<StopDrill>(world)->run();
  if (world.violations().any()) return;
  // A drill that ended early may have left nodes stopped.
  for (std::size_t i = 0; i < world.size(); ++i) world.start_machine(i);
  if (!world.run_until([&world] { return world.converged(); }, kDrillWaitBound))
    world.violations().report(
        world.now(), "no progress",
        fmt::format("the cluster did not converge within {} s of a restart: {}",
                    kDrillWaitBound / seconds(1), world.progress_text()));
}

}  // namespace lockstep::sim
