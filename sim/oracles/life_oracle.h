// LifeOracle checks what docs/operations/cluster.md promises about the life cycle of a process.
//
// Under any faults, a graceful stop gives up a step only after that step's time limit, and ends
// within the sum of the limits. A removed node stops if it is told to, raft/peers.json is renamed
// just when its recovery is committed, and a damaged database is repaired before it serves again.
// The oracle also records which queued writes each process owes.
// sim/features/lifecycle/stop_drill.h checks that a stop in a healthy cluster needs none of its
// limits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "api/life/life_options.h"
#include "sim/machine/machine.h"
#include "sim/oracles/reap_oracle.h"
#include "sim/oracles/violation.h"

namespace lockstep::sim {

class LifeOracle final : public ProcessWatcher {
 public:
  // How the newest graceful stop of a machine has ended.
  struct StopOutcome {
    Status status;
    std::uint64_t queued_writes_lost = 0;
    bool owes_snapshot = false;  // The node was open, and was not installing a snapshot.
  };

  // The references outlive the oracle.
  LifeOracle(Violations& violations, EventQueue& queue, Trace& trace, api::LifeOptions options);

  void after_step(const Machine& machine);
  void delivered(const Machine& machine, const Machine& sender) {
    reaping_.delivered(machine, sender);
  }
  // SIGTERM is sent. If the node is to leave the cluster, `on_left` is called when it exits and
  // claims to have done so. Otherwise `on_left` is empty.
  void signalled(const Machine& machine, std::function<void()> on_left);
  // See MachineHost.
  void reopening(const Machine& machine, const node::End& reason);
  void reopened(const Machine& machine);
  void asks_for_snapshot(const Machine& machine);

  // Whether the node has asked for a snapshot since it opened. It opens again when it has installed
  // one.
  [[nodiscard]] bool may_install_snapshot(const Machine& machine) const;

  // Whether the database must have the queued write that the machine accepted with this sequence
  // number, at this value of Machine::starts(). It need not if the write was still queued when the
  // process ended, or if it was reported as failed.
  [[nodiscard]] bool owes(const Machine& machine, std::uint64_t start,
                          std::uint64_t sequence) const;
  // Precondition: a stop of this machine has finished.
  [[nodiscard]] const StopOutcome& last_stop(std::size_t machine) const {
    return outcomes_.at(machine);
  }

  // If the node archives, this is called when a stop begins, and its result when that stop ends.
  std::function<std::function<void()>(const Machine&)> watch_archive;

  // ProcessWatcher.
  void logged(Machine& machine, std::string_view module, std::string_view line) override;
  void stop_began(Machine& machine) override;
  void stop_finished(Machine& machine, const Status& status) override;
  void process_ending(Machine& machine) override;
  void peers_file_renamed(Machine& machine) override;

 private:
  struct Stop {
    TimePoint began{};  // On the machine's clock.
    Duration began_active{};
    // The part of -shutdown-delay that it owes: none if its database was closed at SIGTERM.
    Duration delay{};
    // Its port was last seen open, and first seen closed, at these times on its clock.
    TimePoint listened_at{};
    std::optional<TimePoint> closed_at = {};
    // The term and the membership in which it led other voters, if it must transfer leadership.
    std::optional<std::pair<Term, LogIndex>> led = {};
    std::uint64_t losses_logged = 0;
    bool installs_snapshot = false;
    std::function<void()> check_archive = {};
  };
  // What is known of a machine's present process. Durations are in active time.
  struct Process {
    bool is_signalled = false;
    std::function<void()> on_left;
    std::optional<Stop> stop;
    std::uint64_t start = 0;  // The value of Machine::starts() at its last step.
    Duration opened_at{};     // The first step with that value.
    bool was_listed = false;  // Its own log has named it as a member.
    bool must_repair = false;
    bool has_asked_for_snapshot = false;
    std::optional<Duration> recovered_since;
    std::optional<Duration> removed_since;
    Duration next_removal_check{};
  };
  // Which sequence numbers a write queue has written without an error.
  struct Written {
    explicit Written(const api::WriteQueue& queue);
    [[nodiscard]] bool has(std::uint64_t sequence) const {
      return sequence >= first && sequence <= last && !failed.contains(sequence);
    }
    std::uint64_t first = 0;
    std::uint64_t last = 0;
    std::set<std::uint64_t> failed;
  };

  void check_recovery(const Machine& machine, Process& process);
  void check_removed_node_stops(const Machine& machine, Process& process);
  void check_stop_for_removal(const Machine& machine);
  void watch_port(const Machine& machine, Stop& stop);
  void watch_duration(const Machine& machine);
  void check_duration(const Machine& machine);
  void check_queue(const Machine& machine, const Stop& stop);
  void check_leadership(const Machine& machine, const Stop& stop);
  void check_requests(const Machine& machine, const Stop& stop);
  void report(const Machine& machine, PlacedRule rule, const std::string& text);

  Violations& violations_;
  EventQueue& queue_;
  Trace& trace_;
  const api::LifeOptions options_;
  ReapOracle reaping_;
  std::map<std::size_t, Process> processes_;
  std::map<std::size_t, StopOutcome> outcomes_;
  // Of the processes that have ended, by machine and their last value of Machine::starts().
  std::map<std::pair<std::size_t, std::uint64_t>, Written> written_;
};

}  // namespace lockstep::sim
