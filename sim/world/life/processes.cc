// How a World starts the processes of its machines, and what it checks when one opens its disk or
// exits.
#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "sim/machine/util/excluded.h"
#include "sim/oracles/committed_log.h"
#include "sim/oracles/life_oracle.h"
#include "sim/world/life/transaction_settings.h"
#include "sim/world/world.h"

namespace lockstep::sim {
namespace {

// `call_failed` says whether a fault has failed a call to the disk during this start. A start takes
// no virtual time, so a disk that was full then still is.
bool is_due_to_disk(Machine& machine, const Error& error, bool call_failed) {
  const env::Disk::Space space = machine.disk().space().value();
  const bool lacks_space = space.free_bytes == 0 || space.total_bytes < SimDisk::kUnbounded;
  if (error.code == Errc::no_space) return lacks_space;
  // Machine::finish_opening() gives this text to a process that a fault has killed.
  const bool was_killed = error.text == "crashed during disk I/O";
  return error.code == Errc::io && (call_failed || was_killed || lacks_space);
}

}  // namespace

void World::start() {
  if (discovery_) discovery_->start();
  for (std::size_t i = 0; i < machines_.size(); ++i) start_machine(i);
  if (neighbours_) neighbours_->start();
  apply_transaction_settings(*this);
}

void World::start_machine(std::size_t number) {
  Life& life = lives_[number];
  Machine& machine = *machines_[number];
  if (life.lost || machine.gate() != nullptr) return;
  queue_.cancel(life.restart);
  life.may_stop = false;
  life.restart_after_stop = milliseconds(100);
  if (std::exchange(life.repairs, false)) life.repair_was_cut = true;
  check_opening(machine, upgrades_.start(machine));
}

void World::reopening(Machine& machine, const node::End& reason) {
  const std::size_t number = machine.number();
  Life& life = lives_[number];
  const bool is_whole = reason.kind == node::End::Kind::reopen;
  trace_.emit(
      EventKind::node, "stopped", number,
      {{"text", is_whole ? "reopens after a snapshot install or a repair" : reason.error.text}});
  if (reason.kind == node::End::Kind::repair) check_node_end(machine, reason);
  life_oracle_->reopening(machine, reason);
  life.may_stop = false;
  upgrades_.oracle().starts(now(), machine, upgrades_.binary_of(number));
  if (!is_whole) return;
  trace_.count(Sign::image);
  life.repairs = life.unmended = false;
  on_reopen.emit(number);
}

void World::reopened(Machine& machine, const Status& opened) {
  if (swarm_.keeps_history) life_oracle_->reopened(machine);
  // Only a process that an operator has just started may exit because its disk is full.
  if (!opened && opened.error().code == Errc::no_space)
    return violations_.report(
        now(), "node failed to start",
        machine.name() + " exits at a reopen instead of waiting for space: " + opened.error().text);
  if (machine.running() && !is_recovering(machine.number()) && machine.node().status().recovering)
    return violations_.report(now(), "peers.json mishandled",
                              machine.name() + " begins a forced recovery without raft/peers.json");
  check_opening(machine, opened);
}

void World::check_opening(Machine& machine, const Status& started) {
  const std::size_t number = machine.number();
  Life& life = lives_[number];
  if (started && !machine.running() && !machine.repairing()) return;  // It waits for disk space.
  if (upgrades_.explains(machine, started)) return;
  violations_.judged("node failed to start");
  if (started && machine.repairing()) {
    trace_.add("repair", number);
    trace_.emit(EventKind::node, "repair", number, {{"text", machine.why_repairing()}});
    trace_.count(Sign::repair);
    life.repairs = true;
    violations_.judged("repair started without a fault");
    // A repair would also hide damage that the node has caused itself, so it needs an injected
    // cause.
    const bool was_replaced =
        swarm_.asks_for_grounds ? life.rolled_back : machine.disk().tampered_with();
    const bool explained = (life.may_find_damage() || life.sync_failed || was_replaced) &&
                           excluded("repairs after injected corruption");
    // The small disk drill checks that a node which says so raises no alarm.
    const bool overwrites = machine.disk().space()->total_bytes < SimDisk::kUnbounded &&
                            machine.why_repairing().starts_with("a snapshot is overwriting") &&
                            excluded("databases that a snapshot overwrites on a small disk");
    if (!explained && !overwrites) {
      violations_.report(queue_.now(), "repair started without a fault",
                         machine.name() + ": " + machine.why_repairing());
    }
    return;
  }
  const Duration opens_for = std::exchange(life.opens_for, Duration::zero());
  if (started && opens_for > Duration::zero()) {
    trace_.count(Sign::opened_slowly);
    pause(number, opens_for);
  }
  if (started && !swarm_.keeps_history) return;
  if (started) {
    forget_mended_damage(number);
    life.has_read_damage = false;
    standing_.recovered(now(), number);
    on_open.emit(machine);
  }
  if (started && !is_of_this_cluster(machine)) return;
  if (started) {
    raft_oracle_->recovered(queue_.now(), number, machine.node());
    wire_oracle_.recovered(queue_.now(), number, machine.node().core());
    life.sync_failed = false;
    return;
  }
  trace_.emit(EventKind::node, "start_failed", number, {{"text", started.error().text}});
  // A log that has lost its end may have held acknowledged entries, so the operator replaces the
  // node.
  if (std::exchange(life.lost_log_end, false) && excluded("nodes that cannot repair themselves"))
    return lose_disk(number, milliseconds(100), true);
  if (life.rotten && clear_unreadable_log_end(machine, started.error()))
    return restart_later(number, milliseconds(100));
  if (started.error().code == Errc::corrupt && life.may_find_damage() && is_beyond_help(machine)) {
    // The operator replaces the node, unless its empty disk could bootstrap a second cluster.
    const bool has_spare_voters =
        swarm_.discovery.mode == DiscoveryMode::dns && swarm_.discovery.expect < swarm_.nodes;
    life.lost = !swarm_.asks_for_grounds ||
                (has_spare_voters && excluded("crashes while DNS lists spare voters"));
    if (!life.lost) lose_disk(number, milliseconds(100), true);
    return;
  }
  // An operator starts the node again if a fault of its disk has hit this very start.
  if (is_due_to_disk(machine, started.error(), life.may_stop) &&
      excluded("start-up failures from disk faults")) {
    restart_later(number, milliseconds(100));
    return;
  }
  violations_.report(queue_.now(), "node failed to start",
                     machine.name() + ": " + started.error().text);
}

void World::restart_later(std::size_t number, Duration after) {
  Life& life = lives_[number];
  queue_.cancel(life.restart);
  life.restart = queue_.after(after, [this, number] { start_machine(number); });
}

void World::stop(std::size_t number, bool leave_cluster, std::optional<Duration> restart_after) {
  Machine& machine = *machines_[number];
  if (!machine.alive() || machine.stopping()) return;
  const bool leaves = leave_cluster && !(is_recovering(number) &&
                                         excluded("membership changes of a recovering node"));
  trace_.emit(EventKind::fault, "stop", number, {{"leave", leaves ? "true" : "false"}});
  lives_[number].restart_after_stop = restart_after;
  if (leaves) lives_[number].told_to_join = true;
  const LogIndex asked{raft_oracle_->committed().size()};
  const std::function<void()> on_left = [this, &machine, asked] {
    if (is_of_this_cluster(machine)) raft_oracle_->removed(now(), {machine.name()}, asked);
  };
  life_oracle_->signalled(machine, leaves ? on_left : nullptr);
  machine.stop(leaves);
}

void World::process_stopped(Machine& machine) {
  const auto delay = lives_[machine.number()].restart_after_stop;
  if (delay) restart_later(machine.number(), *delay);
}

void World::process_ended(Machine& machine, std::optional<node::End> end) {
  Life& life = lives_[machine.number()];
  trace_.emit(EventKind::node, "stopped", machine.number(),
              {{"text", end ? end->error.text : "crashed during disk I/O"}});
  if (end && end->kind == node::End::Kind::removed) {
    // The operator does what the log line says, and starts it with -join.
    life.told_to_join = true;
    return restart_later(machine.number(), milliseconds(100));
  }
  if (end) check_node_end(machine, *end);
  restart_later(machine.number(), std::max<Duration>(life.restart_after, milliseconds(10)));
}

void World::check_node_end(const Machine& machine, const node::End& end) {
  const Life& life = lives_[machine.number()];
  const bool is_damaged = end.error.code == Errc::corrupt || end.kind == node::End::Kind::repair;
  // A failed write, failed sync or corrupt database may stop a node.
  const bool explained = (life.may_stop || (life.may_find_damage() && is_damaged)) &&
                         excluded("nodes stopped by a fault");
  // An empty node that meets its ID in another cluster exits, and is started again.
  const bool misled = neighbours_ && !life.holds_members &&
                      end.error.text.contains("is in use by a node at") &&
                      excluded("empty nodes that meet their ID in another cluster");
  violations_.judged("node stopped without a fault");
  if (explained || misled) return;
  const EntryAt log = committed_entries(raft_oracle(), wire_oracle());
  violations_.report(now(), "node stopped without a fault",
                     machine.name() + ": " + with_lineage(log, end.error.text));
}

bool World::is_recovering(std::size_t number) const {
  return lives_[number].recover_members || machines_[number]->peers_file();
}

}  // namespace lockstep::sim
