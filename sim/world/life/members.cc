// What operators do about the members of a World's cluster: change, remove and replace them.
#include <fmt/format.h>

#include <utility>

#include "sim/machine/cause_ledger.h"
#include "sim/machine/disk/admission.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/life/operator_changes.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Whether the leader no longer lists the member that the machine's disk belongs to.
bool was_removed(const World& world, Machine& machine) {
  const auto leader = world.leader();
  if (!leader) return false;
  const raft::Member* member =
      world.machine(*leader).node().core().membership().find(NodeId{machine.name()});
  return member == nullptr || member->since != admission_on(machine.disk());
}

}  // namespace

Membership World::usual_membership(std::size_t machine) const {
  return machine < swarm_.nodes ? Membership::voter : Membership::learner;
}

void World::change_member(std::size_t number, Membership wanted, std::optional<std::size_t> asked) {
  const auto led_by = asked ? asked : leader();
  if (!led_by || !machines_[*led_by]->running()) return;
  const Machine& target = *machines_[number];
  // A node that is removed during its forced recovery would wait until an operator deleted its
  // peers.json.
  if (is_recovering(number) && excluded("membership changes of a recovering node")) return;
  const raft::Core& core = machines_[*led_by]->node().core();
  const raft::Member* now = core.membership().find(NodeId{target.name()});
  // Only who holds a log may vote, and only a learner who holds all that it may have been told to
  // wait for (its fence) is made a voter, as by the members' desk. Others become voters by asking.
  const bool holds_a_log = target.running() && !target.node().core().membership().members.empty();
  if (wanted == Membership::voter && !holds_a_log) return;
  const bool promotes = wanted == Membership::voter && (now == nullptr || !now->voter);
  const bool holds_all = now != nullptr && core.term_at(core.commit()) == core.term() &&
                         core.match_index(now->id).value_or(LogIndex{}) >= core.commit();
  // The desk promotes a node at its own request, which names the place that the node knows of.
  const raft::Member* own =
      holds_a_log ? target.node().core().membership().find(NodeId{target.name()}) : nullptr;
  const bool knows_place = now != nullptr && own != nullptr && own->since == now->since;
  if (promotes && !(holds_all && knows_place)) {
    if (now != nullptr) return;
    wanted = Membership::learner;
  }
  // One that founded the cluster alone was told to join nobody, and would stay what it is made.
  if (wanted != usual_membership(number)) lives_[number].told_to_join = true;
  std::optional<raft::Member> member;
  if (wanted != Membership::none) {
    member = raft::Member{.id = NodeId{target.name()},
                          .address = target.raft_address(),
                          .voter = wanted == Membership::voter};
  }
  trace_.causes().note(CauseKind::membership_change);
  trace_.add("change member", number, static_cast<std::uint64_t>(wanted));
  const char* const role = wanted == Membership::voter ? "voter" : "learner";
  trace_.emit(EventKind::admin, "change_member", *led_by,
              {{"member", target.name()}, {"to", member ? role : "removed"}});
  machines_[*led_by]->as_step(
      [this, at = *led_by, number, name = target.name(), member, promotes](node::Node& node) {
        // A paused leader may have demoted the voter since, which makes this an unchecked
        // promotion.
        const raft::Member* const current = node.core().membership().find(NodeId{name});
        if (member && member->voter && !promotes && current != nullptr && !current->voter) return;
        if (member) part<OperatorChanges>().on_request.emit(at, number, member->voter);
        node.change_membership(NodeId{name}, member, [this, at, name](Status status) {
          trace_.add("member changed", status.has_value());
          if (status) trace_.count(Sign::member_changed);
          trace_.emit(EventKind::admin, "member_result", at,
                      {{"member", name}, {"text", status ? "done" : status.error().text}});
        });
      });
}

