// What a node says of itself: its state, whether it serves, and what it waits for.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "node/state.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kTouchLost{"ready_contact_timeout", seconds(5)};

}  // namespace

NodeStatus Node::State::status() const {
  const auto& core = consensus.core();
  NodeStatus status;
  status.self = options.self;
  status.raft_addr = options.raft_addr;
  status.api_addr = options.api_addr;
  status.cluster = consensus.identity().cluster();
  status.holds_data = !is_new || !core.membership().members.empty();
  status.role = core.role();
  status.voter = core.membership().is_voter(options.self);
  status.term = core.term();
  status.leader = core.leader();
  if (status.leader) status.leader_addr = consensus.address_of(*status.leader);
  status.first_index = core.first_index();
  status.last_index = core.last_index();
  status.commit = core.commit();
  status.applied = applier.applied();
  status.durable = snapshotter.durable();
  status.last_term = core.term_at(status.last_index).value_or(Term{});
  status.applied_term = core.term_at(status.applied).value_or(Term{});
  status.durable_term = core.term_at(status.durable).value_or(Term{});
  status.members_index = core.membership_index();
  if (applied_at) status.applied_age = env.clock.now() - *applied_at;
  status.snapshots = snapshotter.made();
  status.wal_bytes = snapshotter.wal_bytes();
  const sql::DatabaseStatus of_database = database->status();
  status.pages = of_database.pages;
  status.temp_bytes = of_database.temp_bytes;
  status.temp_bytes_most = of_database.temp_bytes_most;
  status.disk_full = log_full || database_full;
  status.disk = room.status();
  status.snapshot_shortage = fetcher.shortage();
  status.identity_warning = doorkeeper.identity_warning();
  status.removed = joiner.was_removed();
  status.was_member = joiner.was_member() || (readiness.caught_up() && joiner.is_settled());
  status.recovering = consensus.identity().is_recovering();
  if (const auto error = out_of_service()) status.out_of_service = error->text;
  status.ready = is_ready();
  status.comparison = comparison_status();
  status.scrub = scrubber.status();
  status.waits_for = waits_for();
  status.settings = settings_of(core.membership());
  status.versions = options.versions;
  status.differs = agreement.differs();
  const auto& counts = doorkeeper.counts();
  status.turned_away = {counts.malformed, counts.misdirected, counts.foreign,
                        counts.copies,    counts.former,      counts.disbelieved};
  if (const auto contact = core.leader_contact())
    status.leader_contact_age = env.clock.now() - *contact;
  status.members = members();
  status.joins = membership.joins();
  status.leader_changes = consensus.leader_changes();
  status.preference = preference.status();
  for (const auto& peer : status.members)
    if (status.leader == peer.member.id) status.leader_api_addr = peer.api_addr;
  return status;
}

bool Node::State::is_ready() const {
  const bool settled = joiner.is_settled() || LOCKSTEP_BUG(ready_before_voter);
  return is_in_touch() && readiness.caught_up() && settled && !out_of_service() &&
         !proposer.is_refreshing() && !proposer.awaits_restore() && !stalled_behind();
}

Preference::Health Node::State::health() const {
  if (failed || !is_ready()) return Preference::Health::not_ready;
  const bool is_behind = consensus.core().role() != raft::Role::leader && is_lagging();
  return is_behind || log_full || database_full ? Preference::Health::not_applying
                                                : Preference::Health::healthy;
}

// After a snapshot is installed, the leader's first message may be another offer of it. That is
// contact without a commit index, and no sign that this node is behind.
bool Node::State::is_lagging() const {
  return can_tell_lag &&
         node::is_lagging(consensus.core().leader_contact(), lag.current_at(applier.applied()));
}

// This bounds how stale a session read usually is. No guarantee depends on it.
bool Node::State::serves_session_reads() const {
  const raft::Core& core = consensus.core();
  if (!readiness.caught_up() || !is_in_touch()) return false;
  if (core.role() == raft::Role::leader) return core.term_at(applier.applied()) == core.term();
  const std::optional<TimePoint> contact = core.leader_contact();
  return contact && env.clock.now() - *contact < options.raft.election_timeout && can_tell_lag &&
         !is_lagging();
}

std::optional<LogIndex> Node::State::stalled_behind() const {
  if (consensus.core().role() == raft::Role::leader && !LOCKSTEP_BUG(stalled_leader_unready))
    return std::nullopt;
  return stall.behind(env.clock.now(), applier.applied());
}

