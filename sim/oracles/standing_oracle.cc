#include "sim/oracles/standing_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "sim/machine/util/excluded.h"

namespace lockstep::sim {

void StandingOracle::after_step(TimePoint now, const Machine& machine) {
  Seen& seen = seen_[machine.number()];
  const node::Node& node = machine.node();
  const raft::Core& core = node.core();
  seen.applied = node.applied();
  while (!seen.owed.empty() && seen.owed.front().first <= node.applied()) seen.owed.pop_front();
  if (core.commit() > (seen.owed.empty() ? node.applied() : seen.owed.back().first))
    seen.owed.emplace_back(core.commit(), machine.clock().now());
  // Oracles read each node's role, term, indexes and last contacts. They compare votes,
  // acknowledgements and durable indexes with the messages and disk writes that they see, but not
  // the times of contact.
  static_assert(excluded("the state of the Raft core"));
  if (const auto heard = core.leader_contact()) seen.heard = heard;
  if (core.role() != raft::Role::leader) return seen.leads_since.reset();
  seen.led = now;
  // Of fewer members those that are left may have been silent for long: it finds out as before.
  if (seen.leads_since && seen.members == core.membership_index()) return;
  seen.leads_since = machine.clock().now();
  seen.members = core.membership_index();
}

// One look proves nothing: after a pause, or a jump of its clock, other steps come before its
// timer.
void StandingOracle::check_leader(TimePoint now, const Machine& machine) {
  constexpr Duration kBetweenLooks = milliseconds(100);
  constexpr unsigned kLooks = 5;
  Seen& seen = seen_[machine.number()];
  if (now - seen.looked < kBetweenLooks) return;
  seen.looked = now;
  seen.alone = is_alone(machine) ? seen.alone + 1 : 0;
  if (seen.leads_since) violations_.judged("leader without quorum did not step down");
  if (seen.alone != kLooks) return;
  violations_.report(
      now, "leader without quorum did not step down",
      fmt::format(
          "{} is still leader of term {} after more than {} ms without contact with a quorum",
          machine.name(), machine.node().core().term().value, patience_ / milliseconds(1)));
}

// It leads, and has not heard a majority for longer than it may.
bool StandingOracle::is_alone(const Machine& machine) const {
  const Seen& seen = seen_[machine.number()];
  if (!seen.leads_since || machine.paused()) return false;
  const raft::Core& core = machine.node().core();
  const TimePoint now = machine.clock().now();
  std::vector<TimePoint> heard;
  for (const raft::Member& member : core.membership().members) {
    if (!member.voter) continue;
    const bool itself = member.id.value == machine.name();
    heard.push_back(itself ? now : core.last_contact(member.id).value_or(*seen.leads_since));
  }
  const std::size_t quorum = core.membership().quorum();
  if (heard.size() < quorum) return false;
  const auto nth = heard.begin() + static_cast<std::ptrdiff_t>(quorum - 1);
  std::ranges::nth_element(heard, nth, std::greater<>());
  return now - std::max(*nth, *seen.leads_since) > patience_;
}

StandingOracle::Asked StandingOracle::ask(TimePoint now, const Machine& machine,
                                          Asked asked) const {
  asked.at = now;
  asked.own = machine.clock().now();
  asked.start = machine.starts();
  if (asked.weak && asked.may_be_long)
    for (const Seen& seen : seen_) asked.applied.push_back(seen.applied);
  if (!machine.running()) return asked;
  asked.alone = is_alone(machine);
  asked.members = machine.node().core().membership_index();
  return asked;
}

// One that has started since may have led with anything, before or afterwards.
bool StandingOracle::is_as_new_as_a_leader(const Machine& machine, const Asked& asked) const {
  for (std::size_t i = 0; i < seen_.size(); ++i) {
    if (seen_[i].began >= asked.at) return true;
    if (seen_[i].led >= asked.at && machine.node().applied() >= asked.applied[i]) return true;
  }
  return false;
}

std::optional<std::string> StandingOracle::objection(const Machine& machine,
                                                     const Asked& asked) const {
  // What another process knew nobody can tell any more.
  if (!machine.running() || machine.starts() != asked.start) return std::nullopt;
  const Seen& seen = seen_[machine.number()];
  const raft::Core& core = machine.node().core();
  const bool led = seen.led && *seen.led >= asked.at;
  if (asked.weak) {
    // Others than voters take `auto` for `none`.
    const bool votes = core.membership().is_voter(NodeId{machine.name()}) &&
                       core.membership_index() == asked.members;
    if (votes && !led && !asked.may_be_long)
      return "a voter that is not the leader served a weak read";
    if (votes && !led && !is_as_new_as_a_leader(machine, asked))
      return "a follower served a weak read although it had applied less than the leader had when "
             "the read was sent";
    if (asked.alone && is_alone(machine)) return "a leader without a quorum served a weak read";
    return std::nullopt;
  }
  if (asked.freshness == Duration::zero() || led) return std::nullopt;
  if (!seen.heard || asked.own - *seen.heard > asked.freshness)
    return fmt::format(
        "the read has freshness={}ms, but the node had no contact with the leader in that time",
        asked.freshness / milliseconds(1));
  if (asked.strict && !seen.owed.empty() && asked.own - seen.owed.front().second > asked.freshness)
    return fmt::format(
        "the read has freshness={}ms and freshness_strict, but index {} was committed and not "
        "applied for {} ms",
        asked.freshness / milliseconds(1), seen.owed.front().first.value,
        (asked.own - seen.owed.front().second) / milliseconds(1));
  return std::nullopt;
}

}  // namespace lockstep::sim
