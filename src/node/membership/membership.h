// MembershipDesk: the leader's side of who belongs to the cluster: it lets nodes in, removes them,
// follows those that move, and sets aside those whose disks have gone back. One change at a time.
// (The other side, a node that wants to be a member, is node/membership/joiner.h.)
//
// A voter joins in two steps: first as a learner, and once it holds the log up to there it becomes
// a voter. A node with a wrong address therefore never costs the cluster its quorum.
//
// A node that holds nothing takes no part in consensus before the leader has admitted it, and never
// votes before its log holds the entry that the leader named (the fence). So a member that lost its
// disk cannot give away a second time what it had promised under its name: it is refused until it
// has been removed, and when its vote counts again, it knows of that removal. A leader that was
// deposed without noticing does not know of it either: so nobody is admitted, and nothing is said
// about who is a member, but after a read round that began when the question was there.
//
// Frames may come late, and what a node asked for before it was removed must not bring it back, not
// at another leader either. So an ask changes nothing before the asker has sent an echo back.
//
// Turns. Nothing here waits for longer than its patience; what is lost, the asker asks again.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/rng.h"
#include "env/env.h"
#include "node/common/options.h"
#include "node/common/ticker.h"
#include "node/common/types.h"
#include "node/consensus/consensus.h"
#include "node/write/proposer.h"

namespace lockstep::node {

class MembershipDesk {
 public:
  using Done = std::move_only_function<void(Status)>;
  using NewSettings = std::function<Result<ClusterSettings>()>;

  MembershipDesk(env::Env env, const NodeOptions& options, Consensus& consensus,
                 Proposer& proposer);

  // See Node::change_membership() and Node::remove_member().
  void change(NodeId id, std::optional<raft::Member> member, Done done);
  void remove(const NodeId& id, bool force, Done done);
  // See raft::Core::change_settings(). The change may wait behind others, so `settings` is called
  // anew for each attempt to append it; its error ends the change.
  void change_settings(NewSettings settings, Done done);
  // This node leads, and is this member from now on, if it is one still.
  void change_itself(raft::Member member, Done done);
  // `theirs`: the asker's cluster.
  void on_join_ask(ClusterId theirs, const wire::JoinAsk& ask);

  // Voters that were there without their data while nobody led.
  [[nodiscard]] const std::set<NodeId>& lost() const { return lost_; }

  [[nodiscard]] const JoinCounts& joins() const { return joins_; }

  // The asker has this node's own id.
  void answer_copy(const wire::JoinAsk& ask);

  void accepted(const raft::Accepted& accepted);
  void refused(const raft::Refused& refused);
  void granted(const raft::ReadGranted& granted);
  [[nodiscard]] bool owns(raft::RequestId id) const {
    return asked_.contains(id) || rounds_.contains(id);
  }
  // The core's role, term or view of its members changed.
  void status_changed();

 private:
  using Answer = wire::JoinReply::Answer;
  struct Change {
    NodeId id;
    std::optional<raft::Member> member;
    Done done;
    // What the member is now: the change is made only as long as that is so. Empty: in any case.
    std::optional<raft::Member> of = {};
    // If it takes away a voter: it is made only as long as those that are left and have answered
    // since then are a majority. Empty: in any case.
    std::optional<TimePoint> majority_since = {};
    // The cluster gets this name, and nothing else changes.
    std::optional<ClusterId> name = {};
    // Or gets these settings.
    NewSettings settings = {};
    // The cluster versions that a joining node supports: it is added only at one of them.
    std::optional<wire::VersionRange> versions = {};
  };
  // A join this leader is busy with.
  struct Joining {
    std::uint64_t life = 0;  // JoinAsk::id of who asks; 0: nobody did
    LogIndex needed;         // what the node must hold before it may be a voter
  };
  [[nodiscard]] bool leads() const { return consensus_.core().role() == raft::Role::leader; }
  void after_round(Done done);
  void submit(Change change);
  void retry_later(Change change);
  void finish_join(raft::Member member, Done done, TimePoint give_up);
  void count(const wire::JoinAsk& ask);
  // `may_join`: the asker's user may be what is asked for.
  void heed(ClusterId theirs, const wire::JoinAsk& ask, bool may_join);
  void decide(const wire::JoinAsk& ask, bool may_join);
  void take_in(const wire::JoinAsk& ask, const raft::Member* known, bool anew,
               std::optional<TimePoint> majority_since);
  // The join is that of the life which asks.
  static bool is_for(const Joining& joining, const wire::JoinAsk& ask);
  [[nodiscard]] bool is_vacant(const raft::Member& learner);
  [[nodiscard]] bool has_place(const wire::JoinAsk& ask) const;
  [[nodiscard]] std::optional<std::string> went_back(const wire::JoinAsk& ask) const;
  [[nodiscard]] bool has_echo(const wire::JoinAsk& ask) const;
  // The asker wants it now; if that is not sure, he is asked.
  bool is_confirmed(const wire::JoinAsk& ask);
  [[nodiscard]] raft::Position last() const;
  void note_loss(const wire::JoinAsk& ask);
  void tell_standing(const wire::JoinAsk& ask);
  void admit(const wire::JoinAsk& ask);
  void send_admission(const wire::JoinAsk& ask, raft::Position since);
  void reply_to_join(const wire::JoinAsk& ask, Answer answer, std::string reason = {});
  [[nodiscard]] std::optional<std::string> objection(const wire::JoinAsk& ask) const;
  [[nodiscard]] std::optional<std::string> version_conflict(const NodeId& id,
                                                            wire::VersionRange versions) const;
  void remove_when_safe(const NodeId& id, TimePoint began, Done done);
  [[nodiscard]] std::optional<std::string> loss_of_majority(const NodeId& removed,
                                                            TimePoint since) const;
  TimePoint doubted_since(const NodeId& id);
  [[nodiscard]] Duration time_to_answer() const;
  [[nodiscard]] bool has_answered(const NodeId& id, TimePoint since) const;
  void set_aside_fallen();
  void name_cluster();

  env::Env env_;
  const NodeOptions& options_;
  Consensus& consensus_;
  Proposer& proposer_;
  std::map<raft::RequestId, Change> asked_;
  std::map<raft::RequestId, Done> rounds_;
  std::map<NodeId, Joining> joining_;
  // For which life this node, as leader, made which place: that a member has since then.
  struct Place {
    std::uint64_t life;
    raft::Position since;
  };
  std::map<NodeId, Place> places_;  // of members, and of who joins last
  // The newest place that each id has had by this leader, be it a member still or not.
  std::map<NodeId, raft::Position> given_;
  // What is to come back from whom, before he gets what he asks for: one for each id, since only
  // the last life counts. Bounded.
  struct Echo {
    std::uint64_t life;
    std::uint64_t value;
  };
  std::map<NodeId, Echo> echoes_;
  Rng echo_rng_;
  std::map<NodeId, TimePoint> doubted_since_;
  std::set<NodeId> lost_;
  JoinCounts joins_;
  struct Counted {  // the life that did so last
    std::optional<std::uint64_t> asked;
    std::optional<std::uint64_t> heeded;  // by this node as the leader
  };
  std::map<NodeId, Counted> counted_;  // bounded
  raft::RequestId last_id_ = Proposer::kIdLimit * 2;
  std::uint64_t epoch_ = 0;  // grows when leadership is lost: what waited then is over
  bool was_leader_ = false;
  Ticker ticker_;
  Lifeline life_;
};

}  // namespace lockstep::node
