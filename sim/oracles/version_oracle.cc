#include "sim/oracles/version_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <variant>

#include "node/common/settings.h"

namespace lockstep::sim {

VersionOracle::VersionOracle(Violations& violations, std::size_t machines)
    : violations_(violations), machines_(machines) {}

void VersionOracle::starts(TimePoint now, const Machine& machine, wire::VersionRange binary) {
  Watched& watched = machines_[machine.number()];
  for (auto version = watched.binary.min; version <= watched.binary.max; ++version)
    watched.supported_until[version] = now;
  watched.name = machine.name();
  watched.binary = binary;
  watched.raise_requested.reset();
}

void VersionOracle::raise_requested(TimePoint now, const Machine& machine) {
  machines_[machine.number()].raise_requested = now;
}

void VersionOracle::raise_answered(const Machine& machine) {
  machines_[machine.number()].raise_requested.reset();
}

bool VersionOracle::is_raising(const Machine& machine) const {
  return machines_[machine.number()].raise_requested.has_value();
}

// RaftOracle checks that the commit index is right.
void VersionOracle::note_commit(const Machine& machine) {
  const raft::Core& core = machine.node().core();
  committed_ = std::max(committed_, node::version_of(core.membership_at(core.commit())));
}

void VersionOracle::sent(TimePoint now, const Machine& machine, const wire::Frame& frame) {
  if (frame.version > committed_ && machine.running()) note_commit(machine);
  violations_.judged("format newer than the cluster version");
  if (frame.version > committed_)
    violations_.report(now, "format newer than the cluster version",
                       fmt::format("{} sent {} a frame of version {} at cluster version {}",
                                   machine.name(), frame.to.value, frame.version, committed_));
  if (const auto* ask = std::get_if<wire::JoinAsk>(&frame.body))
    joiners_[ask->id] = machines_[machine.number()].binary;
  const auto* reply = std::get_if<wire::JoinReply>(&frame.body);
  if (reply == nullptr || reply->answer != wire::JoinReply::Answer::admitted) return;
  const auto joiner = joiners_.find(reply->id);
  if (joiner == joiners_.end() || !machine.running()) return;
  const wire::ClusterVersion version = node::version_of(machine.node().core().membership());
  if (!joiner->second.contains(version))
    violations_.report(
        now, "member at an unsupported cluster version",
        fmt::format("{} admitted {}, which supports {}, at version {}", machine.name(),
                    frame.to.value, describe(joiner->second), version));
}

void VersionOracle::after_step(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Watched& watched = machines_[machine.number()];
  note_commit(machine);
  if (core.membership().members.empty()) return;
  const wire::ClusterVersion version = node::version_of(core.membership());
  violations_.judged("member at an unsupported cluster version");
  if (!watched.binary.contains(version))
    violations_.report(now, "member at an unsupported cluster version",
                       fmt::format("{} supports {} but runs at version {}", machine.name(),
                                   describe(watched.binary), version));
  if (core.role() != raft::Role::leader || core.is_recovering()) return;
  const raft::Position entry{core.membership_index(), core.term()};
  const bool is_own = entry.index >= core.first_index() && entry.index > LogIndex{1} &&
                      core.term_at(entry.index) == entry.term;
  if (is_own && std::exchange(watched.judged, entry) != entry)
    judge_change(now, machine, node::version_of(core.membership_at(entry.index.prev())));
}

void VersionOracle::judge_change(TimePoint now, const Machine& leader,
                                 wire::ClusterVersion before) {
  const raft::Membership& membership = leader.node().core().membership();
  const wire::ClusterVersion version = node::version_of(membership);
  violations_.judged("invalid cluster version change");
  if (version == before) return;
  const auto report = [&](const std::string& why) {
    violations_.report(now, "invalid cluster version change",
                       fmt::format("{} changed the version from {} to {} {}", leader.name(), before,
                                   version, why));
  };
  const auto requested = machines_[leader.number()].raise_requested;
  if (version < before || !requested) return report("without a request");
  for (const raft::Member& member : membership.members) {
    const auto watched = std::ranges::find(machines_, member.id.value, &Watched::name);
    if (watched == machines_.end() || watched->binary.contains(version)) continue;
    const auto until = watched->supported_until.find(version);
    if (until == watched->supported_until.end() || until->second < *requested)
      report("although " + member.id.value + " has not supported it since the request");
  }
}

}  // namespace lockstep::sim
