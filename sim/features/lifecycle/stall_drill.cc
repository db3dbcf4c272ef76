#include "sim/features/lifecycle/stall_drill.h"

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "sim/clients/answer.h"
#include "sim/features/lifecycle/readiness_oracle.h"

namespace lockstep::sim {
namespace {

constexpr Duration kStallLookInterval = milliseconds(100);
constexpr Duration kStallRecoveryBound = seconds(90);
// It is less than the 10 s for which a follower would wait for its own replica.
constexpr Duration kStallReadBound = seconds(8);

// It is long enough for the readiness oracle to demand that a stalled follower is unready.
Duration stall_span() {
  return kUnreadyAfter() + seconds(4);
}

api::Request stall_drill_request(std::string target, std::string statements) {
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = '[' + std::move(statements) + ']'};
}

class StallDrill {
 public:
  StallDrill(World& world, Rng rng)
      : world_(world), rng_(rng), oracle_(world.violations(), world.size()) {}

  void run() {
    if (!recover()) return;
    const std::size_t follower =
        (*world_.leader() + rng_.between(1, world_.size() - 1)) % world_.size();
    switch (rng_.below(4)) {
      case 0:
        stall_all();
        break;
      case 1:
        fill_disk(follower);
        break;
      default:
        stall_worker(follower);
    }
    if (recover()) watch(seconds(2));
  }

 private:
  // The write commits, but no node applies it.
  void stall_all() {
    for (std::size_t i = 0; i < world_.size(); ++i) world_.machine(i).hold_applier(true);
    world_.clients().send(*world_.leader(), next_write(), seconds(1), [](const Exchange&) {});
    watch(stall_span());
    for (std::size_t i = 0; i < world_.size(); ++i) world_.machine(i).hold_applier(false);
  }

  void fill_disk(std::size_t follower) {
    world_.set_full(follower, true);
    read_for(follower, stall_span());
    world_.set_full(follower, false);
  }

  void stall_worker(std::size_t follower) {
    Machine& machine = world_.machine(follower);
    machine.hold_applier(true);
    if (rng_.chance(1, 4)) {
      // The worker finishes one job, so the 10 s begin again.
      read_for(follower, kUnreadyAfter() * 3 / 5);
      machine.hold_applier(false);
      machine.hold_applier(true);
    }
    read_for(follower, stall_span());
    check_readyz(follower);
    const std::size_t successor = rng_.chance(2, 3) ? follower : rng_.below(world_.size());
    if (const auto leader = world_.leader())
      world_.transfer_leadership(*leader, NodeId{world_.machine(successor).name()});
    watch(seconds(3));
    machine.hold_applier(false);
  }

  void read_for(std::size_t follower, Duration span) {
    const TimePoint end = world_.now() + span;
    while (world_.now() < end && !world_.violations().any()) {
      write_and_read(follower);
      watch(milliseconds(rng_.between(1, 4'000)));
    }
  }

  // The oracle reads the node's status, but a load balancer reads /readyz.
  void check_readyz(std::size_t follower) {
    const Machine& machine = world_.machine(follower);
    const auto is_unready = [&] { return machine.running() && !machine.node().is_ready(); };
    if (!is_unready()) return;
    const Exchange exchange =
        send(follower, {.method = "GET", .target = "/readyz", .headers = {}, .body = {}});
    if (exchange.fate == Fate::answered && exchange.response.status == 200 && is_unready())
      world_.violations().report(world_.now(), "node readiness is wrong",
                                 machine.name() + " applies nothing, but /readyz returns 200");
  }

  api::Request next_write() {
    return stall_drill_request("/db/execute?transaction",
                               fmt::format(R"j("CREATE TABLE IF NOT EXISTS stall_drill(v)",)j"
                                           R"j("INSERT INTO stall_drill VALUES({})")j",
                                           ++value_));
  }

  // A read must succeed only if the leader and the follower's process stay the same.
  void write_and_read(std::size_t follower) {
    const auto leader = world_.leader();
    const Machine& machine = world_.machine(follower);
    if (!leader || *leader == follower || !machine.running()) return;
    const Term term = world_.machine(*leader).node().core().term();
    const std::uint64_t start = machine.starts();
    if (!has_succeeded(ask(*leader, next_write()))) return;
    const std::string path = rng_.chance(1, 2) ? "/db/query" : "/db/request";
    const Answer read = ask(follower, stall_drill_request(path + "?level=linearizable",
                                                          R"j("SELECT max(v) FROM stall_drill")j"));
    if (world_.violations().any()) return;
    if (has_succeeded(read)) return judge_value(machine, read.results.front());
    if (world_.leader() != leader || world_.machine(*leader).node().core().term() != term ||
        !machine.running() || machine.starts() != start)
      return;
    world_.violations().report(
        world_.now(), "no progress",
        fmt::format("a linearizable read failed at {}, which applies nothing, although the leader "
                    "is healthy: {}",
                    machine.name(), failure_text(read)));
  }

  void judge_value(const Machine& machine, const StatementAnswer& result) {
    const std::int64_t value = to_integer(result.rows.at(0).at(0)).value_or(0);
    world_.violations().judged("not linearizable");
    if (value != value_)
      world_.violations().report(
          world_.now(), "not linearizable",
          fmt::format("{} applies nothing, and returned {} after the write of {} was acknowledged",
                      machine.name(), value, value_));
  }

  static std::string failure_text(const Answer& answer) {
    if (!answer.results.empty()) return answer.results.front().error;
    return answer.error.empty() ? "no response" : answer.error;
  }

  static bool has_succeeded(const Answer& answer) {
    return answer.outcome == check::Outcome::ok && !answer.results.empty() &&
           answer.results.front().error.empty() && answer.results.back().error.empty();
  }

  Answer ask(std::size_t machine, api::Request request) {
    return read_answer(send(machine, std::move(request)));
  }

  Exchange send(std::size_t machine, api::Request request) {
    const auto exchange = std::make_shared<std::optional<Exchange>>();
    world_.clients().send(machine, std::move(request), kStallReadBound,
                          [exchange](Exchange got) { *exchange = std::move(got); });
    while (!*exchange && !world_.violations().any()) {
      world_.run_until([&exchange] { return exchange->has_value(); }, kStallLookInterval);
      look();
    }
    return exchange->value_or(Exchange{});
  }

  void watch(Duration span) {
    const TimePoint end = world_.now() + span;
    while (world_.now() < end && !world_.violations().any()) {
      world_.run_for(kStallLookInterval);
      look();
    }
  }

  void look() {
    const auto leader = world_.leader();
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (world_.machine(i).running())
        oracle_.look(world_.now(), world_.machine(i), leader ? &world_.machine(*leader) : nullptr);
  }

  bool recover() {
    if (world_.violations().any()) return false;
    if (!world_.run_until([this] { return world_.converged(); }, kStallRecoveryBound))
      world_.violations().report(
          world_.now(), "no progress",
          fmt::format("the cluster did not converge within {} s in the stall drill: {}",
                      kStallRecoveryBound / seconds(1), world_.progress_text()));
    look();
    return !world_.violations().any();
  }

  World& world_;
  Rng rng_;
  ReadinessOracle oracle_;
  std::int64_t value_ = 0;  // Of the latest write.
};

}  // namespace

void run_stall_drill(World& world) {
  StallDrill drill(world, world.rng().derive("stall drill"));
  for (int scene = 0; scene < 2; ++scene) drill.run();
}

}  // namespace lockstep::sim
