#include "api/life/caretaker.h"

#include "base/bugs.h"
#include "base/instruments.h"

#include <algorithm>
#include <utility>

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kMemberCheckInterval{"member_check_interval", seconds(1)};

}  // namespace

Caretaker::Caretaker(const env::Env& env, node::Node& node, Options options)
    : env_(env), node_(node), options_(std::move(options)), reaper_(options_.life.reap) {
  check_members();
  if (options_.life.snapshot_interval > Duration::zero())
    after(options_.life.snapshot_interval, &Caretaker::take_snapshot);
}

void Caretaker::after(Duration delay, void (Caretaker::*task)()) {
  env_.turns.at(env_.clock.now() + delay, life_.guard([this, task] { (this->*task)(); }));
}

void Caretaker::check_members() {
  after(kMemberCheckInterval(), &Caretaker::check_members);
  const node::NodeStatus status = node_.status();
  const auto last_contact = [this](const NodeId& id) { return node_.core().last_contact(id); };
  const auto silent = reaper_.look(status, last_contact, env_.clock.now());
  if (silent && !is_reaping_) reap(*silent);
  audit_changes(status);
  check_own_removal(status);
}

// Nodes join through the Raft port, so the HTTP handler cannot report them.
void Caretaker::audit_changes(const node::NodeStatus& status) {
  if (options_.audit == nullptr) return;
  std::map<NodeId, raft::Member> now;
  for (const auto& each : status.members) now.emplace(each.member.id, each.member);
  const auto before = std::exchange(members_, std::move(now));
  // The members at the start of an incarnation are no change.
  if (before.empty()) return;
  const auto note = [&](const raft::Member& member, const char* what) {
    options_.audit->note({.kind = "membership",
                          .user = {},
                          .from = member.address,
                          .what = "node " + member.id.value + what,
                          .allowed = true});
  };
  for (const auto& [id, member] : members_) {
    const auto old = before.find(id);
    if (old == before.end())
      note(member, member.voter ? " joined as a voter" : " joined as a non-voter");
    else if (old->second.voter != member.voter)
      note(member, member.voter ? " was promoted to voter" : " was demoted to non-voter");
    else if (old->second.address != member.address)
      note(member, " changed its address");
  }
  for (const auto& [id, member] : before)
    if (!members_.contains(id)) note(member, " was removed");
}

// A leader that removed itself has the entry in its log. Other nodes are told by a leader
// (node/membership/joiner.h).
void Caretaker::check_own_removal(const node::NodeStatus& status) {
  const bool is_member = std::ranges::any_of(
      status.members, [&](const auto& each) { return each.member.id == status.self; });
  const bool is_told = status.removed && !LOCKSTEP_BUG(removed_node_keeps_running);
  const bool is_removed = is_told || (was_member_ && !is_member);
  was_member_ = is_member;
  if (is_removed && options_.removed) std::exchange(options_.removed, nullptr)();
}

void Caretaker::reap(const NodeId& id) {
  is_reaping_ = true;
  env_.log.write(
      LogLevel::warning, "reap",
      "removing node " + id.value +
          ": no contact within -raft-reap-node-timeout (-raft-reap-read-only-node-timeout "
          "for a read replica)");
  node_.remove_member(id, /*force=*/false, life_.guard([this, id](const Status& status) {
    is_reaping_ = false;
    const std::string outcome =
        status ? " was removed" : " could not be removed: " + status.error().text;
    env_.log.write(LogLevel::warning, "reap", "node " + id.value + outcome);
  }));
}

// Without this, a node that gets no more writes would replay its last entries at every start.
void Caretaker::take_snapshot() {
  after(options_.life.snapshot_interval, &Caretaker::take_snapshot);
  if (!node_.status().disk_full) node_.snapshot({}, nullptr);
}

}  // namespace lockstep::api
