#include "node/membership/membership.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// How often the leader looks again at what it could not do yet.
constexpr Tunable<Duration> kRetryInterval{"member_change_retry_interval", milliseconds(50)};
// How long it keeps trying to make one whose disk has gone back a voter again.
constexpr Tunable<Duration> kFallenPatience{"member_rolled_back_timeout", std::chrono::minutes(10)};
constexpr Tunable<Duration> kMembersInterval{"member_rolled_back_interval", milliseconds(500)};
// An answer of long ago says nothing any more.
constexpr Tunable<Duration> kDoubtedAtMost{"member_quorum_check_lifetime", seconds(5)};
constexpr Tunable<std::size_t> kRoundsMax{"member_read_rounds", 256};

}  // namespace

MembershipDesk::MembershipDesk(env::Env env, const NodeOptions& options, Consensus& consensus,
                               Proposer& proposer)
    : env_(env),
      options_(options),
      consensus_(consensus),
      proposer_(proposer),
      echo_rng_(Rng(options.seed).derive("echoes")),
      ticker_(env, kMembersInterval(), [this] { set_aside_fallen(); }) {
  ticker_.start();
}

// --- proving leadership, and changes as such

void MembershipDesk::after_round(Done done) {
  if (rounds_.size() >= kRoundsMax())
    return done(fail(Errc::busy, "too many membership requests are in progress; try again"));
  const raft::RequestId id = ++last_id_;
  rounds_.emplace(id, std::move(done));
  consensus_.read(id);
}

void MembershipDesk::granted(const raft::ReadGranted& granted) {
  auto node = rounds_.extract(granted.id);
  if (!node.empty()) node.mapped()({});
}

void MembershipDesk::submit(Change change) {
  const raft::RequestId id = ++last_id_;
  // It may have waited behind another change, by which the node was removed.
  if (change.of && !LOCKSTEP_BUG(removed_is_promoted)) {
    const auto* now = consensus_.core().membership().find(change.id);
    if (now == nullptr || *now != *change.of) {
      LOCKSTEP_DEFENCE(member_stale_change_refused);
      return change.done(
          fail(Errc::refused,
               "node " + change.id.value +
                   " was changed or removed by a concurrent membership change; try again"));
    }
  }
  // Or somebody was let in under that id, who would be nobody in an older place.
  const auto given = given_.find(change.id);
  if (change.member &&
      (consensus_.core().membership().has_replaced(change.id, change.member->since) ||
       (given != given_.end() &&
        !raft::at_least_as_up_to_date(change.member->since, given->second))))
    return change.done(
        fail(Errc::refused, "node " + change.id.value +
                                " was added again by a concurrent membership change; try again"));
  // And others may have gone.
  if (change.majority_since && !LOCKSTEP_BUG(removal_not_judged_again)) {
    const TimePoint lately = env_.clock.now() - time_to_answer();
    if (auto why = loss_of_majority(change.id, std::max(*change.majority_since, lately)))
      return change.done(fail(Errc::refused, std::move(*why)));
  }
  if (auto why = change.versions ? version_conflict(change.id, *change.versions) : std::nullopt)
    return change.done(fail(Errc::refused, std::move(*why)));
  std::optional<std::string> settings;
  if (change.settings) {
    auto wanted = change.settings();
    if (!wanted) return change.done(std::unexpected(std::move(wanted).error()));
    settings = encode(*wanted);
  }
  const NodeId node = change.id;
  auto member = change.member;
  const auto name = change.name;
  asked_.emplace(id, std::move(change));
  if (name) return consensus_.name_cluster(id, *name);
  if (settings) return consensus_.change_settings(id, std::move(*settings));
  consensus_.change_membership(id, node, std::move(member));
}

std::optional<std::string> MembershipDesk::version_conflict(const NodeId& id,
                                                            wire::VersionRange versions) const {
  const wire::ClusterVersion version = version_of(consensus_.core().membership());
  if (versions.contains(version) || LOCKSTEP_BUG(version_ignored_at_join)) return std::nullopt;
  return "the cluster is at version " + std::to_string(version) + ", but node " + id.value +
         " supports only " + describe(versions) + ": install the release that the members run";
}

void MembershipDesk::accepted(const raft::Accepted& accepted) {
  auto node = asked_.extract(accepted.id);
  if (const auto& member = node.mapped().member) given_[member->id] = member->since;
  proposer_.follow(
      accepted.at,
      life_.guard([done = std::move(node.mapped().done)](Result<node::Answer> answer) mutable {
        if (answer) return done({});
        done(std::unexpected(std::move(answer).error()));
      }));
}

