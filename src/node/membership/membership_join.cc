// MembershipDesk: letting nodes in, and following members that move (node/membership/membership.h).
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/membership/membership.h"

namespace lockstep::node {
namespace {

// How often the leader looks whether a new node has caught up, and for how long it keeps trying;
// the new node goes on asking by itself.
constexpr Tunable<Duration> kAdmitRetryInterval{"join_promotion_poll", milliseconds(50)};
constexpr Tunable<Duration> kJoinPatience{"join_catch_up_timeout", seconds(10)};
constexpr Tunable<std::size_t> kJoinsMax{"join_concurrency", 64};
constexpr Tunable<std::size_t> kEchoesMax{"join_challenges", 256};
constexpr Tunable<std::size_t> kCountedMax{"join_counted_nodes", 1024};

// Whether the member of that id is who asks. One that holds nothing does not know since when.
bool is_in(const raft::Membership& members, const wire::JoinAsk& ask) {
  return members.find(ask.member.id) != nullptr &&
         (ask.fresh || !members.has_replaced(ask.member.id, ask.member.since));
}

std::string unauthorized(const wire::JoinAsk& ask) {
  return std::string("unauthorized: -join-as must name a user with the permission ") +
         (ask.member.voter ? "join" : "join-read-only or join-read-replica") +
         ", with the same password in this node's -auth file as in the leader's";
}

}  // namespace

// Only an ask with the right echo can change anything, so no other costs the check of a password.
// While that lasts, the ask is one that is late.
void MembershipDesk::on_join_ask(ClusterId theirs, const wire::JoinAsk& ask) {
  if (!options_.judge_join || !has_echo(ask)) return heed(theirs, ask, !options_.judge_join);
  options_.judge_join(ask.login, ask.member.voter,
                      life_.guard([this, theirs, ask](bool may) { heed(theirs, ask, may); }));
}

void MembershipDesk::heed(ClusterId theirs, const wire::JoinAsk& ask, bool may_join) {
  const ClusterId mine = consensus_.identity().cluster();
  if (!theirs.is_nil() && !consensus_.identity().is_own(theirs)) {
    if (mine.is_nil()) return;  // It cannot tell yet.
    if (theirs == consensus_.identity().recovered_from() &&
        is_in(consensus_.core().membership(), ask))
      return reply_to_join(ask, Answer::left_out,
                           "node " + options_.self.value + " was recovered into cluster " +
                               to_string(mine) + " by a raft/peers.json that lists node " +
                               ask.member.id.value + ": start node " + ask.member.id.value +
                               " with the same file, or remove it from that cluster and start it "
                               "with an empty data directory and -join");
    if (theirs == consensus_.identity().recovered_from())
      return reply_to_join(ask, Answer::left_out,
                           "node " + options_.self.value + " was recovered into cluster " +
                               to_string(mine) + " without node " + ask.member.id.value +
                               " (raft/peers.json): to keep that cluster, start node " +
                               ask.member.id.value + " with an empty data directory and -join");
    return reply_to_join(
        ask, Answer::foreign,
        "node " + ask.member.id.value + " belongs to cluster " + to_string(theirs) +
            " and cannot join cluster " + to_string(mine) +
            " with its existing data: start it with an empty data directory, or without -join");
  }
  count(ask);
  if (!leads()) {
    note_loss(ask);
    return reply_to_join(ask, Answer::redirect);
  }
  if (auto why = version_conflict(ask.member.id, ask.versions))
    return reply_to_join(ask, Answer::refused, std::move(*why));
  if (ask.as_member && !is_in(consensus_.core().membership(), ask) && !has_place(ask))
    return tell_standing(ask);
  decide(ask, may_join);
}

void MembershipDesk::count(const wire::JoinAsk& ask) {
  if (counted_.size() >= kCountedMax()) counted_.clear();  // some count twice then
  Counted& counted = counted_[ask.member.id];
  if (std::exchange(counted.asked, ask.id) != ask.id) ++joins_.asked;
  if (!leads() || std::exchange(counted.heeded, ask.id) == ask.id) return;
  const auto* known = consensus_.core().membership().find(ask.member.id);
  if (known != nullptr) ++(known->address == ask.member.address ? joins_.known : joins_.moved);
}

// A voter that knocks with empty hands is there, but no help: while nobody leads, people must know.
void MembershipDesk::note_loss(const wire::JoinAsk& ask) {
  const auto& core = consensus_.core();
  if (!ask.fresh || core.leader() || !core.membership().is_voter(ask.member.id)) return;
  if (lost_.insert(ask.member.id).second)
    env_.log.write(LogLevel::error, "members",
                   "node " + ask.member.id.value + " at " + ask.member.address +
                       " has lost its data and the cluster has no leader. If the remaining voters "
                       "are not a majority, force a recovery without it (raft/peers.json)");
}

void MembershipDesk::answer_copy(const wire::JoinAsk& ask) {
  reply_to_join(ask, Answer::taken,
                "node ID " + options_.self.value + " is in use by a node at " + options_.raft_addr +
                    ", which is running (was the data directory copied?). Start this node with an "
                    "empty data directory and a different -node-id");
}

// The same machine, it seems, in a state of before it was let in again. Only who knew of its place
// became a voter there; a learner may not have heard of it yet.
std::optional<std::string> MembershipDesk::went_back(const wire::JoinAsk& ask) const {
  const auto* known = consensus_.core().membership().find(ask.member.id);
  const bool former = known != nullptr && !is_in(consensus_.core().membership(), ask);
  if (!former || !known->voter || known->address != ask.member.address) return std::nullopt;
  return "node " + known->id.value + " at " + known->address +
         " was removed and added again, but its data directory dates from before that (restored "
         "from an old copy?). Remove it from the cluster (DELETE /remove on another node), then "
         "start it with an empty data directory and -join";
}

void MembershipDesk::tell_standing(const wire::JoinAsk& ask) {
  after_round([this, ask](const Status& leads_still) {
    if (!leads_still) return;
    if (auto why = went_back(ask)) return reply_to_join(ask, Answer::refused, std::move(*why));
    const bool is_member =
        is_in(consensus_.committed_membership(), ask) || is_in(consensus_.core().membership(), ask);
    reply_to_join(ask, is_member ? Answer::joined : Answer::removed);
  });
}

// Why this node cannot be what it asks to be; nullopt if it can.
std::optional<std::string> MembershipDesk::objection(const wire::JoinAsk& ask) const {
  const auto& core = consensus_.core();
  const NodeId& id = ask.member.id;
  if (id == options_.self)
    return "node ID " + id.value + " is in use by the leader at " + options_.raft_addr +
           ": give this node a different -node-id";
  for (const auto& other : core.membership().members) {
    // Legal: that one has moved away, and the log does not say so yet.
    const bool there = consensus_.address_of(other.id) == other.address;
    if (other.id != id && other.address == ask.member.address && there)
      return "address " + other.address + " belongs to node " + other.id.value +
             ": use another address, or remove that node first (DELETE /remove)";
  }
  const auto* known = core.membership().find(id);
  const TimePoint lately = env_.clock.now() - 2 * options_.raft.election_timeout;
  const bool moves = known != nullptr && known->address != ask.member.address;
  const bool taken = moves && has_answered(id, lately) && !LOCKSTEP_BUG(copies_believed);
  if (taken && !ask.fresh && consensus_.address_of(id) != ask.member.address)
    return "node " + id.value + " is still responding at " + consensus_.address_of(id) +
           ": unless it has just moved from there, two nodes have the same node ID";
  const bool new_here = known == nullptr || ask.fresh;
  if (!new_here || known == nullptr) return std::nullopt;
  // Its admission may have been lost on the way; but who is known to hold something, and does not
  // any more, has broken what it promised under this name.
  const bool new_learner = !known->voter && core.match_index(id).value_or(LogIndex{}) == LogIndex{};
  if (new_learner) return std::nullopt;
  if (taken)
    return "node ID " + id.value + " is in use by the member at " + known->address +
           ", which is running: give the new node a different -node-id";
  return "node ID " + id.value +
         " belongs to a member that has lost its data: remove it from the cluster first (DELETE "
         "/remove, or raft/peers.json if quorum is lost)";
}

void MembershipDesk::decide(const wire::JoinAsk& ask, bool may_join) {
  const auto& core = consensus_.core();
  const NodeId& id = ask.member.id;
  const auto* known = core.membership().find(id);
  const auto joining = joining_.find(id);
  // Its place is waiting for it, and it does not know yet.
  if (known != nullptr && joining != joining_.end() && is_for(joining->second, ask))
    return admit(ask);
  if (has_place(ask) && core.match_index(id).value_or(LogIndex{}) > LogIndex{} && ask.fresh)
    return;  // Legal: what it asked before it was let in comes late.
  const bool former = !ask.fresh && core.membership().has_replaced(id, ask.member.since);
  if (former && has_place(ask)) return admit(ask);
  if (former && !is_vacant(*known) && went_back(ask))
    return reply_to_join(ask, Answer::refused, std::move(*went_back(ask)));
  if (former && !is_vacant(*known))
    return reply_to_join(ask, Answer::refused,
                         "node ID " + id.value + " now belongs to the node at " + known->address +
                             ", which joined after this node was removed: start this node with an "
                             "empty data directory and a different -node-id");
  const bool as_wished =
      known != nullptr && raft::same_but_since(*known, ask.member) && !ask.fresh && !former;
  if (as_wished && core.membership_index() <= core.commit())
    return reply_to_join(ask, Answer::joined);
  if (as_wished) return;  // The entry that says so is on its way; it asks again.
  if (auto why = objection(ask)) return reply_to_join(ask, Answer::refused, std::move(*why));
  std::optional<TimePoint> majority_since;
  if (known != nullptr && known->voter && !ask.member.voter) {
    majority_since = doubted_since(id);
    auto why = loss_of_majority(id, *majority_since);
    const bool all_could_answer = env_.clock.now() - *majority_since >= time_to_answer();
    if (why && !all_could_answer) return;  // It asks again.
    if (why) return reply_to_join(ask, Answer::refused, std::move(*why));
  }
  if (joining != joining_.end() || joining_.size() >= kJoinsMax()) return;
  if (!is_confirmed(ask)) return;
  const bool anew = ask.fresh || former || known == nullptr;
  // A member that moves, or gets back the vote that it was let in for, had leave before.
  const bool rises = !anew && ask.member.voter && !known->voter && !known->set_aside;
  if ((anew || (rises && !LOCKSTEP_BUG(promotion_needs_no_login))) && !may_join)
    return reply_to_join(ask, Answer::refused, unauthorized(ask));
  joining_[id] = {.life = anew ? ask.id : 0, .needed = {}};
  take_in(ask, known, anew, majority_since);
}

bool MembershipDesk::is_for(const Joining& joining, const wire::JoinAsk& ask) {
  return joining.life == ask.id || (ask.fresh && LOCKSTEP_BUG(stale_leader_admits));
}

// A learner's place that nobody is in: whoever was to take it has not been heard from while he was
// waited for.
bool MembershipDesk::is_vacant(const raft::Member& learner) {
  if (learner.voter) return false;
  const TimePoint since = doubted_since(learner.id);
  return env_.clock.now() - since >= time_to_answer() && !has_answered(learner.id, since);
}

// Whether the place under that id was made for the life that asks: it asked twice, and was to be
// let in twice. With a place for each it would take itself for a former member, whom another
// replaced.
bool MembershipDesk::has_place(const wire::JoinAsk& ask) const {
  const auto* known = consensus_.core().membership().find(ask.member.id);
  const auto place = places_.find(ask.member.id);
  return known != nullptr && place != places_.end() && place->second.life == ask.id &&
         place->second.since == known->since;
}

bool MembershipDesk::has_echo(const wire::JoinAsk& ask) const {
  const auto known = echoes_.find(ask.member.id);
  return known != echoes_.end() && known->second.life == ask.id && known->second.value == ask.echo;
}

bool MembershipDesk::is_confirmed(const wire::JoinAsk& ask) {
  if (LOCKSTEP_BUG(late_join_believed)) return true;
  if (has_echo(ask)) {
    echoes_.erase(ask.member.id);
    return true;
  }
  const auto known = echoes_.find(ask.member.id);
  if (known == echoes_.end() || known->second.life != ask.id) {
    if (echoes_.size() >= kEchoesMax()) {
      // The reply to an evicted challenge must not evict others: the nodes would keep displacing
      // each other without a pause. The sender asks again at its next tick.
      if (ask.echo != 0) return false;
      echoes_.clear();
    }
    echoes_[ask.member.id] = {.life = ask.id, .value = echo_rng_.next() | 1};
  }
  consensus_.post_to(ask.member.address, ask.member.id,
                     wire::JoinReply{.id = ask.id,
                                     .answer = Answer::confirm,
                                     .leader_address = {},
                                     .reason = {},
                                     .echo = echoes_[ask.member.id].value});
  return false;
}

raft::Position MembershipDesk::last() const {
  const auto& core = consensus_.core();
  return {core.last_index(), *core.term_at(core.last_index())};
}

// `anew`: who asks was no member, or has lost all that it was one with.
void MembershipDesk::take_in(const wire::JoinAsk& ask, const raft::Member* known, bool anew,
                             std::optional<TimePoint> majority_since) {
  const NodeId id = ask.member.id;
  raft::Member member = ask.member;
  member.since = anew && !has_place(ask) ? last() : known->since;
  std::erase_if(places_, [&](const auto& each) {
    return consensus_.core().membership().find(each.first) == nullptr;
  });
  if (anew) places_[id] = {.life = ask.id, .since = member.since};
  std::optional<raft::Member> of;
  if (known != nullptr) of = *known;
  auto done = [this, ask](Status status) {
    joining_.erase(ask.member.id);
    if (status) return reply_to_join(ask, Answer::joined);
    reply_to_join(ask, Answer::refused, status.error().text);
  };
  // Known as a voter already (under another address), or to be a learner: one step.
  if (!member.voter || (of && of->voter))
    return submit({.id = id,
                   .member = std::move(member),
                   .done =
                       [this, ask, anew, done = std::move(done)](Status status) mutable {
                         if (status && anew) admit(ask);
                         done(std::move(status));
                       },
                   .of = std::move(of),
                   .majority_since = majority_since,
                   .versions = ask.versions});
  const TimePoint give_up = env_.clock.now() + kJoinPatience();
  auto promote = [this, ask, anew, member, give_up, done = std::move(done)](Status status) mutable {
    if (!status) return done(std::move(status));
    if (anew) admit(ask);
    auto& needed = joining_[ask.member.id].needed;
    // Until a leader has committed an entry of its own, any of its log may be committed.
    const raft::Core& core = consensus_.core();
    const bool knows = core.term_at(core.commit()) == core.term();
    needed = std::max(needed, knows ? core.commit() : core.last_index());
    finish_join(std::move(member), std::move(done), give_up);
  };
  raft::Member learner = std::move(member);
  learner.voter = false;
  learner.set_aside = known != nullptr && known->set_aside;
  if (of == learner) return promote({});
  submit({.id = id,
          .member = std::move(learner),
          .done = std::move(promote),
          .of = std::move(of),
          .versions = ask.versions});
}

// Second step: wait until the learner has the log up to where it was let in, then make it a voter.
void MembershipDesk::finish_join(raft::Member member, Done done, TimePoint give_up) {
  if (!leads()) return done(fail(Errc::not_leader, "not leader"));
  // Stop waiting for a learner that was removed, because a waiting join blocks others with its ID.
  const auto* now = consensus_.core().membership().find(member.id);
  if (now == nullptr || now->since != member.since)
    return done(
        fail(Errc::refused, "node " + member.id.value + " was removed while it was catching up"));
  const auto match = consensus_.core().match_index(member.id);
  // A joining node has no -auto-restore, so as the leader it would leave the database empty.
  if (match && *match >= joining_[member.id].needed && !proposer_.awaits_restore()) {
    raft::Member learner = member;
    learner.voter = false;
    learner.set_aside = now->set_aside;
    return submit({.id = member.id,
                   .member = std::move(member),
                   .done = std::move(done),
                   .of = std::move(learner)});
  }
  if (env_.clock.now() >= give_up) {
    const bool there = has_answered(member.id, env_.clock.now() - kJoinPatience() / 2);
    return done(fail(Errc::timeout, "node " + member.id.value +
                                        (there ? " has not caught up with the log yet"
                                               : " does not respond at " + member.address)));
  }
  env_.turns.at(
      env_.clock.now() + kAdmitRetryInterval(),
      life_.guard([this, member = std::move(member), done = std::move(done), give_up]() mutable {
        finish_join(std::move(member), std::move(done), give_up);
      }));
}

// A leader that was deposed, and does not know it, may take for a new learner who has since become
// a voter, acknowledged much, and lost its disk. The round proves that this membership is the
// newest.
void MembershipDesk::admit(const wire::JoinAsk& ask) {
  const auto* member = consensus_.core().membership().find(ask.member.id);
  if (member == nullptr) return;
  if (LOCKSTEP_BUG(stale_leader_admits)) return send_admission(ask, member->since);
  after_round([this, ask, since = member->since](const Status& leads_still) {
    if (leads_still) send_admission(ask, since);
  });
}

// The learner's entry is committed: a quorum without this node knows that its vote does not count.
// It may be told again, with a later fence, and heed any of them: before it has passed the last one
// it may be unable to vote, and so must not be a voter.
void MembershipDesk::send_admission(const wire::JoinAsk& ask, raft::Position since) {
  const auto& core = consensus_.core();
  const auto* member = core.membership().find(ask.member.id);
  if (!leads() || member == nullptr || member->voter || core.membership_index() > core.commit())
    return;
  // Meanwhile the place may have been given to another life.
  if (member->since != since) return;
  if (ask.fresh && core.match_index(ask.member.id).value_or(LogIndex{}) > LogIndex{}) return;
  const auto joining = joining_.find(ask.member.id);
  if (joining != joining_.end() && !is_for(joining->second, ask)) return;
  if (joining != joining_.end())
    joining->second.needed = std::max(joining->second.needed, core.commit());
  consensus_.post_to(ask.member.address, ask.member.id,
                     wire::JoinReply{.id = ask.id,
                                     .answer = Answer::admitted,
                                     .leader_address = {},
                                     .reason = {},
                                     .fence = {core.commit(), *core.term_at(core.commit())},
                                     .since = since});
}

void MembershipDesk::reply_to_join(const wire::JoinAsk& ask, Answer answer, std::string reason) {
  wire::JoinReply reply{.id = ask.id,
                        .answer = answer,
                        .leader_address = {},
                        .reason = std::move(reason),
                        .fence = {}};
  if (const auto leader = consensus_.core().leader())
    reply.leader_address = consensus_.address_of(*leader);
  consensus_.post_to(ask.member.address, ask.member.id, std::move(reply));
}

}  // namespace lockstep::node
