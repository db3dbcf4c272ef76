#include "sim/features/admin/join_oracle.h"

#include <fmt/format.h>

#include <variant>

#include "sim/features/admin/permission_table.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/life/operator_changes.h"

namespace lockstep::sim {
namespace {

constexpr Rule kJoinRule{"permission check is wrong"};

}  // namespace

bool JoinOracle::Entitlement::use() {
  if (std::exchange(has_login, false)) return true;
  if (operator_requests == 0) return false;
  --operator_requests;
  return true;
}

JoinOracle::JoinOracle(World& world) : world_(world), users_(*users_of(world)) {
  world.on_sent.listen([this](const Machine& machine, const wire::Frame& frame, Promise) {
    if (const auto* const ask = std::get_if<wire::JoinAsk>(&frame.body)) on_ask(*ask, frame.to);
    const auto* const reply = std::get_if<wire::JoinReply>(&frame.body);
    if (reply != nullptr && reply->reason.starts_with("unauthorized"))
      on_refusal(machine, frame.to);
  });
  world.part<OperatorChanges>().on_request.listen(
      [this](std::size_t leader, std::size_t member, bool votes) {
        Applicant& applicant = applicants_[{leader, NodeId{world_.machine(member).name()}}];
        ++applicant.to_enter.operator_requests;
        if (votes) ++applicant.to_vote.operator_requests;
      });
  world.part<MembershipWatch>().on_append.listen(
      [this](const Machine& leader, const MembershipWatch::Change& change) {
        on_append(leader, change);
      });
}

// A node shows its login only in reply to a leader's challenge.
void JoinOracle::on_ask(const wire::JoinAsk& ask, const NodeId& to) {
  if (ask.echo == 0) return;
  for (std::size_t leader = 0; leader < world_.size(); ++leader) {
    if (world_.machine(leader).name() != to.value) continue;
    Applicant& applicant = applicants_[{leader, ask.member.id}];
    const bool is_right = may_join(ask.member.voter, users_.grants(leader, ask.login));
    applicant.last_login = fmt::format("'{}:{}'", ask.login.user, ask.login.password);
    applicant.wrong_logins += is_right ? 0 : 1;
    applicant.to_enter.has_login |= is_right;
    applicant.to_vote.has_login |= is_right && ask.member.voter;
  }
}

void JoinOracle::on_refusal(const Machine& leader, const NodeId& to) {
  Applicant& applicant = applicants_[{leader.number(), to}];
  world_.violations().judged(kJoinRule);
  if (applicant.wrong_logins > 0) {
    --applicant.wrong_logins;
    return;
  }
  world_.violations().report(
      world_.now(), kJoinRule,
      fmt::format("{} refused {} as unauthorized, although its users file permits the login {}",
                  leader.name(), to.value, applicant.last_login));
}

void JoinOracle::on_append(const Machine& leader, const MembershipWatch::Change& change) {
  // A bootstrap and a forced recovery need no permission.
  if ((users_.is_replaced() && excluded("joins under the users file of an application test")) ||
      change.before.members.empty() || world_.raft_oracle().allows_recovery())
    return;
  for (const raft::Member& member : change.after.members) {
    const raft::Member* const earlier = change.before.find(member.id);
    const bool enters = earlier == nullptr || earlier->since != member.since;
    // A voter that was set aside gets back the vote for which it was let in.
    const bool gets_vote =
        member.voter && (earlier == nullptr || (!earlier->voter && !earlier->set_aside));
    if (!enters && !gets_vote) continue;
    Applicant& applicant = applicants_[{leader.number(), member.id}];
    world_.violations().judged(kJoinRule);
    if ((!enters || applicant.to_enter.use()) && (!gets_vote || applicant.to_vote.use())) continue;
    world_.violations().report(
        world_.now(), kJoinRule,
        fmt::format("{} made {} a {} at index {} without a login that permits it; its last was {}",
                    leader.name(), member.id.value, gets_vote ? "voter" : "member",
                    leader.node().core().membership_index().value, applicant.last_login));
  }
}

}  // namespace lockstep::sim