// It leads or hears who leads, and its disk takes what it is told.
bool Node::State::is_in_touch() const {
  const auto& core = consensus.core();
  if (!core.leader() || consensus.disk_waits() >= kTouchLost()) return false;
  if (core.role() == raft::Role::leader) return true;
  const auto contact = core.leader_contact();
  return contact && env.clock.now() - *contact < kTouchLost();
}

// A member's API address is in the log; what it said since may be newer.
std::vector<PeerStatus> Node::State::members() const {
  std::vector<PeerStatus> all;
  for (const auto& member : consensus.core().membership().members) {
    PeerStatus peer{
        .member = member, .api_addr = member.api_addr, .reachable = directory.reachable(member.id)};
    if (const auto* entry = directory.find(member.id)) {
      peer.api_addr = entry->api_addr;
      peer.version = entry->version;
      if (peer.reachable) peer.disk_free_bytes = writable_bytes(entry->room);
    }
    if (member.id == options.self) {
      peer.api_addr = options.api_addr;
      peer.disk_free_bytes = writable_bytes(room.own());
    }
    all.push_back(std::move(peer));
  }
  return all;
}

ComparisonStatus Node::State::comparison_status() const {
  const auto& last = comparison.last();
  ComparisonStatus status{.newest = comparison.newest(),
                          .mark = comparison.newest_mark(),
                          .compared = last.index,
                          .result = {},
                          .rounds = last.rounds};
  switch (last.verdict) {
    case Comparison::Verdict::unknown:
      break;
    case Comparison::Verdict::equal:
      status.result = "equal";
      break;
    case Comparison::Verdict::undecided:
      status.result = "undecided";
      break;
    case Comparison::Verdict::damaged:
      status.result = "damaged";
      break;
  }
  return status;
}

void Node::State::hash_at(std::optional<LogIndex> index, Duration wait,
                          std::move_only_function<void(Result<wire::HashPoint>)> done) {
  if (!index) return done(comparison.newest());
  applier.when_applied(
      *index, env.clock.now() + wait,
      life.guard([this, index = *index, done = std::move(done)](bool applied) mutable {
        if (!applied)
          return done(lockstep::fail(
              Errc::timeout,
              "index " + to_string(index) +
                  " was not applied before the timeout; this node has applied up to index " +
                  to_string(applier.applied())));
        if (const auto hash = comparison.at(index)) return done(wire::HashPoint{index, *hash});
        done(lockstep::fail(
            Errc::not_found,
            "the hash at index " + to_string(index) +
                " is not available: a node keeps hashes only for recent indexes at which an apply "
                "batch ended. Every node has them for recent multiples of " +
                std::to_string(options.hash_mark) + ", up to " +
                to_string(comparison.newest_mark().index)));
      }));
}

std::optional<Error> Node::State::out_of_service() const {
  const bool doubted =
      !comparison.in_doubt().empty() || !condemned_why.empty() || !stuck_why.empty();
  if (!is_cast_out() && !doubted) return std::nullopt;  // Asked with every frame and request.
  const std::string node = "node " + options.self.value;
  if (contradicted)
    return Error{
        Errc::out_of_service,
        node +
            " is out of service: the leader's log conflicts with entries that are committed here, "
            "so a majority has lost acknowledged writes (were disks restored from older copies?). "
            "Decide which history to keep, force a recovery with raft/peers.json on only the nodes "
            "that have it, then start the others with empty data directories and -join"};
  if (!claims.by() && !stuck_why.empty() && condemned_why.empty())
    return Error{
        Errc::out_of_service,
        node + " is out of service: " + stuck_why +
            ". It installs a snapshot once a majority of voters has applied that entry. If "
            "no node can apply it, restore the cluster from a backup"};
  if (!claims.by())
    return Error{Errc::out_of_service, condemned_why.empty()
                                           ? node + " is out of service: " + comparison.in_doubt()
                                           : condemned_why +
                                                 ". The node is out of service until it has "
                                                 "installed a snapshot from another node"};
  return Error{
      Errc::out_of_service,
      node + " is out of service: it has lost its data. Cluster " + to_string(*claims.by()) +
          " lists it as a member, but its data directory has none of that cluster's data. Remove "
          "it from that cluster (DELETE /remove on another node, or raft/peers.json there if "
          "quorum is lost), then start it with an empty data directory and -join. To keep it as a "
          "separate cluster instead, give it a raft/peers.json that lists only itself"};
}

