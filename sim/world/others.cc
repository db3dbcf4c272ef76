// What a World's cluster has to tell from itself: frames of another one, and what it was before a
// recovery.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/check.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

constexpr unsigned kStrangersPer1k = 50;  // of the frames that are sent
constexpr Duration kDelayMax = milliseconds(20);

}  // namespace

// As where an address has gone from one cluster to another, and both give their nodes the same
// names: the words are possible ones, and are not meant for who hears them.
void World::repeat_as_stranger(std::string_view bytes) {
  if (!late_frames_.chance(kStrangersPer1k, 1'000)) return;
  auto frame = wire::decode_frame(bytes);
  if (!frame || frame->cluster.is_nil()) return;
  frame->cluster.low += 1;
  if (auto* message = std::get_if<raft::Message>(&frame->body))
    message->term.value += late_frames_.below(4);
  const std::string to = frame->to.value;
  const Duration wait(late_frames_.below(static_cast<std::uint64_t>(kDelayMax.count())));
  queue_.after(wait, [this, to, again = wire::encode_frame(*frame)] {
    for (std::size_t i = 0; i < machines_.size(); ++i) {
      if (machines_[i]->name() != to || !machines_[i]->running()) continue;
      // Whoever is called by another cluster before it is sure of its own serves nothing.
      const bool alone = machines_[i]->node().core().membership().members.size() < 2;
      if (alone && excluded("foreign messages to a single-node cluster")) continue;
      trace_.add("deliver from strangers", i);
      trace_.count(Sign::foreign_frame);
      machines_[i]->receive(again);
    }
  });
}

// All are members, and know since when.
bool World::agree_on_members() const {
  const auto led_by = leader();
  if (!led_by) return false;
  const raft::Membership& known = machines_[*led_by]->node().core().membership();
  return known.members.size() == size() && std::ranges::all_of(machines_, [&](const auto& each) {
           return each->running() && each->node().core().membership() == known;
         });
}

void World::trade_address(std::size_t number, Duration restart_after) {
  CHECK(neighbours_);
  const bool all_hold = std::ranges::all_of(lives_, &Life::holds_members);
  if (!all_hold || !neighbours_->stand()) return;
  crash(number, {}, restart_after);
  neighbours_->trade_address(*machines_[number], restart_after);
  trace_.emit(EventKind::fault, "swap_address", number,
              {{"address", machines_[number]->raft_address()}});
  moved_ = lives_[number].moved = true;
}

bool World::neighbours_are_well() {
  return !neighbours_ || neighbours_->count_is_known();
}

void World::recover_all(const std::vector<Duration>& restart_after) {
  const bool all_hold = std::ranges::all_of(lives_, &Life::holds_members);
  // An empty node does not start with peers.json.
  if (!all_hold && excluded("forced recovery before all nodes have joined")) return;
  const bool agree = !swarm_.draws(Fault::change_member) || agree_on_members();
  // A listed node that was removed blocks the recovery.
  if (!agree && excluded("forced recovery during a membership change")) return;
  trace_.emit(EventKind::admin, "forced_recovery", Trace::kCluster);
  std::string file;
  for (std::size_t i = 0; i < machines_.size(); ++i)
    file += fmt::format(R"({}{{"id": "{}", "address": "{}"{}}})", i == 0 ? "[" : ", ",
                        machines_[i]->name(), machines_[i]->raft_address(),
                        usual_membership(i) == Membership::voter ? "" : R"(, "non_voter": true)");
  allow_recovery();
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    crash(i, {}, restart_after[i]);
    lives_[i].repeated_peers_file = machines_[i]->peers_file();
    machines_[i]->set_peers_file(file + "]\n");
  }
}

bool World::repeat_missed_recovery() {
  // If a node gets peers.json again before it has renamed that file, it can keep the first
  // recovery's cluster ID. The simulator starts it with the file once more, as its log advises, and
  // the cluster must then converge.
  static_assert(excluded("a node that takes two forced recoveries for one"));
  const auto led_by = leader();
  if (!led_by || violations_.any()) return false;
  const ClusterId current = machines_[*led_by]->node().cluster_id();
  bool has_repeated = false;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    Machine& machine = *machines_[i];
    if (!lives_[i].repeated_peers_file || !machine.running() || machine.peers_file() ||
        !machine.node().was_recovered() || machine.node().cluster_id() == current)
      continue;
    trace_.emit(EventKind::admin, "forced_recovery", i);
    allow_recovery();
    crash(i, {}, milliseconds(1));
    machine.set_peers_file(std::exchange(lives_[i].repeated_peers_file, std::nullopt));
    has_repeated = true;
  }
  return has_repeated;
}

void World::allow_recovery() {
  // A recovery replaces all members at once. The checks resume when every node has finished it.
  if (excluded("membership checks after a forced recovery")) raft_oracle_->allow_recovery();
  recovery_allowed_ = true;
  trace_.causes().note(CauseKind::forced_recovery);
}

void World::recover_with(std::size_t machine, std::optional<raft::Membership> members) {
  allow_recovery();
  if (!members) machines_[machine]->as_step([](node::Node& node) { node.recovery_finished(); });
  lives_[machine].recover_members = std::move(members);
}

}  // namespace lockstep::sim
