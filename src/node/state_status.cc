// What a node says of itself: its state, whether it serves, and what it waits for.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "node/state.h"

namespace lockstep::node {
namespace {

constexpr Duration kTouchLost = seconds(5);

}  // namespace

NodeStatus Node::State::status() const {
  const auto& core = consensus.core();
  NodeStatus status;
  status.self = options.self;
  status.raft_addr = options.raft_addr;
  status.api_addr = options.api_addr;
  status.cluster = consensus.cluster();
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
  status.removed = joiner.was_removed();
  status.was_member = joiner.was_member();
  status.recovering = consensus.is_recovering();
  if (const auto error = out_of_service()) status.out_of_service = error->text;
  const bool settled = joiner.is_settled() || LOCKSTEP_BUG(ready_before_voter);
  status.ready = is_in_touch() && readiness.caught_up() && settled && !out_of_service();
  status.comparison = comparison_status();
  status.scrub = scrubber.status();
  status.waits_for = waits_for();
  status.settings = settings_of(core.membership());
  status.differs = agreement.differs();
  const auto& counts = doorkeeper.counts();
  status.turned_away = {counts.malformed, counts.misdirected, counts.foreign,
                        counts.copies,    counts.former,      counts.disbelieved};
  if (const auto contact = core.leader_contact())
    status.leader_contact_age = env.clock.now() - *contact;
  status.members = members();
  status.joins = membership.joins();
  for (const auto& peer : status.members)
    if (status.leader == peer.member.id) status.leader_api_addr = peer.api_addr;
  return status;
}

// It leads or hears who leads, and its disk takes what it is told.
bool Node::State::is_in_touch() const {
  const auto& core = consensus.core();
  if (!core.leader() || consensus.disk_waits() >= kTouchLost) return false;
  if (core.role() == raft::Role::leader) return true;
  const auto contact = core.leader_contact();
  return contact && env.clock.now() - *contact < kTouchLost;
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
    }
    if (member.id == options.self) peer.api_addr = options.api_addr;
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
          return done(
              lockstep::fail(Errc::timeout, "index " + to_string(index) +
                                                " is not applied in time; this node is at " +
                                                to_string(applier.applied())));
        if (const auto hash = comparison.at(index)) return done(wire::HashPoint{index, *hash});
        done(lockstep::fail(Errc::not_found,
                            "the hash at index " + to_string(index) +
                                " is not known: no batch ended there lately. All nodes know "
                                "theirs at the newest multiples of " +
                                std::to_string(options.hash_mark) + ", up to " +
                                to_string(comparison.newest_mark().index)));
      }));
}

std::optional<Error> Node::State::out_of_service() const {
  const bool doubted = !comparison.in_doubt().empty() || !condemned_why.empty();
  if (!is_cast_out() && !doubted) return std::nullopt;  // Asked with every frame and request.
  const std::string node = "node " + options.self.value;
  if (contradicted)
    return Error{Errc::out_of_service,
                 node +
                     " holds committed entries that the leader's log contradicts: a majority has "
                     "lost what it had acknowledged (disks that were put back?), and this node "
                     "serves nothing beside it. Choose the history that counts: on the nodes that "
                     "hold it go on by raft/peers.json with these alone, then start the others "
                     "with empty data folders and -join"};
  if (!claims.by())
    return Error{Errc::out_of_service,
                 condemned_why.empty() ? node + " serves nothing: " + comparison.in_doubt()
                                       : condemned_why +
                                             ": it serves nothing, and takes an image of another "
                                             "node's database"};
  return Error{
      Errc::out_of_service,
      node + " holds none of the data of cluster " + to_string(*claims.by()) +
          ", which knows it as a member: its data was lost, and it serves nothing. Remove "
          "it from that cluster (DELETE /remove on another node; by raft/peers.json there if no "
          "majority is left), then start it with an empty data folder and -join. (If what it has "
          "taken since is what counts, go on "
          "with it by raft/peers.json)"};
}

std::string Node::State::waits_for() const {
  if (!condemned_why.empty()) return "its database to be closed, for an image to replace it";
  if (out_of_service()) return "an operator to do what out_of_service says";
  if (database_full)
    return "space on the disk: entry " + to_string(applier.applied().next()) +
           " and what follows cannot be applied";
  if (log_full) return "space on the disk for its log";
  if (auto text = founding.waits_for(); !text.empty()) return text;
  if (claims.is_listening()) return "a cluster that knows this node, before it leads its own";
  const auto& core = consensus.core();
  const bool leaderless_member =
      !core.leader() && core.membership().find(options.self) != nullptr && !joiner.was_removed();
  // Nobody is let in, or gets a vote, without the data.
  const std::string no_image = fetcher.trouble();
  if (auto text = joiner.waits_for(); !text.empty() && !leaderless_member)
    return no_image.empty() ? text : "an image of the database: " + no_image;
  if (core.membership().members.empty())
    return options.may_join || !options.join.empty() ? "the leader of the cluster that let it in"
           : is_new ? "a -join list: a read replica founds no cluster"
                    : "a -join list: it was let into a cluster and stopped before it held anything";
  if (!core.leader()) {
    std::string silent;
    for (const auto& peer : members()) {
      if ((peer.member.voter || core.is_recovering()) && !peer.reachable)
        silent += (!silent.empty()        ? ", node "
                   : core.is_recovering() ? " (not there as such: node "
                                          : " (silent: node ") +
                  peer.member.id.value + " at " + consensus.address_of(peer.member.id);
    }
    std::string lost;
    for (const auto& id : membership.lost()) lost += (lost.empty() ? "" : ", ") + id.value;
    if (!lost.empty())
      return "a leader; but node " + lost +
             " is there without its data. If the voters that are left are no majority, go on "
             "without it by raft/peers.json";
    const std::string why =
        core.is_fenced() ? "; it may not vote itself before its log holds what it was let in with"
                         : "";
    if (const auto& told = joiner.left_alone_because(); !told.empty())
      return "a leader; but " + told + why;
    // Who was given no such file, or another one, speaks as a stranger, if at all.
    if (core.is_recovering() && core.membership().members.size() > 1)
      return "the votes of all that raft/peers.json names; each of them needs the same file, and "
             "who "
             "was removed is to be left out of it" +
             (silent.empty() ? "" : silent + ")");
    if (silent.empty() && core.membership().voter_count() > 1)
      return "a leader: the other voters answer, but elect none; what they wait for is in their "
             "/status" +
             why;
    return "a leader" + silent + (silent.empty() ? "" : ")") + why;
  }
  if (consensus.disk_waits() >= kTouchLost)
    return "its log, which completes nothing: the disk, or memory";
  if (!is_in_touch()) return "word from the leader, node " + core.leader()->value;
  if (consensus.is_recovering())
    return "the recovery that raft/peers.json asks for; if the cluster went on without one, take "
           "the "
           "file away and start this node again";
  if (fetcher.busy()) return "an image of the database" + (no_image.empty() ? "" : ": " + no_image);
  if (!readiness.caught_up())
    return readiness.target() == LogIndex{}
               ? "the leader to say what is committed"
               : "entry " + to_string(readiness.target()) + " to be applied; it is at " +
                     to_string(applier.applied());
  if (const auto rivals = joiner.rivals(); !rivals.empty())
    return "an operator to say which cluster counts: " + rivals;
  return "";
}

}  // namespace lockstep::node