// As DELETE /remove does, which may refuse, and whose word counts.
void World::remove_member(std::size_t number, std::optional<std::size_t> asked) {
  const auto led_by = asked ? asked : leader();
  if (!led_by || !machines_[*led_by]->running() || !is_of_this_cluster(*machines_[*led_by])) return;
  if (is_recovering(number) && excluded("membership changes of a recovering node")) return;
  lives_[number].told_to_join = true;
  const NodeId id{machines_[number]->name()};
  trace_.causes().note(CauseKind::membership_change);
  trace_.add("remove member", number);
  trace_.emit(EventKind::admin, "remove_member", *led_by, {{"member", id.value}});
  const LogIndex began{raft_oracle_->committed().size()};
  machines_[*led_by]->as_step([this, at = *led_by, id, began](node::Node& node) {
    node.remove_member(id, false, [this, at, id, began](const Status& status) {
      trace_.emit(EventKind::admin, "member_result", at,
                  {{"member", id.value}, {"text", status ? "done" : status.error().text}});
      trace_.add("member changed", status.has_value());
      if (!status) return;
      trace_.count(Sign::member_changed);
      // The oracle sees what was committed in this step when it is over.
      queue_.after(Duration::zero(),
                   [this, id, began] { raft_oracle_->removed(now(), id, began); });
    });
  });
}

void World::transfer_leadership(std::size_t number, std::optional<NodeId> successor) {
  machines_[number]->as_step([this, successor = std::move(successor)](node::Node& node) {
    trace_.causes().note(CauseKind::leadership_transfer);
    node.transfer_leadership(successor, [](const Status&) {});
  });
}

// As their logs say. To become what they were is their own business, and the cluster's.
void World::restart_removed() {
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    // Peers do not repair a node that was removed, even if they have admitted it again and it has
    // crashed before it stored that.
    if (swarm_.asks_for_grounds && lives_[i].may_find_damage() && machines_[i]->repairing() &&
        was_removed(*this, *machines_[i]) && excluded("nodes that cannot repair themselves"))
      lose_disk(i, milliseconds(1), true);
    const bool removed = machines_[i]->running() && machines_[i]->node().is_removed();
    // A removed node joins again only when it is restarted.
    if (!removed || !excluded("removed nodes left running")) continue;
    lives_[i].told_to_join = true;
    crash(i, {}, milliseconds(1));
  }
  restoring_members_ = queue_.after(milliseconds(500), [this] { restart_removed(); });
}

// As long as it is a member that no leader may let in.
void World::replace_member(std::size_t number) {
  Machine& machine = *machines_[number];
  const bool admitted = machine.running() && !machine.node().core().membership().members.empty();
  lives_[number].replaced = !admitted;
  if (admitted) lives_[number].unmended = false;
  if (admitted) return trace_.count(Sign::let_in_again);
  // The node may have joined and gone down again since the last call. It is then a new member.
  const bool has_joined = !machine.running() && admission_on(machine.disk()).index > LogIndex{};
  if (const auto led_by = leader(); led_by && !has_joined) {
    const raft::Core& core = machines_[*led_by]->node().core();
    const NodeId name{machine.name()};
    const bool holds = core.match_index(name).value_or(LogIndex{}) > LogIndex{};
    if (core.membership().is_voter(name) || holds) change_member(number, Membership::none);
  }
  queue_.after(milliseconds(300), [this, number] { replace_member(number); });
}

// A member that lost what it had acknowledged repairs itself, and nobody would know of the mistake.
void World::check_fallen(const raft::Core& core) {
  if (core.role() != raft::Role::leader) return;
  violations_.judged("follower log regressed");
  for (const auto& [id, last] : core.fallen()) {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (machines_[i]->name() != id.value) continue;
      if (lives_[i].rolled_back) {
        if (!std::exchange(lives_[i].was_noticed, true)) trace_.count(Sign::went_back);
        continue;
      }
      violations_.report(
          queue_.now(), "follower log regressed",
          fmt::format("{} lost entry {} after acknowledging it", id.value, last.index.value));
    }
  }
}

}  // namespace lockstep::sim
