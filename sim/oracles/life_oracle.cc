#include "sim/oracles/life_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "base/instruments.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

// The limits of "Stop a node" in docs/operations/cluster.md. They share only their names with
// the product's tunables, so a wrong production value is found.
constexpr Tunable<Duration> kStopQuietLimit{"stop_quiet_timeout", milliseconds(500)};
constexpr Tunable<Duration> kStopTransactionsLimit{"stop_transactions_timeout", seconds(10)};
constexpr Tunable<Duration> kStopTransferLimit{"stop_transfer_timeout", seconds(2)};
constexpr Tunable<Duration> kStopQueueLimit{"stop_queue_timeout", seconds(5)};
constexpr Tunable<Duration> kStopLeaveLimit{"stop_leave_timeout", seconds(10)};
constexpr Tunable<Duration> kStopRequestsLimit{"stop_drain_timeout", seconds(1)};
constexpr Duration kStopArchiveLimit = seconds(11);
constexpr Tunable<Duration> kStopSnapshotLimit{"stop_snapshot_timeout", seconds(5)};
constexpr Duration kLateTimers = milliseconds(50);
// A node looks for the end of its recovery every 100 ms.
constexpr Duration kRenameDelayMax = milliseconds(100) + kLateTimers;
constexpr Duration kLifeCheckInterval = milliseconds(250);

std::optional<std::pair<Term, LogIndex>> leadership_over_voters(const Machine& machine) {
  if (!machine.running()) return std::nullopt;
  const raft::Core& core = machine.node().core();
  const auto is_other_voter = [&](const raft::Member& member) {
    return member.voter && member.id.value != machine.name();
  };
  if (core.role() != raft::Role::leader ||
      std::ranges::none_of(core.membership().members, is_other_voter))
    return std::nullopt;
  return std::pair(core.term(), core.membership_index());
}

}  // namespace

LifeOracle::LifeOracle(Violations& violations, EventQueue& queue, Trace& trace,
                       api::LifeOptions options)
    : violations_(violations),
      queue_(queue),
      trace_(trace),
      options_(options),
      reaping_(violations, trace, options.reap) {}

void LifeOracle::report(const Machine& machine, PlacedRule rule, const std::string& text) {
  violations_.report(queue_.now(), rule, machine.name() + " " + text);
}

void LifeOracle::after_step(const Machine& machine) {
  reaping_.after_step(queue_.now(), machine);
  Process& process = processes_[machine.number()];
  if (std::exchange(process.start, machine.starts()) != machine.starts())
    process.opened_at = machine.active_time();
  if (machine.stopping()) return watch_port(machine, process.stop.value());
  if (machine.peers_file()) check_recovery(machine, process);
  if (options_.stop_when_removed) check_removed_node_stops(machine, process);
}

void LifeOracle::logged(Machine& machine, std::string_view module, std::string_view line) {
  if (module == "reap") return reaping_.logged(queue_.now(), machine, line);
  if (line.starts_with("stopping: this node was removed")) return check_stop_for_removal(machine);
  if (!machine.stopping()) return;
  Stop& stop = processes_[machine.number()].stop.value();
  if (module == "queue")
    std::from_chars(line.data(), line.data() + line.size(), stop.losses_logged);
  // A node that logs a snapshot installation, or that no voter can take over, need not take a
  // snapshot or transfer leadership.
  if (line.contains("a snapshot from another node is being installed") &&
      may_install_snapshot(machine) && excluded("the log of a stopping node"))
    stop.installs_snapshot = true;
  // No voter can take over, for example because all of them need a snapshot.
  if (line == "leadership transfer failed: cannot find peer" &&
      excluded("the log of a stopping node"))
    stop.led.reset();
}

void LifeOracle::reopening(const Machine& machine, const node::End& reason) {
  Process& process = processes_[machine.number()];
  if (reason.kind != node::End::Kind::failed)
    process.must_repair = reason.kind == node::End::Kind::repair;
  process.recovered_since = process.removed_since = std::nullopt;
}

void LifeOracle::reopened(const Machine& machine) {
  if (!machine.alive()) return;
  Process& process = processes_[machine.number()];
  process.has_asked_for_snapshot = false;
  if (!process.must_repair) return;
  violations_.judged("damaged database reopened");
  if (machine.running())
    report(machine, "damaged database reopened",
           "found its database damaged, and opened it again without a repair");
}

void LifeOracle::asks_for_snapshot(const Machine& machine) {
  processes_[machine.number()].has_asked_for_snapshot = true;
}

bool LifeOracle::may_install_snapshot(const Machine& machine) const {
  const auto process = processes_.find(machine.number());
  return process != processes_.end() && process->second.has_asked_for_snapshot;
}