void MembershipDesk::refused(const raft::Refused& refused) {
  if (auto round = rounds_.extract(refused.id); !round.empty())
    return round.mapped()(fail(Errc::not_leader, "not leader"));
  auto node = asked_.extract(refused.id);
  auto& change = node.mapped();
  switch (refused.reason) {
    case raft::Refusal::change_in_progress:
      return retry_later(std::move(change));
    case raft::Refusal::invalid_change:
      return change.done(fail(Errc::invalid, "the change would leave the cluster without a voter"));
    case raft::Refusal::too_long:
      return change.done(fail(Errc::invalid,
                              "too many members, or their IDs and addresses are too long: the "
                              "member list is limited to " +
                                  std::to_string(raft::kMembershipBytesMax) + " bytes"));
    default:
      return change.done(fail(Errc::not_leader, "not leader"));
  }
}

void MembershipDesk::retry_later(Change change) {
  env_.turns.at(env_.clock.now() + kRetryInterval(),
                life_.guard([this, epoch = epoch_, change = std::move(change)]() mutable {
                  if (epoch != epoch_) return change.done(fail(Errc::not_leader, "not leader"));
                  submit(std::move(change));
                }));
}

void MembershipDesk::status_changed() {
  if (was_leader_ && !leads()) {
    ++epoch_;
    echoes_.clear();
    given_.clear();
  }
  const bool begins = !was_leader_ && leads();
  was_leader_ = leads();
  if (consensus_.core().leader()) lost_.clear();
  if (begins) name_cluster();
  set_aside_fallen();
}

// A cluster that was founded before clusters had names. Whoever leads it gives it one.
void MembershipDesk::name_cluster() {
  if (!consensus_.core().membership().cluster.is_nil()) return;
  submit({.id = options_.self, .member = {}, .done = [](Status) {}, .name = options_.new_cluster});
}

void MembershipDesk::change(NodeId id, std::optional<raft::Member> member, Done done) {
  if (!leads()) return done(fail(Errc::not_leader, "not leader"));
  std::optional<raft::Member> of;
  if (const auto* now = consensus_.core().membership().find(id); now != nullptr && member)
    of = *now;
  // Who remembers a newer place under that id would heed nobody in an older one.
  if (member) member->since = of ? of->since : last();
  // Nobody is in a new place yet: it must not count before somebody is.
  if (member && !of) member->voter = false;
  submit({.id = std::move(id),
          .member = std::move(member),
          .done = std::move(done),
          .of = std::move(of)});
}

void MembershipDesk::change_settings(NewSettings settings, Done done) {
  if (!leads()) return done(fail(Errc::not_leader, "not leader"));
  submit({.id = options_.self,
          .member = {},
          .done = std::move(done),
          .settings = std::move(settings)});
}

void MembershipDesk::change_itself(raft::Member member, Done done) {
  const auto* now = consensus_.core().membership().find(options_.self);
  if (!leads() || now == nullptr) return done(fail(Errc::not_leader, "not leader"));
  member.since = now->since;
  Change change{
      .id = options_.self, .member = std::move(member), .done = std::move(done), .of = *now};
  if (now->voter && !change.member->voter) {
    // It takes its own vote away, and must be sure of the others.
    const TimePoint since = doubted_since(options_.self);
    if (env_.clock.now() - since < time_to_answer() && loss_of_majority(options_.self, since))
      return change.done(
          fail(Errc::busy, "checking that the other voters form a quorum; try again"));
    change.majority_since = since;
  }
  submit(std::move(change));
}

// --- removal

void MembershipDesk::remove(const NodeId& id, bool force, Done done) {
  if (!leads()) return done(fail(Errc::not_leader, "not leader"));
  const bool is_member = consensus_.core().membership().find(id) != nullptr;
  if (is_member && force) return submit({.id = id, .member = {}, .done = std::move(done)});
  if (!is_member && LOCKSTEP_BUG(removal_from_belief)) return done({});
  // The caller wants it gone. Whether it is, only what is committed tells, and only to one who
  // leads still; whether it may go, those tell who answer from now on.
  const TimePoint began = env_.clock.now();
  after_round([this, id, began, done = std::move(done)](Status status) mutable {
    if (!status) return done(std::move(status));
    remove_when_safe(id, began, std::move(done));
  });
}

