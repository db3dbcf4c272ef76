#include "chaos/plan/plan_map.h"

#include <fmt/format.h>

#include <algorithm>

#include "chaos/util/text.h"

namespace lockstep::chaos {
namespace {

using sim::Param;
using sim::Trigger;
using sim::Verb;

struct Counterpart {
  std::string_view needs;  // A capability of the agents; empty if there is no counterpart.
  std::string_view note;   // How it differs, or else why there is none.
};

Counterpart counterpart_of(const sim::PlanStep& step) {
  constexpr std::string_view kResent = "TCP may retransmit messages that the simulator drops";
  constexpr std::string_view kSyncsBlock = "every sync that begins in this time blocks for as long";
  switch (step.verb) {
    case Verb::kill:
    case Verb::pause:
    case Verb::snapshot:
    case Verb::transfer_leadership:
      return {"process", ""};
    case Verb::stop:
      return {"process", step.get(Param::leave) != 0 ? "the node stays a member" : ""};
    case Verb::power_loss:
      return {"disk", "the kernel decides which unsynced writes are lost"};
    case Verb::crash_in_io:
      return {step.get(Param::power) != 0 ? "disk" : "process",
              "the crash does not come after the same number of disk operations"};
    case Verb::slow_start:
      return {"process", "the node is killed, and stays down for its slow start too"};
    case Verb::stall:
      if (step.choice(Param::worker) == 0) return {"clock", kSyncsBlock};
      return {"", "only the log worker of a real node can be stalled"};
    case Verb::partition:
    case Verb::block_inbound:
    case Verb::block_outbound:
      return {"net", kResent};
    case Verb::clog:
      return {"net", "the messages arrive at TCP's next retransmission"};
    case Verb::drop_messages:
    case Verb::duplicate_messages:
      return {"messages", ""};
    case Verb::hold_messages:
      return {"messages", "the message is lost if its connection closes"};
    case Verb::await_message:
      return {"messages", "the next step follows the message by some milliseconds"};
    case Verb::change_address:
      return {"files", "partitions do not affect the node's new port"};
    case Verb::slow_disk:
      return {"clock", "each sync takes 50 ms longer"};
    case Verb::hang_disk:
      return {"clock", kSyncsBlock};
    case Verb::disk_full:
      return {"disk", ""};
    case Verb::fail_syncs:
    case Verb::fail_writes:
      return {"disk", "every write and sync fails until the node exits"};
    case Verb::corrupt:
      return {"files", "the node is killed, bits of its database file flip, and it restarts"};
    case Verb::lose_disk:
      return {"files", "the node is removed from the cluster before it rejoins"};
    case Verb::clock_jump:
    case Verb::wall_clock_jump:
      return {"clock", ""};
    case Verb::clock_drift:
      return {"clock", "the drift is rounded up to a multiple of 1000 ppm"};
    case Verb::remove_member:
      return {"process", "the request is retried until it succeeds"};
    case Verb::restore_member:
      return {"process", "a removed node is restarted, and rejoins"};
    case Verb::save_disk:
    case Verb::restore_disk:
      return {"", "a disk rollback is safe only at moments that the simulator can recognise"};
    case Verb::foreign_messages:
    case Verb::swap_address:
      return {"", "it needs a second cluster"};
    default:
      return {"", "lockstep-chaos has no such fault"};
  }
}

std::string_view what_provides(std::string_view need) {
  if (need == "net") return "a firewall for each node";
  if (need == "messages") return "a message proxy for each node";
  if (need == "disk") return "a disk for each node";
  if (need == "clock") return "the chaos build of lockstepd";
  return "an agent beside each node";
}

bool can(const RealCluster& cluster, std::string_view need) {
  return !cluster.able || cluster.able->contains(std::string(need));
}

RealTrigger trigger_of(const sim::PlanStep& step, const RealCluster& cluster) {
  using enum RealTrigger::Kind;
  const bool crashes =
      step.verb == Verb::kill || step.verb == Verb::power_loss || step.verb == Verb::crash_in_io;
  // A node stops at a crash point, so only a crash of that node can follow.
  const bool can_trap = crashes && !step.node(Param::of) && can(cluster, "clock");
  const auto point = [&](const char* name) {
    return can_trap ? RealTrigger{crash_point, name} : RealTrigger{};
  };
  const auto sent = [&](std::string_view type) {
    return can(cluster, "messages") ? RealTrigger{message, type} : RealTrigger{};
  };
  switch (step.trigger()) {
    case Trigger::elected:
      return {election};
    case Trigger::vote:
      return sent("vote-reply");
    case Trigger::ack:
      return sent("append-reply");
    case Trigger::message:
      return sent(step.message_type());
    case Trigger::log_sync:
      return point("log-synced");
    case Trigger::log_write:
      return point("log-written");
    case Trigger::wal_write:
      return point("wal-written");
    case Trigger::vote_sync:
      return point("vote-synced");
    case Trigger::database_sync:
      return point("database-synced");
    default:
      return {};
  }
}

std::string trigger_difference(const MappedFault& fault) {
  const sim::PlanStep& step = *fault.step;
  if (step.trigger() == Trigger::none) return "";
  if (fault.trigger.kind == RealTrigger::Kind::none) return "it does not wait for its event";
  const bool is_of_message = sim::is_message_fault(step.verb) || step.verb == Verb::await_message;
  if (is_of_message && step.trigger() == Trigger::message) return "";
  if (fault.trigger.kind != RealTrigger::Kind::crash_point)
    return "it follows its event by some milliseconds";
  const bool exact = step.get(Param::nth) <= 1 && step.get(Param::after) == 0;
  return exact ? "" : "it strikes at the first such event, without a delay";
}

bool names_absent_node(const sim::PlanStep& step, std::size_t nodes) {
  const auto is_absent = [&](Param param) { return step.node(param).value_or(0) >= nodes; };
  return step.nodes >> nodes != 0 || is_absent(Param::to) || is_absent(Param::of);
}

MappedFault map_fault(const sim::PlanStep& step, const RealCluster& cluster) {
  const Counterpart real = counterpart_of(step);
  MappedFault fault{.step = &step};
  const std::uint64_t present = (std::uint64_t{1} << cluster.nodes) - 1;
  // A partition still divides the nodes that exist.
  const bool divides = step.verb == Verb::partition && (step.nodes & present) != 0 &&
                       (step.nodes & present) != present;
  if (real.needs.empty())
    fault.omitted = real.note;
  else if (!divides && names_absent_node(step, cluster.nodes))
    fault.omitted = fmt::format("the real cluster has only n1 to n{}", cluster.nodes);
  else if (!can(cluster, real.needs))
    fault.omitted =
        fmt::format("it needs {}; see `lockstep-chaos doctor`", what_provides(real.needs));
  if (!fault.omitted.empty()) return fault;
  fault.trigger = trigger_of(step, cluster);
  const std::string timing = trigger_difference(fault);
  fault.differs =
      fmt::format("{}{}{}", real.note, real.note.empty() || timing.empty() ? "" : "; ", timing);
  return fault;
}

}  // namespace

std::vector<MappedFault> map_faults(const sim::Plan& plan, const RealCluster& cluster) {
  std::vector<MappedFault> faults;
  const sim::PlanStep* const ready = plan.find(Verb::ready);
  bool has_damaged = false;
  for (const sim::PlanStep& step : plan.steps) {
    if (!is_mapped(step.verb)) continue;
    MappedFault& fault = faults.emplace_back(map_fault(step, cluster));
    if (!fault.omitted.empty()) continue;
    // The simulator checks that enough good copies remain. Without that check, a second damage
    // could lose data with no bug.
    const bool damages = step.verb == Verb::corrupt || step.verb == Verb::lose_disk;
    if (damages && (has_damaged || cluster.nodes < 3))
      fault.omitted = "a replay damages one disk at most, and only of three or more nodes";
    has_damaged = has_damaged || damages;
    if (ready == nullptr || &step < ready)
      fault.differs += std::string(fault.differs.empty() ? "" : "; ") +
                       "it strikes after the bootstrap, not during it";
  }
  return faults;
}

std::string step_title(const sim::Plan& plan, const sim::PlanStep& step) {
  return fmt::format("{} {}, {}", plan.line_unit, step.line, sim::step_text(step));
}

std::string describe_mapping(const sim::Plan& plan, const RealCluster& cluster) {
  std::string text;
  for (const MappedFault& fault : map_faults(plan, cluster))
    text += fmt::format("{}: {}\n", step_title(plan, *fault.step),
                        !fault.omitted.empty()  ? "NOT REPLAYED: " + fault.omitted
                        : fault.differs.empty() ? "exact"
                                                : "approximate: " + fault.differs);
  if (text.empty()) text = "The plan has no faults.\n";
  if (cluster.nodes != plan.nodes || plan.learner)
    text += fmt::format("The plan has {} voters{}; the real cluster has {} voters.\n", plan.nodes,
                        plan.learner ? " and a learner" : "", cluster.nodes);
  if (!plan.omitted.empty())
    text += "The replay omits these parts of the simulated run, which no step can express:\n";
  for (const std::string& each : plan.omitted) text += indented(each);
  if (plan.is_scenario) return text;
  return text +
         "The usual clients and settings of lockstep-chaos replace the plan's operations, "
         "workloads and settings.\n";
}

}  // namespace lockstep::chaos