void LifeOracle::check_recovery(const Machine& machine, Process& process) {
  // The time limits for stopping after a removal and for renaming peers.json count from the moment
  // at which the node's status reports either. The removal drill requires a removed node to report
  // it.
  static_assert(excluded("a node's word on its removal and recovery"));
  if (!machine.node().core().leader() || machine.node().status().recovering)
    return process.recovered_since.reset();
  if (!process.recovered_since) process.recovered_since = machine.active_time();
  if (machine.active_time() - *process.recovered_since > kRenameDelayMax)
    report(machine, "peers.json mishandled",
           "keeps raft/peers.json after the recovery, and would apply it at its next start");
}

void LifeOracle::peers_file_renamed(Machine& machine) {
  violations_.judged("peers.json mishandled");
  if (!machine.running() || machine.node().status().recovering ||
      machine.node().core().is_recovering())
    report(machine, "peers.json mishandled",
           "renamed raft/peers.json before the recovery was committed");
}

void LifeOracle::check_removed_node_stops(const Machine& machine, Process& process) {
  const Duration now = machine.active_time();
  if (!process.was_listed)
    process.was_listed = machine.node().core().membership().find({machine.name()}) != nullptr;
  if (!process.removed_since && now < process.next_removal_check) return;
  process.next_removal_check = now + kLifeCheckInterval;
  if (!machine.node().is_removed()) return process.removed_since.reset();
  if (!process.removed_since) process.removed_since = now;
  if (now - *process.removed_since > kMemberCheckPeriod() + kLateTimers)
    report(machine, "removal mishandled",
           "has -raft-remove-shutdown and knows of its removal, but keeps running");
}

void LifeOracle::check_stop_for_removal(const Machine& machine) {
  trace_.count(Sign::removal_stop);
  // A signal that is still pending comes too late.
  processes_[machine.number()].on_left = nullptr;
  processes_[machine.number()].is_signalled = true;
  violations_.judged("removal mishandled");
  const node::Node& node = machine.node();
  if (!options_.stop_when_removed)
    report(machine, "removal mishandled", "stops after its removal without -raft-remove-shutdown");
  if (node.status().removed && excluded("a node's word on its removal and recovery")) return;
  if (node.core().membership().find({machine.name()}) != nullptr)
    report(machine, "removal mishandled", "stops as if it had been removed, but is a member");
  if (!processes_[machine.number()].was_listed)
    report(machine, "removal mishandled", "stops as if it had been removed, but is still joining");
}

void LifeOracle::signalled(const Machine& machine, std::function<void()> on_left) {
  Process& process = processes_[machine.number()];
  if (!std::exchange(process.is_signalled, true)) process.on_left = std::move(on_left);
}

void LifeOracle::stop_began(Machine& machine) {
  Stop stop{.began = machine.clock().now(), .began_active = machine.active_time()};
  const Process& process = processes_[machine.number()];
  // A node begins to serve one task after its database has opened.
  const bool serves = machine.running() && process.start == machine.starts() &&
                      machine.active_time() - process.opened_at > kLateTimers;
  if (serves) stop.delay = options_.shutdown_delay;
  stop.listened_at = stop.began;
  if (options_.step_down) stop.led = leadership_over_voters(machine);
  if (watch_archive) stop.check_archive = watch_archive(machine);
  processes_[machine.number()].stop = std::move(stop);
  watch_duration(machine);
}

void LifeOracle::watch_port(const Machine& machine, Stop& stop) {
  if (machine.listening()) {
    stop.listened_at = machine.clock().now();
    return;
  }
  if (stop.closed_at) return;
  stop.closed_at = machine.clock().now();
  if (*stop.closed_at - stop.began < stop.delay)
    report(machine, "graceful stop cut a request",
           fmt::format("closed its port {} ms after SIGTERM, but -shutdown-delay is {} ms",
                       (*stop.closed_at - stop.began) / milliseconds(1),
                       stop.delay / milliseconds(1)));
}

void LifeOracle::watch_duration(const Machine& machine) {
  queue_.after(kLifeCheckInterval, [this, &machine, start = machine.process_start()] {
    if (!machine.stopping() || machine.process_start() != start) return;
    check_duration(machine);
    watch_duration(machine);
  });
}