void MembershipDesk::remove_when_safe(const NodeId& id, TimePoint began, Done done) {
  if (!leads()) return done(fail(Errc::not_leader, "not leader"));
  const auto& core = consensus_.core();
  if (core.membership().find(id) != nullptr) {
    auto why = loss_of_majority(id, began);
    if (!why)
      return submit({.id = id, .member = {}, .done = std::move(done), .majority_since = began});
    if (env_.clock.now() - began >= time_to_answer()) {
      LOCKSTEP_DEFENCE(member_removal_keeps_quorum);
      return done(fail(Errc::refused,
                       *why + ", or add \"force\": true to the request to remove it anyway"));
    }
  } else if (core.membership_index() <= core.commit()) {
    return done({});
  }
  env_.turns.at(env_.clock.now() + kRetryInterval(),
                life_.guard([this, id, began, epoch = epoch_, done = std::move(done)]() mutable {
                  if (epoch != epoch_) return done(fail(Errc::not_leader, "not leader"));
                  remove_when_safe(id, began, std::move(done));
                }));
}

bool MembershipDesk::has_answered(const NodeId& id, TimePoint since) const {
  if (id == options_.self) return true;
  const auto heard = consensus_.core().last_contact(id);
  return heard && *heard >= since && !consensus_.core().fallen().contains(id);
}

// Who is there has answered by then, however it is asked.
Duration MembershipDesk::time_to_answer() const {
  return 4 * options_.raft.heartbeat_interval;
}

// Since when it is asked whether the cluster could go on without this voter: who has answered since
// then is there.
TimePoint MembershipDesk::doubted_since(const NodeId& id) {
  return doubted_since_.try_emplace(id, env_.clock.now()).first->second;
}

// Why the voters that would be left could not go on by themselves, as far as they have answered
// since `since`.
std::optional<std::string> MembershipDesk::loss_of_majority(const NodeId& removed,
                                                            TimePoint since) const {
  const auto& core = consensus_.core();
  raft::Membership left = core.membership();
  if (!left.is_voter(removed)) return std::nullopt;
  left.remove(removed);
  std::size_t there = 0;
  std::string silent;
  for (const auto& member : left.members) {
    if (!member.voter) continue;
    if (has_answered(member.id, since)) {
      ++there;
    } else {
      silent += (silent.empty() ? "" : ", ") + member.id.value;
    }
  }
  if (there >= left.quorum() || left.voter_count() == 0) return std::nullopt;
  return "without node " + removed.value + " there would be " + std::to_string(left.voter_count()) +
         " voters, of which " + std::to_string(there) +
         " respond: no majority (unreachable: " + silent +
         "). Restart or remove the unreachable voters first";
}

// Voters whose disks have gone back become learners; a quorum that does not count on them agrees to
// that. They ask by themselves to be voters again, and are when they hold everything.
void MembershipDesk::set_aside_fallen() {
  if (!leads()) return doubted_since_.clear();
  std::erase_if(doubted_since_, [&](const auto& each) {
    return env_.clock.now() - each.second >= kDoubtedAtMost();
  });
  for (const auto& [id, last] : consensus_.core().fallen()) {
    const auto* member = consensus_.core().membership().find(id);
    if (member == nullptr || joining_.contains(id)) continue;
    if (!doubted_since_.contains(id))
      env_.log.write(LogLevel::error, "members",
                     "node " + id.value + " at " + consensus_.address_of(id) + " has lost entry " +
                         to_string(last.index) +
                         ", which it had acknowledged: its disk was rolled back. It does not count "
                         "toward a quorum until it has caught up");
    // It gets what it lacks all the same; but a majority must be left that can agree on more.
    if (loss_of_majority(id, doubted_since(id))) continue;
    raft::Member learner = *member;
    learner.voter = false;
    learner.set_aside = true;
    joining_[id] = {};
    submit({.id = id,
            .member = std::move(learner),
            .done = life_.guard([this, member = *member](Status status) {
              auto done = [this, whose = member.id](const Status&) { joining_.erase(whose); };
              if (!status) return done(status);
              joining_[member.id].needed = consensus_.core().commit();
              finish_join(member, done, env_.clock.now() + kFallenPatience());
            }),
            .of = *member,
            .majority_since = doubted_since(id)});
  }
}

}  // namespace lockstep::node
