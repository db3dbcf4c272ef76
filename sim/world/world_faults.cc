// The faults of a World, and what it can say about the cluster's state.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/machine/disk/admission.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/committed_log.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// Enough for several elections among five.
constexpr std::size_t kLateFramesKept = 16;
constexpr Duration kLateFrameInterval = milliseconds(10);
// No network holds a frame for ever; and who hears nothing but what was true long ago, from where
// others were then, cannot find them.
constexpr Duration kFramesAreLateFor = seconds(20);
constexpr Duration kStopAfterFailedSync = seconds(10);
constexpr Duration kReplaceFormerMemberAfter = seconds(1);

}  // namespace

void World::crash(std::size_t number, Crash how, std::optional<Duration> restart_after) {
  how.power = how.power && !swarm_.steady_power;
  if (!how.power) trace_.emit(EventKind::fault, "kill", number);
  machines_[number]->crash(how);
  queue_.cancel(lives_[number].restart);
  if (restart_after) restart_later(number, *restart_after);
}

void World::crash_in_job(std::size_t number, std::uint64_t operations, Crash how,
                         Duration restart_after) {
  if (!machines_[number]->running() && !machines_[number]->repairing()) return;
  how.power = how.power && !swarm_.steady_power;
  lives_[number].restart_after = restart_after;
  machines_[number]->crash_in_job(operations, how);
}

void World::pause(std::size_t number, Duration span) {
  Machine& machine = *machines_[number];
  if (!machine.running() || machine.paused()) return;
  machine.pause();
  const std::uint64_t pause = ++lives_[number].pauses;
  queue_.after(span, [this, number, pause] {
    if (lives_[number].pauses == pause) machines_[number]->resume();
  });
}

void World::fail_syncs(std::size_t number, unsigned count) {
  lives_[number].restart_after = milliseconds(100);
  trace_.emit(EventKind::fault, "fail_syncs", number, {{"count", count}});
  machines_[number]->disk().fail_syncs(count);
}

void World::fail_writes(std::size_t number, unsigned count) {
  trace_.emit(EventKind::fault, "fail_writes", number, {{"count", count}});
  machines_[number]->disk().fail_writes(count);
}

void World::write_failed(Machine& machine) {
  lives_[machine.number()].may_stop = true;
}

void World::sync_failed(Machine& machine) {
  const std::size_t number = machine.number();
  lives_[number].may_stop = lives_[number].sync_failed = true;
  queue_.after(kStopAfterFailedSync, [this, number, start = machine.starts()] {
    check_stopped_after_failed_sync(number, start);
  });
}

void World::check_stopped_after_failed_sync(std::size_t number, std::uint64_t start) {
  const Machine& machine = *machines_[number];
  const bool lives = machine.running() && machine.starts() == start;
  if (lives && (machine.paused() || lives_[number].hangs)) {
    queue_.after(kStopAfterFailedSync,
                 [this, number, start] { check_stopped_after_failed_sync(number, start); });
    return;
  }
  violations_.judged("node kept running after a failed sync");
  if (!lives) return;
  violations_.report(now(), "node kept running after a failed sync",
                     machine.name() + " must stop when a sync fails, but is still running");
}

void World::set_full(std::size_t number, bool full) {
  trace_.emit(full ? EventKind::fault : EventKind::heal, "disk_full", number);
  machines_[number]->disk().set_full(full, swarm_.refusals);
}

void World::fail_folder(std::size_t number, Refusal call) {
  lives_[number].restart_after = milliseconds(100);
  trace_.emit(EventKind::fault, "fail_directory", number,
              {{"error", kRefusalNames[static_cast<std::size_t>(call)]}});
  machines_[number]->disk().fail_folder(call);
}

