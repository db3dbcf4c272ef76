// What each fault of a plan does to real nodes. plan_map.cc says how that differs from the
// simulator.
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "chaos/cluster/http_client.h"
#include "chaos/plan/plan_player.h"

namespace lockstep::chaos {
namespace {

constexpr Duration kSlowSync = milliseconds(50);
constexpr Duration kOperatorTimeout = seconds(3);
constexpr int kMovedPortOffset = 10;

// Whether the step cuts the link from one node to another.
bool cuts_link(const sim::PlanStep& step, std::size_t from, std::size_t to) {
  const auto is_named = [&step](std::size_t node) { return (step.nodes >> node & 1U) != 0; };
  if (from == to) return false;
  if (step.verb == sim::Verb::partition) return is_named(from) != is_named(to);
  if (step.verb == sim::Verb::block_inbound) return is_named(to);
  return is_named(from) && (step.verb != sim::Verb::clog || step.node(sim::Param::to) == to);
}

}  // namespace

void PlanPlayer::inject(const Step& step) {
  using enum sim::Verb;
  const auto slow_syncs = [&](Duration delay) {
    for_a_while(step, nodes_[step.node()].slow, fmt::format("sync {}", delay / milliseconds(1)),
                "sync 0");
  };
  switch (step.verb) {
    case pause:
      workload_.prefer(step.node());
      return for_a_while(step, nodes_[step.node()].paused, "stop", "cont");
    case disk_full:
      return for_a_while(step, nodes_[step.node()].full, "fill", "room");
    case slow_disk:
      return slow_syncs(kSlowSync);
    case stall:
    case hang_disk:
      // A sync that has begun cannot be released, so it must not outlast the final checks.
      return slow_syncs(std::min(step.duration(sim::Param::length), sim::kStepWaitMax));
    case partition:
    case block_inbound:
    case block_outbound:
    case clog:
      return cut_links(step);
    case drop_messages:
    case duplicate_messages:
    case hold_messages:
      return disturb_messages(step);
    case clock_jump:
    case clock_drift:
    case wall_clock_jump:
      return shift_clock(step);
    default:
      return step.verb < clock_jump ? crash(step) : operate(step);
  }
}

void PlanPlayer::for_a_while(const Step& step, int& count, const std::string& begin,
                             const std::string& end) {
  const auto change = [this, &count](int by) {
    const std::lock_guard lock(mutex_);
    return count += by;
  };
  change(1);
  note(step, Stage::effective, nemesis_.ask(step.node(), begin));
  keep(step, step.duration(sim::Param::length));
  note(step, Stage::healed,
       change(-1) == 0 ? nemesis_.ask(step.node(), end) : "another such fault continues");
}

// Ends the node's process, and does to its files what the step says.
Result<std::string> PlanPlayer::damage(const Step& step) {
  using enum sim::Verb;
  const auto ask = [&](const std::string& line) { return nemesis_.ask(step.node(), line); };
  if (step.verb == power_loss || step.get(sim::Param::power) != 0) return ask("power");
  if (step.verb == fail_syncs || step.verb == fail_writes) return ask("fail");
  if (step.verb == stop) return ask("term");
  auto killed = ask("kill");
  if (step.verb == lose_disk) return ask("wipe");
  if (step.verb == corrupt) return ask(fmt::format("rot {}", step.get(sim::Param::seed) & 0x7fff));
  if (step.verb != change_address) return killed;
  return ask(fmt::format("move {}", cluster_.places()[step.node()].raft_port + kMovedPortOffset));
}

void PlanPlayer::crash(const Step& step) {
  const std::size_t node = step.node();
  std::unique_lock lock(mutex_);
  ++nodes_[node].down;
  lock.unlock();
  note(step, Stage::effective, damage(step));
  keep(step, step.duration(sim::Param::restart) + step.duration(sim::Param::length));
  if (step.verb == sim::Verb::lose_disk) note(step, Stage::installed, remove_member(node));
  lock.lock();
  const bool is_last = --nodes_[node].down == 0;
  if (is_last) nodes_[node].removed = false;
  lock.unlock();
  note(step, Stage::healed, is_last ? nemesis_.ask(node, "start") : "another fault keeps it down");
}

// Each node drops what arrives over its cut links.
Result<std::string> PlanPlayer::install_rules() {
  std::size_t links = 0;
  for (std::size_t to = 0; to < nodes_.size(); ++to) {
    NodeFaults& node = nodes_[to];
    std::string senders;
    for (std::size_t from = 0; from < nodes_.size(); ++from) {
      if (!node.cut[from] && node.clogged[from] == 0) continue;
      senders += " " + cluster_.places()[from].address;
      ++links;
    }
    const bool had_rules = std::exchange(node.has_rules, !senders.empty());
    if (had_rules || node.has_rules)
      TRY(cluster_.ask(to, node.has_rules ? "cut deaf" + senders : "mend"));
  }
  return fmt::format("{} one-way links are cut", links);
}

// As in the simulator, the end of the newest partition heals all partitions. A clog ends by itself.
void PlanPlayer::cut_links(const Step& step) {
  const bool clogs = step.verb == sim::Verb::clog;
  const auto each_link = [this](const auto& change) {
    for (std::size_t to = 0; to < nodes_.size(); ++to)
      for (std::size_t from = 0; from < nodes_.size(); ++from) change(nodes_[to], from, to);
  };
  if (std::has_single_bit(step.nodes)) workload_.prefer(step.node());
  std::unique_lock lock(firewall_mutex_);
  const std::uint64_t number = clogs ? 0 : ++cuts_;
  each_link([&](NodeFaults& receiver, std::size_t from, std::size_t to) {
    const bool is_cut = cuts_link(step, from, to);
    if (clogs) receiver.clogged[from] += is_cut ? 1 : 0;
    if (!clogs && is_cut) receiver.cut[from] = true;
  });
  note(step, Stage::effective, install_rules());
  lock.unlock();
  keep(step, step.duration(sim::Param::length));
  lock.lock();
  each_link([&](NodeFaults& receiver, std::size_t from, std::size_t to) {
    if (clogs) receiver.clogged[from] -= cuts_link(step, from, to) ? 1 : 0;
    if (!clogs && number == cuts_) receiver.cut[from] = false;
  });
  note(step, Stage::healed, install_rules());
}

std::string_view PlanPlayer::proxy_fault(const Step& step) {
  if (step.verb == sim::Verb::drop_messages) return "lost";
  if (step.verb == sim::Verb::duplicate_messages) return "doubled";
  return step.verb == sim::Verb::hold_messages ? "held" : "none";
}

// The proxy has acted on a single message already, when it picked it.
void PlanPlayer::disturb_messages(const Step& step) {
  const std::size_t node = step.node();
  if (step.verb == sim::Verb::hold_messages)
    return for_a_while(step, nodes_[node].messages, "picked", "release");
  if (step.trigger() == sim::Trigger::message) {
    note(step, Stage::effective, cluster_.ask(node, "picked"));
    return note(step, Stage::healed, "nothing to heal");
  }
  std::unique_lock lock(mutex_);
  ++nodes_[node].messages;
  lock.unlock();
  const std::string_view fault = proxy_fault(step);
  note(step, Stage::installed,
       cluster_.ask(node, fmt::format("message {} {}", fault, step.get(sim::Param::one_in))));
  keep(step, step.duration(sim::Param::length));
  const std::string hits = cluster_.ask(node, fmt::format("messages {}", fault)).value_or("0");
  if (hits != "0") note(step, Stage::effective, hits + " messages affected");
  lock.lock();
  const bool is_last = --nodes_[node].messages == 0;
  lock.unlock();
  note(step, Stage::healed,
       is_last ? cluster_.ask(node, "release") : "another such fault continues");
}

void PlanPlayer::shift_clock(const Step& step) {
  const std::size_t node = step.node();
  std::int64_t ms = step.duration(sim::Param::by) / milliseconds(1);
  if (step.verb == sim::Verb::clock_jump) {
    note(step, Stage::effective, cluster_.ask(node, fmt::format("clock leap {}", ms)));
    return note(step, Stage::healed, "nothing to heal");
  }
  if (step.verb == sim::Verb::wall_clock_jump) {
    std::unique_lock lock(mutex_);
    ms = nodes_[node].wall_ahead_ms += ms;
    lock.unlock();
    return note(step, Stage::effective, cluster_.ask(node, fmt::format("clock wall {}", ms)));
  }
  const std::int64_t ppm = step.get(sim::Param::ppm);
  const std::int64_t ms_per_second = (ppm < 0 ? ppm - 999 : ppm + 999) / 1000;
  note(step, Stage::effective, cluster_.ask(node, fmt::format("clock rate {}", ms_per_second)));
  if (step.get(sim::Param::length) == 0) return;
  keep(step, step.duration(sim::Param::length));
  note(step, Stage::healed, cluster_.ask(node, "clock rate 0"));
}

Result<std::string> PlanPlayer::remove_member(std::size_t node) {
  const std::size_t asked = nemesis_.leader().value_or(node);
  return nemesis_.remove_member(cluster_.places()[node].name,
                                asked != node ? asked : (node + 1) % nodes_.size());
}

// A removed node asks to join again when it starts.
Result<std::string> PlanPlayer::rejoin(std::size_t node) {
  std::unique_lock lock(mutex_);
  if (!std::exchange(nodes_[node].removed, false) || nodes_[node].down > 0)
    return fail(Errc::refused, "the node was not removed, or is down");
  lock.unlock();
  std::ignore = nemesis_.ask(node, "kill");
  return nemesis_.ask(node, "start");
}

void PlanPlayer::operate(const Step& step) {
  const std::vector<Place>& places = cluster_.places();
  Result<std::string> done;
  if (step.verb == sim::Verb::snapshot) {
    done = order(places[step.node()], json_request("POST", "/snapshot?trailing_logs=1"),
                 kOperatorTimeout);
  } else if (step.verb == sim::Verb::transfer_leadership) {
    const auto to = step.node(sim::Param::to);
    const std::string body = to ? fmt::format(R"({{"id":"{}"}})", places[*to].name) : "";
    done = order(places[nemesis_.leader().value_or(0)], json_request("POST", "/leader?wait", body),
                 kOperatorTimeout);
  } else if (step.verb == sim::Verb::remove_member) {
    done = remove_member(step.node());
    // A request that failed may still have taken effect.
    const std::lock_guard lock(mutex_);
    nodes_[step.node()].removed = true;
  } else {
    done = rejoin(step.node());
  }
  note(step, Stage::effective, done);
  note(step, Stage::healed, "nothing to heal");
}

}  // namespace lockstep::chaos