std::string Node::State::waits_for() const {
  if (!condemned_why.empty()) return "the database to close, so that a snapshot can replace it";
  if (out_of_service()) return "an operator: see store.out_of_service in /status";
  if (const std::string& shortage = fetcher.shortage().warning; !shortage.empty())
    return "a snapshot: " + shortage;
  if (database_full)
    return "free disk space: entry " + to_string(applier.applied().next()) +
           " and later entries cannot be applied";
  if (log_full) return "free disk space for the Raft log";
  if (auto text = founding.waits_for(); !text.empty()) return text;
  if (claims.is_listening())
    return "the start-up check that no other cluster lists this node as a member";
  const auto& core = consensus.core();
  const bool leaderless_member =
      !core.leader() && core.membership().find(options.self) != nullptr && !joiner.was_removed();
  // Nobody is let in, or gets a vote, without the data.
  const std::string no_image = fetcher.trouble();
  if (auto text = joiner.waits_for(); !text.empty() && !leaderless_member)
    return no_image.empty() ? text : "a snapshot: " + no_image;
  if (core.membership().members.empty())
    return options.may_join || !options.join.empty()
               ? "contact from the leader of the cluster that accepted this node"
           : is_new ? "a -join list: a read replica cannot bootstrap a cluster"
                    : "a -join list: this node was added to a cluster but stopped before it "
                      "received any data";
  if (!core.leader()) {
    std::string silent;
    for (const auto& peer : members()) {
      if ((peer.member.voter || core.is_recovering()) && !peer.reachable)
        silent += (!silent.empty()        ? ", node "
                   : core.is_recovering() ? " (not taking part: node "
                                          : " (unreachable: node ") +
                  peer.member.id.value + " at " + consensus.address_of(peer.member.id);
    }
    std::string lost;
    for (const auto& id : membership.lost()) lost += (lost.empty() ? "" : ", ") + id.value;
    if (!lost.empty())
      return "a leader; node " + lost +
             " is running but has lost its data. If the remaining voters are not a majority, force "
             "a recovery without it (raft/peers.json)";
    const std::string why =
        core.is_fenced()
            ? "; this node cannot vote until its log reaches the entry that added it to the cluster"
            : "";
    if (const auto& told = joiner.left_alone_because(); !told.empty())
      return "a leader; " + told + why;
    // Who was given no such file, or another one, speaks as a stranger, if at all.
    if (core.is_recovering() && core.membership().members.size() > 1)
      return "the votes of all nodes listed in raft/peers.json; each needs the same file, which "
             "must not list removed nodes" +
             (silent.empty() ? "" : silent + ")");
    if (silent.empty() && core.membership().voter_count() > 1)
      return "a leader: the other voters are reachable but have not elected one; see "
             "store.waits_for in their /status" +
             why;
    return "a leader" + silent + (silent.empty() ? "" : ")") + why;
  }
  if (consensus.disk_waits() >= kTouchLost())
    return "a Raft log write that has been pending for at least " + to_string(kTouchLost()) +
           " (stalled disk or out of memory)";
  if (!is_in_touch()) return "contact from the leader, node " + core.leader()->value;
  if (consensus.identity().is_recovering())
    return "the forced recovery in raft/peers.json to commit; if the cluster is running without a "
           "recovery, delete the file and restart this node";
  if (fetcher.busy()) return "a snapshot" + (no_image.empty() ? "" : ": " + no_image);
  if (proposer.awaits_restore()) return "the backup of -auto-restore to be loaded";
  if (!readiness.caught_up())
    return readiness.target() == LogIndex{}
               ? "the leader's commit index"
               : "entry " + to_string(readiness.target()) +
                     " to be applied; the applied index is " + to_string(applier.applied());
  if (const auto ahead = stalled_behind())
    return "entry " + to_string(applier.applied().next()) +
           " to be applied: this node has applied nothing for at least " +
           to_string(kStallLimit()) + " while the leader has reached index " + to_string(*ahead) +
           " (stalled disk or slow network)";
  if (proposer.is_refreshing())
    return "a check of the indexes on expressions, which another version of SQLite has written";
  if (const auto rivals = joiner.rivals(); !rivals.empty())
    return "an operator to decide which of two clusters to keep: " + rivals;
  return "";
}

}  // namespace lockstep::node