void World::lose_disk(std::size_t number, Duration restart_after, bool replace) {
  crash(number, {}, restart_after);
  machines_[number]->disk().wipe();
  lives_[number].is_member = lives_[number].holds_members = false;
  note_damage(number);
  raft_oracle_->forget(number);
  on_disk_replaced.emit(number);
  wire_oracle_.forget(number, NodeId{machines_[number]->name()});
  trace_.emit(EventKind::fault, "lose_disk", number);
  if (!replace) return;
  lives_[number].told_to_join = true;
  if (std::exchange(lives_[number].replaced, true)) return;
  replace_member(number);
  repeat_old_frames(number, queue_.now() + kFramesAreLateFor);
}

void World::move_machine(std::size_t number, Duration restart_after) {
  crash(number, {}, restart_after);
  machines_[number]->move();
  trace_.emit(EventKind::fault, "change_address", number,
              {{"address", machines_[number]->raft_address()}});
  moved_ = lives_[number].moved = true;
  network_.move_machine(number, machines_[number]->raft_address());
}

bool World::could_go_back(std::size_t number) const {
  if (!converged() || !machines_[number]->running()) return false;
  const raft::Core& leader = machines_[*this->leader()]->node().core();
  return std::ranges::all_of(machines_, [&](const auto& each) {
    if (!each->running()) return false;
    const raft::Core& core = each->node().core();
    return core.term() == leader.term() && core.durable_index() == leader.last_index() &&
           core.last_index() == leader.last_index();
  });
}

// From here on it may lack what it is mended from, if another one is damaged too.
void World::note_damage(std::size_t number) {
  for (std::size_t i = 0; i < machines_.size(); ++i)
    if (i != number && lives_[i].unmended) trace_.count(Sign::damaged_beside);
  lives_[number].unmended = true;
}

void World::hang_disk(std::size_t number, Duration span) {
  if (std::exchange(lives_[number].hangs, true)) return;
  machines_[number]->set_disk_speed({.sync_min = seconds(3600), .sync_max = seconds(3601)});
  queue_.after(span, [this, number] { end_hanging(number); });
}

void World::end_hanging(std::size_t number) {
  if (!std::exchange(lives_[number].hangs, false)) return;
  machines_[number]->set_disk_speed(swarm_.disk_speed);
  if (machines_[number]->waits_for_disk()) trace_.count(Sign::hung);
  crash(number, {}, milliseconds(100));
}

void World::keep_disk(std::size_t number) {
  SimDisk& disk = machines_[number]->disk();
  auto& kept = lives_[number].kept_disk;
  kept.clear();
  lives_[number].kept_disk_rotten = lives_[number].may_find_damage();
  for (const std::string& name : disk.names()) kept[name] = disk.contents(name).value_or("");
}

void World::roll_back_disk(std::size_t number, Duration restart_after) {
  const bool is_harmless = could_go_back(number);
  crash(number, {}, restart_after);
  SimDisk& disk = machines_[number]->disk();
  const raft::Position admission = admission_on(disk);
  disk.wipe();
  for (const auto& [name, bytes] : lives_[number].kept_disk) disk.put(name, bytes);
  lives_[number].rolled_back = true;
  if (lives_[number].kept_disk_rotten)
    lives_[number].rotten = lives_[number].database_rotten = true;
  lives_[number].was_noticed = false;
  raft_oracle_->forget(number);
  on_disk_replaced.emit(number);
  if (is_harmless)
    wire_oracle_.release(number, NodeId{machines_[number]->name()});
  else
    wire_oracle_.forget(number, NodeId{machines_[number]->name()});
  trace_.emit(EventKind::fault, "restore_disk", number);
  // If the copy is from before the node was removed and admitted again, the others ignore the node.
  const raft::Position restored = admission_on(disk);
  if (restored == admission || !swarm_.asks_for_grounds ||
      !excluded("nodes that cannot repair themselves"))
    return;
  queue_.after(restart_after + kReplaceFormerMemberAfter, [this, number, restored] {
    if (admission_on(machines_[number]->disk()) == restored)
      lose_disk(number, milliseconds(100), true);
  });
}

