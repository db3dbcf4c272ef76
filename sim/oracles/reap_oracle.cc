#include "sim/oracles/reap_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

// A leader removes one member at a time, and finds the next at its next check.
Duration between_removals_max() {
  return kMemberCheckPeriod() + milliseconds(100);
}

}  // namespace

void ReapOracle::after_step(TimePoint now, const Machine& machine) {
  if (timeouts_.voters == Duration::zero() && timeouts_.read_replicas == Duration::zero()) return;
  const raft::Core& core = machine.node().core();
  if (core.role() != raft::Role::leader) return;
  Leadership& led = leaders_[machine.number()];
  if (led.start != machine.starts()) led = {};
  if (led.term != core.term()) led.heard.clear();
  if (led.term != core.term() || led.members_index != core.membership_index())
    led.silent_since.clear();
  // A node that joins again is a new member, so its earlier silence does not count.
  std::erase_if(led.heard, [&core](const auto& each) {
    return core.membership().find(each.first) == nullptr;
  });
  led.start = machine.starts();
  led.term = core.term();
  led.members_index = core.membership_index();
  const Duration active = machine.active_time();
  const bool is_idle = !led.is_removing && active - led.last_attempt_ended > between_removals_max();
  for (const raft::Member& member : core.membership().members) {
    if (member.id.value == machine.name()) continue;
    TimePoint& heard = led.heard.try_emplace(member.id, machine.clock().now()).first->second;
    static_assert(excluded("the state of the Raft core"));
    heard = std::max(heard, core.last_contact(member.id).value_or(heard));
    const Duration silence = active - led.silent_since.try_emplace(member.id, active).first->second;
    const Duration timeout = timeout_of(member);
    if (timeout == Duration::zero() || silence < timeout) continue;
    violations_.judged("silent member not reaped");
    if (is_idle && silence > timeout + reap_delay_max())
      violations_.report(
          now, "silent member not reaped",
          fmt::format("{} has had no message from {} for {} ms and is not removing it, although "
                      "the timeout is {} ms",
                      machine.name(), member.id.value, silence / milliseconds(1),
                      timeout / milliseconds(1)));
  }
}

void ReapOracle::delivered(const Machine& machine, const Machine& sender) {
  const auto led = leaders_.find(machine.number());
  if (led != leaders_.end()) led->second.silent_since[{sender.name()}] = machine.active_time();
}

void ReapOracle::logged(TimePoint now, const Machine& machine, std::string_view line) {
  constexpr std::string_view kRemoving = "removing node ";
  Leadership& led = leaders_[machine.number()];
  led.is_removing = line.starts_with(kRemoving);
  led.last_attempt_ended = machine.active_time();
  if (line.ends_with(" was removed")) trace_.count(Sign::reaped);
  if (!led.is_removing) return;
  line.remove_prefix(kRemoving.size());
  check_removal(now, machine, {std::string(line.substr(0, line.find(':')))});
}

void ReapOracle::check_removal(TimePoint now, const Machine& machine, const NodeId& id) {
  const raft::Core& core = machine.node().core();
  const Leadership& led = leaders_[machine.number()];
  const raft::Member* member = core.membership().find(id);
  const auto heard = led.heard.find(id);
  violations_.judged("live member reaped");
  if (core.role() != raft::Role::leader || member == nullptr || heard == led.heard.end())
    return violations_.report(
        now, "live member reaped",
        fmt::format("{} removes {}, which is not its follower", machine.name(), id.value));
  const Duration silence = machine.clock().now() - heard->second;
  const Duration timeout = timeout_of(*member);
  if (timeout == Duration::zero() || silence < timeout)
    violations_.report(now, "live member reaped",
                       fmt::format("{} removes {} after {} ms of silence, but the timeout is {} ms",
                                   machine.name(), id.value, silence / milliseconds(1),
                                   timeout / milliseconds(1)));
}

}  // namespace lockstep::sim