void LifeOracle::check_duration(const Machine& machine) {
  const Process& process = processes_[machine.number()];
  Duration limit = options_.shutdown_delay + kStopQuietLimit() + kStopTransactionsLimit() +
                   kStopTransferLimit() + kStopQueueLimit() + kStopRequestsLimit() +
                   kStopSnapshotLimit() + kLateTimers;
  if (process.on_left) limit += kStopLeaveLimit();
  if (process.stop->check_archive) limit += kStopArchiveLimit;
  const Duration took = machine.active_time() - process.stop->began_active;
  violations_.judged("graceful stop too slow");
  if (took > limit)
    report(machine, "graceful stop too slow",
           fmt::format("has been stopping for {} ms, and its steps may take {} ms",
                       took / milliseconds(1), limit / milliseconds(1)));
}

void LifeOracle::stop_finished(Machine& machine, const Status& status) {
  Process& process = processes_[machine.number()];
  Stop& stop = process.stop.value();
  watch_port(machine, stop);
  trace_.count(Sign::stopped);
  StopOutcome& outcome = outcomes_[machine.number()];
  outcome = {.status = status, .queued_writes_lost = machine.write_queue().status().requests};
  outcome.owes_snapshot = machine.running() && !stop.installs_snapshot;
  check_duration(machine);
  check_queue(machine, stop);
  check_leadership(machine, stop);
  check_requests(machine, stop);
  if (!status && !process.on_left)
    report(machine, "node stopped without a fault", "exits with an error: " + status.error().text);
  if (!machine.running()) return;
  if (stop.check_archive) stop.check_archive();
  if (!status || !process.on_left) return;
  trace_.count(Sign::left_cluster);
  process.on_left();
}

void LifeOracle::check_queue(const Machine& machine, const Stop& stop) {
  const std::uint64_t lost = machine.write_queue().status().requests;
  const Duration waited = stop.closed_at.value_or(machine.clock().now()) - stop.began - stop.delay;
  violations_.judged("graceful stop lost queued writes");
  if (lost > 0 && waited < kStopQueueLimit())
    report(machine, "graceful stop lost queued writes",
           fmt::format("exits with {} queued writes, for which it has waited at most {} ms", lost,
                       waited / milliseconds(1)));
  if (lost > stop.losses_logged)
    report(machine, "graceful stop lost queued writes",
           fmt::format("exits with {} queued writes, but has logged the loss of {}", lost,
                       stop.losses_logged));
}

void LifeOracle::check_leadership(const Machine& machine, const Stop& stop) {
  if (!stop.led) return;
  const Duration waited = stop.closed_at.value_or(machine.clock().now()) - stop.began - stop.delay;
  violations_.judged("graceful stop kept leadership");
  if (leadership_over_voters(machine) == stop.led && waited < kStopTransferLimit())
    report(machine, "graceful stop kept leadership",
           fmt::format("gives up its transfer within {} ms, and exits as the leader of term {}",
                       waited / milliseconds(1), stop.led->first.value));
}

void LifeOracle::check_requests(const Machine& machine, const Stop& stop) {
  const Duration until_last_request =
      std::max(machine.last_request_at(), stop.began_active) - stop.began_active;
  const TimePoint now = machine.clock().now();
  const Duration waited = now - std::max(stop.began + until_last_request, stop.listened_at);
  const bool owes_more =
      stop.delay > Duration::zero() && now - stop.began - stop.delay < kStopTransactionsLimit();
  violations_.judged("graceful stop cut a request");
  if (machine.requests_in_progress() > 0 && (waited < kStopRequestsLimit() || owes_more))
    report(machine, "graceful stop cut a request",
           fmt::format("exits with {} requests in progress, for which it has waited {} ms",
                       machine.requests_in_progress(), waited / milliseconds(1)));
}

// An empty queue claims to have written everything that the process has ever accepted.
LifeOracle::Written::Written(const api::WriteQueue& queue)
    : last(queue.status().requests == 0 ? UINT64_MAX : queue.status().last_sequence) {
  // A write that the queue reports as failed or still queued need not be in the database. A client
  // that waits must get an error exactly if its write is invalid.
  static_assert(excluded("the failures of a write queue"));
  for (const auto& failure : queue.failures()) failed.insert(failure.sequence);
  // The queue has forgotten its older failures.
  if (queue.status().failed > failed.size()) first = *failed.begin();
}

void LifeOracle::process_ending(Machine& machine) {
  written_.try_emplace({machine.number(), machine.starts()}, machine.write_queue());
  processes_.erase(machine.number());
}

bool LifeOracle::owes(const Machine& machine, std::uint64_t start, std::uint64_t sequence) const {
  const auto ended = written_.lower_bound({machine.number(), start});
  if (ended != written_.end() && ended->first.first == machine.number())
    return ended->second.has(sequence);
  return machine.alive() && Written(machine.write_queue()).has(sequence);
}

}  // namespace lockstep::sim