void World::keep_for_late(const wire::Frame& frame, std::string_view bytes) {
  const auto* message = std::get_if<raft::Message>(&frame.body);
  if (message == nullptr) return;
  const auto* reply = std::get_if<raft::AppendReply>(&message->body);
  const bool ask = std::holds_alternative<raft::VoteAsk>(message->body);
  if (!ask && (reply == nullptr || !reply->success)) return;
  const NodeId& whose = ask ? message->to : message->from;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (machines_[i]->name() != whose.value || (!ask && lives_[i].replaced)) continue;
    auto& kept = ask ? lives_[i].vote_asks : lives_[i].acks;
    kept.emplace_back(bytes);
    if (kept.size() > kLateFramesKept) kept.pop_front();
  }
}

void World::deliver_late(std::size_t whose, const std::deque<std::string>& kept) {
  if (kept.empty()) return;
  const std::string& bytes = kept[late_frames_.below(kept.size())];
  const std::string to = std::get<raft::Message>(wire::decode_frame(bytes)->body).to.value;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (machines_[i]->name() != to) continue;
    trace_.add("deliver late", i);
    // When it was sent is not kept: the reads that it may serve get the benefit of the doubt.
    read_oracle_->answer_arrived(now(), whose, i, now());
    machines_[i]->receive(bytes);
  }
}

// The moment that hurts lies between its admission and the first word of its new leader.
void World::repeat_old_frames(std::size_t number, TimePoint until) {
  const Life& life = lives_[number];
  if (!life.replaced || queue_.now() >= until) return;
  deliver_late(number, life.vote_asks);
  deliver_late(number, life.acks);
  const Duration wait(late_frames_.below(kLateFrameInterval.count()));
  queue_.after(wait, [this, number, until] { repeat_old_frames(number, until); });
}

void World::heal() {
  trace_.add("heal");
  trace_.emit(EventKind::heal, "all", Trace::kCluster);
  network_.heal(true);
  clients_->calm();
  if (discovery_) discovery_->set_faulty(false);
  on_faults.emit(false);
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    Machine& machine = *machines_[i];
    machine.disk().fail_syncs(0);
    machine.disk().fail_writes(0);
    machine.disk().crash_after(std::nullopt);
    machine.disk().set_full(false);
    end_hanging(i);
    machine.disk().fail_folder(std::nullopt);
    machine.set_disk_speed(swarm_.disk_speed);
    machine.scarcity().allow(false);
    ++lives_[i].pauses;
    lives_[i].restart_after_stop = milliseconds(1);
    machine.resume();
    // Nodes that have all moved cannot find each other, so the operator restarts them with the
    // current addresses.
    if (moved_ && !discovery_ && excluded("outdated join lists")) crash(i, {}, milliseconds(1));
    if (!machine.running() && !machine.repairing()) restart_later(i, milliseconds(1));
  }
  if (neighbours_) neighbours_->ask_for_count();
  queue_.cancel(restoring_members_);
  restart_removed();
}

void World::relapse() {
  if (discovery_) discovery_->set_faulty(true);
  on_faults.emit(true);
  network_.set_options(swarm_.network);
  clients_->set_options(client_options());
  for (const auto& machine : machines_) machine->scarcity().allow(true);
  queue_.cancel(restoring_members_);
}

void World::reseed(std::uint64_t salt) {
  network_.reseed(salt);
  clients_->reseed(salt);
  for (const auto& machine : machines_) machine->reseed(salt);
}

std::optional<std::size_t> World::leader() const {
  std::optional<std::size_t> best;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->running()) continue;
    const raft::Core& core = machines_[i]->node().core();
    const ClusterId its = core.membership().cluster;
    const bool strange = !cluster_.is_nil() && its != cluster_ && !recovery_allowed_;
    if (core.role() != raft::Role::leader || strange) continue;
    if (!best || core.term() > machines_[*best]->node().core().term()) best = i;
  }
  return best;
}

