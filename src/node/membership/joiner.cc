#include "node/membership/joiner.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/membership/join_failure.h"
#include "raft/well_formed.h"

namespace lockstep::node {
namespace {

// How often it looks whether it has to ask, and if so, does: one address each time.
constexpr Tunable<Duration> kJoinAskInterval{"join_request_interval", milliseconds(200)};
// A member that hears no leader for so long asks whether it still is one.
constexpr Tunable<Duration> kSilenceMax{"join_leader_silence", seconds(1)};
// So long after the first answer from another cluster, one from its own would have come too.
constexpr Duration kForeignGrace = seconds(1);
constexpr std::size_t kAddressesMax = 64;
// Who went on in another cluster, and is silent for so long, may have been emptied and let in here.
constexpr Tunable<Duration> kRivalsLast{"join_rival_cluster_lifetime", seconds(30)};

}  // namespace

Joiner::Joiner(env::Env env, const NodeOptions& options, bool fresh, std::uint64_t nonce,
               Consensus& consensus, Listener listener)
    : env_(env),
      options_(options),
      consensus_(consensus),
      listener_(std::move(listener)),
      nonce_(nonce),
      told_to_join_(options.may_join || !options.join.empty()),
      fresh_(fresh && told_to_join_),
      addresses_(options.join),
      member_once_(options.was_member),
      // A wrong answer from discovery is no reason to stop.
      looks_for_strangers_(!options.discovers()),
      ticker_(env, kJoinAskInterval(), [this] { tick(); }) {
  const auto* now = in_force();
  voter_meant_ = now != nullptr && now->voter;
}

void Joiner::start() {
  if (std::exchange(started_, true)) return;
  began_ = env_.clock.now();
  if (give_up_ == kNever && told_to_join_ && !options_.discovers())
    give_up_ = began_ + options_.join_interval * options_.join_attempts;
  tick();
  ticker_.start();
}

void Joiner::join_by(TimePoint give_up) {
  give_up_ = give_up;
  start();
}

void Joiner::meet(const std::vector<std::string>& addresses) {
  if (addresses_.empty()) began_ = env_.clock.now();
  for (const std::string& each : addresses) remember(each);
}

void Joiner::use_discovered(std::vector<std::string> addresses, ClusterId cluster) {
  addresses_ = std::move(addresses);
  discovered_cluster_ = cluster;
}

void Joiner::remember(const std::string& address) {
  const bool known = std::ranges::find(addresses_, address) != addresses_.end();
  if (known || address.empty() || addresses_.size() >= kAddressesMax) return;
  addresses_.push_back(address);
}

const raft::Member* Joiner::in_force() const {
  return consensus_.core().membership().find(options_.self);
}

// Flags say what a node is to be when it joins; a member without a join list keeps the role it has,
// or had when this life began and lost since.
raft::Member Joiner::wanted() const {
  const auto* now = in_force();
  const bool asked = told_to_join_ || now == nullptr;
  // The only voter stays one.
  const bool needed =
      now != nullptr && now->voter && consensus_.core().membership().voter_count() == 1;
  const bool voter =
      needed || (asked ? options_.voter : (now->voter || now->set_aside || voter_meant_));
  return {options_.self, options_.raft_addr, voter, options_.api_addr, consensus_.since()};
}

bool Joiner::is_as_wanted() const {
  const auto* now = in_force();
  if (now == nullptr || consensus_.is_replaced() || !raft::same_but_since(*now, wanted()))
    return false;
  return consensus_.core().membership_index() <= consensus_.core().commit();
}

bool Joiner::is_settled() const {
  const auto* committed = consensus_.committed_membership().find(options_.self);
  const auto* now = in_force();
  return committed != nullptr && now != nullptr && !removed_ && !consensus_.is_replaced() &&
         committed->voter == wanted().voter && now->voter == committed->voter;
}

bool Joiner::is_silent() const {
  const auto& core = consensus_.core();
  if (!core.leader()) return true;
  const auto contact = core.leader_contact();
  return contact && env_.clock.now() - *contact >= kSilenceMax();
}

void Joiner::look_at_itself() {
  const auto* now = in_force();
  if (now == nullptr || is_silent() || consensus_.is_replaced()) return;
  voter_meant_ = voter_meant_ || now->voter;
  removed_ = false;  // Legal: it was let in again by somebody else's wish.
  rejoins_ = false;
  left_out_because_.clear();
  if (is_as_wanted()) refused_because_.clear();
}

void Joiner::tick() {
  if (LOCKSTEP_BUG(promotion_forgotten) && in_force() != nullptr &&
      raft::same_but_since(*in_force(), wanted()))
    return ticker_.stop();
  follows_hint_ = false;
  echoed_ = 0;
  look_at_itself();
  look_for_strangers();
  // What it hears of a leader may be meant for the life before this one; an answer is not.
  const bool sure = is_as_wanted() && member_once_;
  if (!removed_ && (!sure || (is_silent() && !fresh_))) ask();
}

void Joiner::ask() {
  const auto leader = consensus_.core().leader();
  // Whoever hears a leader is being let in, however long its image takes. One that was a member in
  // this life, and led or followed, was removed, and waits to be told so.
  const bool is_member = in_force() != nullptr;
  if (!is_member && !member_once_ && !leader && !is_stopping_ && env_.clock.now() >= give_up_) {
    const std::string& said = refused_because_.empty() ? foreign_because_ : refused_because_;
    const std::string why = said.empty() ? why_unanswered() : said;
    give_up_ = kNever;
    return listener_.failed({Errc::timeout, "could not join the cluster: " + why});
  }
  say_that_it_moved();
  if (leader == options_.self) {
    if (is_member && !is_as_wanted()) listener_.change_self(wanted());
    return;
  }
  // A leader that is not heard may be gone: every other time somebody else is asked.
  const bool knows = leader && !consensus_.address_of(*leader).empty();
  asks_leader_ = knows && (!asks_leader_ || !is_silent());
  asks_leader_ ? ask_leader(*leader) : ask_around();
}

std::string Joiner::why_unanswered() const {
  if (answers_ > 0 && named_leader_.empty())
    return "the members that responded have no leader. Check that a majority of the voters is "
           "running";
  const auto asked = named_leader_.empty() ? addresses_ : std::vector{named_leader_};
  return explain_missing_reply(env_.peers, asked, options_.raft_addr);
}

void Joiner::say_that_it_moved() {
  const auto* now = in_force();
  if (now == nullptr || now->address == options_.raft_addr || std::exchange(said_moved_, true))
    return;
  env_.log.write(LogLevel::info, "join",
                 "this node's Raft address changed from " + now->address + " to " +
                     options_.raft_addr + "; asking the leader to update the membership");
}

void Joiner::ask_leader(const NodeId& leader) {
  post_ask(consensus_.address_of(leader), leader, !wants_in());
}

// A member asks the others too, where the log says they are: it may be none any more.
void Joiner::ask_around() {
  std::vector<std::string> targets = addresses_;
  for (const auto& member : consensus_.core().membership().members) {
    if (member.id != options_.self) targets.push_back(consensus_.address_of(member.id));
  }
  std::erase_if(targets,
                [&](const auto& each) { return each.empty() || each == options_.raft_addr; });
  if (!leader_hint_.empty()) return post_ask(std::exchange(leader_hint_, {}), {}, !wants_in());
  if (!targets.empty()) post_ask(targets[next_address_++ % targets.size()], {}, !wants_in());
}

// Whether it asks to be let in; else it takes itself for a member, and wants to know if it is none.
bool Joiner::wants_in() const {
  return rejoins_ || (in_force() == nullptr && may_join() && !member_once_);
}

void Joiner::post_ask(const std::string& address, const NodeId& to, bool as_member,
                      std::uint64_t echo) {
  const auto* now = in_force();
  const bool wants_vote = now != nullptr && !now->voter && wanted().voter;
  if (is_stopping_ && (!as_member || wants_vote)) return;
  const bool says_who = echo != 0 && options_.join_as;
  consensus_.post_to(address, to,
                     wire::JoinAsk{.id = nonce_,
                                   .member = wanted(),
                                   .fresh = fresh_,
                                   .as_member = as_member,
                                   .versions = options_.versions,
                                   .echo = echo,
                                   .login = says_who ? options_.join_as() : Login{}});
}

// A node with data that was told to join: is that the cluster it belongs to? It asks for a while,
// even if all is well: a node that is a cluster by itself is content without an answer. Such a one
// ends; a member of a cluster of several has its place, and its log says what is wrong.
void Joiner::look_for_strangers() {
  if (fresh_ || !told_to_join_ || addresses_.empty() || in_force() == nullptr ||
      !looks_for_strangers_)
    return;
  const TimePoint now = env_.clock.now();
  const bool alone = consensus_.core().membership().members.size() == 1;
  if (!foreign_because_.empty() && answers_ == 0 && alone && now - foreign_at_ >= kForeignGrace) {
    const std::string why = std::exchange(foreign_because_, {});
    return listener_.failed({Errc::refused, "could not join the cluster: " + why});
  }
  // Others may belong to this cluster and answer, and one of them not.
  const Duration search = std::min<Duration>(options_.join_interval * options_.join_attempts,
                                             options_.unknown_peer_search_max);
  looks_for_strangers_ = now - began_ <= search || !rivals().empty();
  if (!looks_for_strangers_ && answers_ == 0 && foreign_because_.empty())
    env_.log.write(LogLevel::warning, "join",
                   "no -join address responded; this node continues as a member of the cluster "
                   "recorded in its data directory");
  if (!looks_for_strangers_) return;
  for (const std::string& address : addresses_) {
    if (address != options_.raft_addr) post_ask(address, {}, true);
  }
}

// A member of the own cluster that lost its data may have founded another one in its place, and one
// that was left out when the cluster was recovered may be there. That is their trouble.
void Joiner::on_foreign(const Sender& from, const std::string& reason) {
  const auto* member = consensus_.core().membership().find(from.id);
  if (member != nullptr && member->address == from.address && from.id != options_.self) {
    if (!std::exchange(said_lost_, true))
      env_.log.write(LogLevel::warning, "join",
                     "node " + from.id.value + " at " + from.address +
                         " is a member of this cluster but now reports cluster ID " +
                         to_string(from.cluster) +
                         ": it has lost its data or was recovered into another cluster. Remove it "
                         "(DELETE /remove) and join it again with an empty data directory");
    return;
  }
  if (!from.cluster.is_nil() && from.cluster == consensus_.identity().recovered_from()) return;
  if (!foreign_because_.empty()) return;
  // Only a cluster of one is likely to be the stray, which `reason` advises to start again empty.
  const bool stays = consensus_.core().membership().members.size() > 1 || options_.discovers();
  env_.log.write(LogLevel::warning, "join",
                 stays ? "node " + from.id.value + " at " + from.address +
                             " belongs to another cluster, and this node stays in its own. Check "
                             "-join or the -disco flags on both"
                       : reason);
  foreign_at_ = env_.clock.now();
  foreign_because_ = reason;
}

// Whether those or this one count, only people can say; meanwhile it stays what it is. Those that
// were left out may be a majority of what they were, and serve beside the others.
void Joiner::on_left_out(const std::string& reason) {
  if (in_force() == nullptr) return;
  ++answers_;
  if (rivals().empty()) {
    env_.log.write(LogLevel::warning, "join", reason);
    rivals_ = reason;
    rivals_left_ = consensus_.identity().cluster();
  }
  rivals_heard_at_ = env_.clock.now();
  if (is_silent()) left_out_because_ = reason;
}

std::string Joiner::rivals() const {
  const bool lately = env_.clock.now() - rivals_heard_at_ < kRivalsLast();
  return lately && rivals_left_ == consensus_.identity().cluster() ? rivals_ : "";
}

// One that is a cluster by itself would serve beside the other, of the same name and cluster.
void Joiner::on_taken(const std::string& reason) {
  if (refused_because_ != reason) env_.log.write(LogLevel::warning, "join", reason);
  refused_because_ = reason;
  if (consensus_.core().membership().members.size() > 1) return;
  listener_.failed({Errc::refused, "could not join the cluster: " + reason});
}

void Joiner::on_reply(const Sender& from, const wire::JoinReply& reply) {
  if (reply.id != nonce_) return;  // Legal: an earlier life asked.
  if (fresh_ && !discovered_cluster_.is_nil() && from.cluster != discovered_cluster_) return;
  if (reply.answer == Answer::foreign) return on_foreign(from, reply.reason);
  if (reply.answer == Answer::left_out) return on_left_out(reply.reason);
  if (reply.answer == Answer::taken) return on_taken(reply.reason);
  const bool strange =
      !consensus_.identity().cluster().is_nil() && !consensus_.identity().is_own(from.cluster);
  if (strange && !from.cluster.is_nil()) return;
  ++answers_;
  const bool names_leader =
      reply.answer == Answer::redirect && reply.leader_address != options_.raft_addr;
  named_leader_ = names_leader ? reply.leader_address : "";
  switch (reply.answer) {
    case Answer::joined:
      // Else the log says so itself, soon; or its place was made for an earlier ask of this life,
      // and it has to ask again.
      if (in_force() != nullptr && !consensus_.is_replaced()) member_once_ = true;
      return;
    case Answer::foreign:
    case Answer::left_out:
    case Answer::taken:
      return;  // Those were told apart above.
    case Answer::confirm:
      // Each once a tick: it may be asked back in turn, and frames that are doubled would multiply.
      if (!removed_ && std::exchange(echoed_, reply.echo) != reply.echo)
        post_ask(from.address, from.id, !wants_in(), reply.echo);
      return;
    case Answer::removed:
      return on_removed();
    case Answer::refused:
      return on_refusal(reply.reason);
    case Answer::admitted:
      return on_admitted(from.cluster, {reply.fence, reply.since});
    case Answer::redirect:
      if (reply.leader_address.empty() || reply.leader_address == options_.raft_addr) return;
      remember(reply.leader_address);
      leader_hint_ = reply.leader_address;
      // Until it knows that it is a member it could be removed, and not know that it was one.
      if (!member_once_ && !std::exchange(follows_hint_, true)) ask();
      return;
  }
}

// Told, not looked for: it may lead for less than the time between two looks, and remove itself.
void Joiner::elected() {
  member_once_ = true;
  rejoins_ = false;
}

void Joiner::caught_up() {
  if ((member_once_ && !rejoins_) || !is_settled() || LOCKSTEP_BUG(ready_node_rejoins)) return;
  member_once_ = true;
  rejoins_ = false;
}

void Joiner::on_refusal(const std::string& reason) {
  const auto* now = in_force();
  const std::string what = now == nullptr || consensus_.is_replaced() ? "cannot join yet: "
                           : now->voter && !wanted().voter
                               ? "cannot become a read replica yet: "
                               : "the leader has not yet changed this node's role or address: ";
  if (refused_because_ != reason) env_.log.write(LogLevel::warning, "join", what + reason);
  refused_because_ = reason;
}

// One that comes back with what it holds keeps the fence that it has: its vote is its own.
void Joiner::on_admitted(ClusterId cluster, storage::VoteFile::Admission admission) {
  if (admission.fence.index == LogIndex{} || admitted_) return;
  // What nobody's log will ever hold would keep it from voting for good.
  if (admission.fence.term > raft::kTermMax || admission.since.term > raft::kTermMax) return;
  // What it asked before it was let in, and then removed, came late. Else it wanted the place when
  // it was asked back for it, even if it has heard the leader of the life before since then.
  if (!fresh_ && removed_ && !LOCKSTEP_BUG(late_join_believed)) return;
  const bool is_later = !raft::at_least_as_up_to_date(consensus_.since(), admission.since);
  if (!fresh_ && !is_later) return;
  if (!fresh_) admission.fence = consensus_.core().fence();
  admitted_ = true;
  consensus_.admit(admission, cluster, life_.guard([this] {
    fresh_ = false;
    admitted_ = false;
  }));
}

void Joiner::on_removed() {
  if (fresh_ || removed_ || rejoins_ || !is_silent()) return;
  if (in_force() == nullptr && may_join() && !member_once_) return;  // It is joining already.
  if (member_once_) {
    removed_ = true;
    env_.log.write(LogLevel::warning, "join",
                   "this node was removed from the cluster and no longer receives writes. To add "
                   "it again, restart it with -join");
    return;
  }
  if (may_join()) {
    rejoins_ = true;
    env_.log.write(LogLevel::info, "join",
                   "this node was removed from the cluster; asking to join again");
    return;
  }
  listener_.removed({Errc::refused,
                     "this node was removed from the cluster: to add it again, start it with "
                     "-join; to bootstrap a new cluster, give it an empty data directory"});
}

std::string Joiner::waits_for() const {
  if (removed_) return "a restart with -join: this node was removed from the cluster";
  const std::string why = refused_because_.empty() ? "" : " (" + refused_because_ + ")";
  if (fresh_) return "the leader to add this node to the cluster" + why;
  if (rejoins_) return "the leader to add this node to the cluster again" + why;
  const auto* now = in_force();
  if (now == nullptr) return may_join() ? "the leader to add this node to the cluster" + why : "";
  if (!is_as_wanted() && !now->voter && wanted().voter) return "promotion to voter" + why;
  if (!is_as_wanted() && now->voter && !wanted().voter) return "demotion to read replica" + why;
  if (!is_as_wanted() && now->address != options_.raft_addr)
    return "the leader to record this node's new address " + options_.raft_addr + why;
  return "";
}

}  // namespace lockstep::node
