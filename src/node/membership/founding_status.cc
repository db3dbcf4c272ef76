// The part of Founding (node/membership/founding.h) that explains what a bootstrap is waiting for.
#include <string>

#include "node/membership/founding.h"

namespace lockstep::node {

std::string Founding::names_of(const raft::Membership& membership) {
  std::string names;
  for (const auto& member : membership.members)
    names += (names.empty() ? "" : ", ") + member.id.value + " (" + member.address + ")";
  return names;
}

std::string Founding::waits_for() const {
  if (mode_ == Mode::listening)
    return "the start-up check that no existing cluster lists this node as a member";
  if (is_suspended()) return "discovery: " + suspended_because_;
  if (mode_ == Mode::looking || mode_ == Mode::held)
    return "the other initial members: " + what_is_missing();
  return "";
}

std::string Founding::what_is_missing() const {
  if (is_suspended()) return suspended_because_;
  if (mode_ == Mode::electing) return "no leader was elected";
  std::string text;
  const auto add = [&](const std::string& missing) {
    if (!missing.empty()) text += (text.empty() ? "" : "; ") + missing;
  };
  if (mode_ == Mode::held) {
    for (const auto& member : consensus_.core().membership().members) {
      if (member.id == options_.self) continue;
      const Target* target = heard_from(member.id);
      add(target != nullptr ? what_is_missing_at(*target)
                            : "node " + member.id.value + " does not respond at " + member.address);
    }
    return text.empty() ? "the nodes do not agree on the initial members yet" : text;
  }
  std::size_t others = 0;
  for (const Target& target : targets_) {
    if (target.self) continue;
    ++others;
    add(what_is_missing_at(target));
  }
  if (mode_ == Mode::looking && others == options_.expect.members)
    add("this node is not one of the " + std::to_string(others) +
        " nodes in -join, so it will join their cluster once that has formed");
  return text.empty() ? "the nodes do not agree on the initial members yet" : text;
}

std::string Founding::what_is_missing_at(const Target& target) const {
  if (!target.heard || !is_current(target)) {
    const std::string error = env_.peers.connection_error(target.address);
    return target.address + " does not respond" + (error.empty() ? "" : " (" + error + ")");
  }
  const Heard& heard = *target.heard;
  const std::string who = "node " + heard.member.id.value + " at " + target.address;
  const auto& core = consensus_.core();
  const raft::Membership mine = mode_ == Mode::held ? core.membership() : proposal();
  if (heard.stage == wire::FoundReply::Stage::joining)
    return who +
           " is waiting to join an existing cluster and does not take part in the bootstrap (check "
           "its -bootstrap-expect)";
  if (heard.versions.min > options_.versions.max || heard.versions.max < options_.versions.min)
    return who + " supports only cluster " + describe(heard.versions) + " and this node only " +
           describe(options_.versions);
  const bool other =
      !heard.founders.members.empty() && !mine.members.empty() && heard.founders != mine;
  if (other && heard.founders.members == mine.members && heard.founders.settings != mine.settings)
    return who + " has different settings (-fk) or another cluster version";
  if (other) return who + " expects a cluster of " + names_of(heard.founders);
  if (heard.stage == wire::FoundReply::Stage::ready && heard.founders.members.empty())
    return who + " has not reached all the other nodes yet";
  if (mode_ == Mode::held && heard.stage != wire::FoundReply::Stage::founded)
    return who + " has not stored the initial membership yet";
  return "";
}

}  // namespace lockstep::node