std::optional<std::size_t> World::deposed_leader() const {
  std::optional<std::size_t> oldest;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (!machines_[i]->running()) continue;
    const raft::Core& core = machines_[i]->node().core();
    if (core.role() != raft::Role::leader) continue;
    if (!oldest || core.term() < machines_[*oldest]->node().core().term()) oldest = i;
  }
  return oldest == leader() ? std::nullopt : oldest;
}

std::uint64_t World::starts() const {
  std::uint64_t sum = 0;
  for (const auto& each : machines_) sum += each->starts();
  return sum;
}

bool World::converged() const {
  const auto led_by = leader();
  if (!led_by) return false;
  const raft::Core& core = machines_[*led_by]->node().core();
  if (core.commit() != core.last_index()) return false;
  // Asked after each event: first what is quick to tell.
  for (const auto& each : machines_)
    if (each->running() && each->node().applied() != core.commit()) return false;
  std::size_t lost = 0;
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    if (lives_[i].lost) {
      ++lost;
      continue;
    }
    if (!machines_[i]->running() || machines_[i]->stopping()) return false;
    const node::Node& node = machines_[i]->node();
    const raft::Member* member = core.membership().find(NodeId{machines_[i]->name()});
    if (member == nullptr || member->voter != (usual_membership(i) == Membership::voter))
      return false;
    if (node.core().leader() != core.leader()) return false;
  }
  CHECK(lost < machines_.size());
  return true;
}

namespace {

const char* role_text(raft::Role role) {
  if (role == raft::Role::leader) return "leader";
  if (role == raft::Role::candidate) return "candidate";
  return role == raft::Role::pre_candidate ? "pre-candidate" : "follower";
}

// " n1@5 (n2@9)": since which entry they are members, and learners in brackets.
std::string names_in(const raft::Membership& membership) {
  std::string names;
  for (const raft::Member& member : membership.members) {
    const std::string name = fmt::format("{}@{}", member.id.value, member.since.index.value);
    names += member.voter ? " " + name : " (" + name + ")";
  }
  return names;
}

}  // namespace

std::string World::progress_text() const {
  std::string text;
  std::string waited_for;
  std::string stopped;  // Why the first node that is out of service is so.
  for (std::size_t i = 0; i < machines_.size(); ++i) {
    const Machine& machine = *machines_[i];
    if (!machine.running()) {
      const char* const why =
          lives_[i].lost ? "lost" : (machine.repairing() ? "repairing" : "down");
      text += fmt::format("{} is {}; ", machine.name(), why);
      continue;
    }
    const raft::Core& core = machine.node().core();
    const node::NodeStatus status = machine.node().status();
    text += fmt::format(
        "{} is {} in term {}, last index {}, commit {}, applied {}, members{}, cluster {}",
        machine.name(), role_text(core.role()), core.term().value, core.last_index().value,
        core.commit().value, machine.node().applied().value, names_in(core.membership()),
        to_string(status.cluster).substr(0, 8));
    const bool is_same = std::exchange(waited_for, status.waits_for) == status.waits_for;
    text += waited_for.empty() ? "; "
                               : fmt::format(", waits for {}; ", is_same ? "the same" : waited_for);
    if (stopped.empty())
      stopped = status.out_of_service.substr(0, status.out_of_service.find(". "));
  }
  if (stopped.empty()) return text;
  return text + "\n" + with_lineage(committed_entries(raft_oracle(), wire_oracle()), stopped);
}

std::optional<api::Response> World::ask(std::size_t number, api::Request request, Duration bound) {
  // Shared: when a promise is broken meanwhile, the answer may come after this call.
  const auto exchange = std::make_shared<std::optional<Exchange>>();
  clients_->send(number, std::move(request), bound,
                 [exchange](Exchange got) { *exchange = std::move(got); });
  run_until([&exchange] { return exchange->has_value(); }, bound + milliseconds(1));
  CHECK(*exchange || violations_.any());
  if (!*exchange || (*exchange)->fate != Fate::answered) return std::nullopt;
  return std::move((*exchange)->response);
}

}  // namespace lockstep::sim
