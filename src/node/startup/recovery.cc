#include "node/startup/recovery.h"

#include <string>
#include <utility>

#include "base/hash.h"
#include "base/instruments.h"
#include "node/common/opened_storage.h"

namespace lockstep::node {
namespace {

Status check_recovery(const raft::Membership& members, const Storage& storage) {
  const auto& recovered = storage.recovered;
  if (newest_membership(recovered).members.empty())
    return fail(Errc::refused,
                "raft/peers.json: this node has no data to recover from. Remove this node from the "
                "file on the other nodes, delete the file here, and start this node with -join");
  const raft::Position fence = recovered.fence;
  if (fence.index > recovered.base.index && !log_holds(recovered, fence))
    return fail(Errc::refused,
                "raft/peers.json: this node was still joining the cluster and has incomplete data. "
                "Remove it from the file on the other nodes, then start it with an empty data "
                "directory and -join");
  // With room for API addresses, name and settings.
  if (raft::encode(members).size() > raft::kMembershipBytesMax / 2)
    return fail(Errc::refused,
                "raft/peers.json: too many members, or their IDs and addresses are too long: the "
                "list is limited to " +
                    std::to_string(raft::kMembershipBytesMax / 2) + " bytes");
  return {};
}

// Of the members that the file names, as the log knows them: where they serve, and since when they
// are members, without which a former one would be taken for the one that has its id now.
raft::Membership forced_of(const raft::Membership& members, ClusterId name,
                           const raft::Membership& known) {
  raft::Membership forced = members;
  forced.cluster = name;
  forced.settings = known.settings;
  for (auto& member : forced.members) {
    const auto* before = known.find(member.id);
    if (before == nullptr) continue;
    member.api_addr = before->api_addr;
    member.since = before->since;
  }
  return forced;
}

}  // namespace

ClusterId name_among(const raft::Membership& members) {
  RunningHash high;
  RunningHash low;
  low.add(std::uint64_t{1});
  for (auto* hash : {&high, &low}) {
    hash->add("recovery");
    for (const auto& member : members.members) {
      hash->add(member.id.value);
      hash->add(member.address);
      hash->add(std::uint64_t{member.voter});
    }
  }
  return {high.value(), low.value()};
}

ClusterId name_by_recovery(ClusterId among, ClusterId drawn) {
  RunningHash whose;
  whose.add("recovered");
  for (const std::uint64_t each : {among.high, among.low, drawn.high}) whose.add(each);
  return {drawn.high, whose.value()};
}

bool is_name_by_recovery(ClusterId among, ClusterId name) {
  return !among.is_nil() && !name.is_nil() && name == name_by_recovery(among, name);
}

const raft::Membership& newest_membership(const raft::Recovered& recovered) {
  return recovered.memberships.empty() ? recovered.base_membership
                                       : recovered.memberships.back().second;
}

bool log_holds(const raft::Recovered& recovered, raft::Position at) {
  if (at == recovered.base) return true;
  if (at.index <= recovered.base.index) return false;
  const std::uint64_t offset = at.index - recovered.base.index;
  return offset <= recovered.terms.size() && recovered.terms[offset - 1] == at.term;
}

bool took_effect(const storage::VoteFile::Cluster& kept, ClusterId logged) {
  return kept.recovering && logged != kept.recovered_from &&
         is_name_by_recovery(kept.recovery, logged);
}

// Until it has taken effect it may begin again, with other members, too.
Status recover(const raft::Membership& members, ClusterId drawn, Storage& storage) {
  TRY(check_recovery(members, storage));
  const raft::Membership& known = newest_membership(storage.recovered);
  const auto kept = storage.vote->cluster();
  const ClusterId among = name_among(members);
  if (took_effect(kept, known.cluster) && kept.recovery == among) {
    LOCKSTEP_DEFENCE(forced_recovery_not_repeated);
    return {};
  }
  TRY(storage.vote->store_cluster(
      {.id = {}, .recovered_from = known.cluster, .recovery = among, .recovering = true}));
  storage.recovered.forced = forced_of(members, name_by_recovery(among, drawn), known);
  return {};
}

Status end_recovery(Storage& storage) {
  const auto kept = storage.vote->cluster();
  if (!kept.recovering) return {};
  const ClusterId logged = newest_membership(storage.recovered).cluster;
  if (!took_effect(kept, logged)) return storage.vote->store_cluster({.id = logged});
  return storage.vote->store_cluster(
      {.id = logged, .recovered_from = kept.recovered_from, .recovery = kept.recovery});
}

}  // namespace lockstep::node
