#include "node/consensus/raft_event_log.h"

#include <string_view>
#include <utility>

namespace lockstep::node {
namespace {

std::string suffrage_of(const raft::Member& member) {
  return member.voter ? "voter" : "non-voter";
}

std::string list_members(const raft::Membership& membership) {
  std::string text;
  for (const raft::Member& member : membership.members) {
    if (!text.empty()) text += ", ";
    text += member.id.value + " (" + member.address + ", " + suffrage_of(member) + ")";
  }
  return text;
}

}  // namespace

RaftEventLog::RaftEventLog(LogSink& log, NodeId self, const raft::Core& core, LeaderChanges earlier)
    : log_(log),
      self_(std::move(self)),
      core_(core),
      leader_changes_(earlier),
      term_(core.term()),
      voted_in_(core.hard_state().vote ? core.term() : Term{}),
      members_(core.membership()),
      members_index_(core.membership_index()) {}

void RaftEventLog::info(std::string_view module, const std::string& line) {
  log_.write(LogLevel::info, module, line);
}

void RaftEventLog::started() {
  if (members_.members.empty()) return;
  info("raft", "starting in term " + to_string(term_) + " with last log index " +
                   to_string(core_.last_index()) + "; members: " + list_members(members_));
}

void RaftEventLog::status_changed() {
  const raft::Role role = core_.role();
  const std::optional<NodeId> leader = core_.leader();
  const bool new_term = core_.term() != term_;
  if (role_ == raft::Role::leader && (role != role_ || new_term)) log_step_down();
  if (role == raft::Role::pre_candidate && role != role_) {
    const std::string cause =
        leader_ ? "lost contact with leader " + leader_->value : std::string("no leader");
    info("raft", cause + " in term " + to_string(core_.term()) + "; starting a pre-vote");
  }
  if (role == raft::Role::candidate && new_term) log_campaign();
  if (role == raft::Role::follower && !leader) log_vote();
  if (leader && (leader != leader_ || new_term)) log_leader(*leader);
  role_ = role;
  term_ = core_.term();
  leader_ = leader;
}

void RaftEventLog::log_step_down() {
  const std::string line = "stepped down as leader of term " + to_string(term_) + ": ";
  if (core_.term() > term_)
    return info("raft", line + "another node has reached term " + to_string(core_.term()));
  if (resigning_) return info("raft", line + "this node resigned");
  if (!core_.membership().is_voter(self_) && core_.membership_index() <= core_.commit())
    return info("raft", line + "this node is no longer a voter");
  log_.write(LogLevel::warning, "raft",
             line + "lost contact with a quorum (" + std::to_string(core_.membership().quorum()) +
                 " of " + std::to_string(core_.membership().voter_count()) +
                 " voters are needed). Check the other nodes and the network");
}

void RaftEventLog::log_campaign() {
  std::string line = "starting an election for term " + to_string(core_.term()) +
                     " with last log index " + to_string(core_.last_index());
  if (!std::exchange(campaigned_, true) && core_.term() > term_.next())
    line += " (random jump from term " + to_string(term_) + ", normal after a start)";
  info("raft", line);
}

void RaftEventLog::log_vote() {
  const raft::HardState hard = core_.hard_state();
  if (!hard.vote || *hard.vote == self_ || hard.term <= voted_in_) return;
  voted_in_ = hard.term;
  info("raft", "voted for node " + hard.vote->value + " in term " + to_string(hard.term));
}

void RaftEventLog::log_leader(const NodeId& leader) {
  const Term term = core_.term();
  const std::string in_term = " in term " + to_string(term);
  if (term <= leader_changes_.term)
    return info("raft", "regained contact with leader " + leader.value + in_term);
  leader_changes_ = {.count = leader_changes_.count + 1, .term = term};
  if (leader == self_) return info("raft", "became leader" + in_term);
  info("raft", "following leader " + leader.value + in_term);
}

void RaftEventLog::commit_advanced() {
  // After a restart the commit index passes old membership entries again. They are not news.
  if (core_.commit() < members_index_) return;
  const LogIndex index = core_.membership_index_at(core_.commit());
  if (index == members_index_) return;
  members_index_ = index;
  const raft::Membership before = std::exchange(members_, core_.membership_at(core_.commit()));
  const std::string at = " (log index " + to_string(index) + ")";
  if (before.members.empty() || before.cluster != members_.cluster) {
    return info("members", "cluster " + to_string(members_.cluster) + " has the members " +
                               list_members(members_) + at);
  }
  for (const raft::Member& member : before.members) {
    if (members_.find(member.id) == nullptr)
      info("members", "removed node " + member.id.value + " at " + member.address + at);
  }
  for (const raft::Member& member : members_.members) {
    const raft::Member* const old = before.find(member.id);
    if (old != nullptr && old->since == member.since) {
      log_member_change(*old, member, at);
    } else {
      info("members", "added node " + member.id.value + " at " + member.address + " as a " +
                          suffrage_of(member) + at);
    }
  }
}

void RaftEventLog::log_member_change(const raft::Member& before, const raft::Member& after,
                                     const std::string& at) {
  const std::string node = "node " + after.id.value;
  if (!before.voter && after.voter) info("members", "promoted " + node + " to voter" + at);
  if (before.voter && !after.voter) info("members", "demoted " + node + " to non-voter" + at);
  if (before.address != after.address) {
    info("members",
         node + " changed its Raft address from " + before.address + " to " + after.address + at);
  }
  // The initial members of a cluster add their HTTP addresses later, which is not a move.
  if (!before.api_addr.empty() && before.api_addr != after.api_addr) {
    info("members",
         node + " changed its HTTP address from " + before.api_addr + " to " + after.api_addr + at);
  }
}

}  // namespace lockstep::node
