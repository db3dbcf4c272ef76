// What the nemesis does at moments that it does not choose: just after a vote, an acknowledgement,
// an admission, an election; in the middle of a read round, of an append, of an image transfer.
#include <utility>

#include "sim/faults/aimed_faults.h"
#include "sim/faults/nemesis.h"
#include "sim/faults/victims.h"

namespace lockstep::sim {

Cause Nemesis::saw(Trigger trigger, std::size_t machine) {
  const Cause cause = recorder_ != nullptr ? recorder_->saw(trigger, machine)
                                           : Cause{.trigger = trigger, .node = machine};
  if (aimed_) aimed_->saw(cause);
  return cause;
}

void Nemesis::begin_founding() {
  const auto& faults = world_.swarm().faults;
  if (faults[static_cast<std::size_t>(Fault::lost_founder)] == 0) return;
  rng_ = &reactions_.of(Fault::lost_founder);
  const std::size_t machine = rng().below(world_.swarm().nodes);
  const Duration within(rng().below(3'000'000'000));
  const Duration restart(rng().below(1'000'000'000));
  later(within, [this, machine, restart] {
    const auto victim = victim_of_damage(world_, injector_, machine);
    if (!victim) return;
    count(Fault::lost_founder);
    injector_.inject(step_on(Verb::lose_disk, *victim).set(Param::restart, restart));
  });
}

void Nemesis::react_to_promises() {
  const bool wanted = wants(Fault::crash_after_vote) || wants(Fault::crash_after_ack) ||
                      wants(Fault::pause_in_round) || wants(Fault::snapshot_in_fetch) ||
                      wants(Fault::stalled_lane);
  if (!wanted && !aimed_) return;
  subscriptions_.push_back(
      world_.on_promise.subscribe([this](std::size_t machine, Promise promise) {
        const Cause cause = saw(trigger_of(promise), machine);
        if (promise == Promise::vote || promise == Promise::image_ask)
          stall_sometimes(machine, 30, cause);
        if (promise == Promise::read_round) return pause_in_round(cause);
        if (promise == Promise::image_ask) return snapshot_in_fetch(cause);
        const bool vote = promise == Promise::vote;
        const Fault fault = vote ? Fault::crash_after_vote : Fault::crash_after_ack;
        if (!reacts(fault, 1, vote ? 6 : 150)) return;
        const bool power = rng().chance(2, 3);
        const auto loss = static_cast<Loss>(rng().below(5));
        const Duration within(rng().below(400'000));
        crash_soon(fault, cause, {.power = power, .loss = loss}, within);
      }));
}

// Terms, cuts of the log and images then meet jobs that were given before them.
void Nemesis::stall_sometimes(std::optional<std::size_t> machine, unsigned one_in,
                              const Cause& cause) {
  if (!reacts(Fault::stalled_lane, 1, one_in)) return;
  count(Fault::stalled_lane);
  stall(machine ? *machine : draw_machine(), cause);
}

// Long enough for the others to elect another one, so that what it hears first when it wakes up are
// answers to a question of a time that is over.
void Nemesis::pause_in_round(const Cause& cause) {
  if (!reacts(Fault::pause_in_round, 1, 60)) return;
  count(Fault::pause_in_round);
  const Duration election = world_.swarm().node.raft.election_timeout;
  const Duration more(rng().below(static_cast<std::uint64_t>(6 * election.count())));
  injector_.inject(step_on(Verb::pause, cause.node).set(Param::length, 2 * election + more), cause);
}

// What the sender has pinned, or the receiver has begun to compare with, is what a checkpoint
// changes.
void Nemesis::snapshot_in_fetch(const Cause& cause) {
  if (!reacts(Fault::snapshot_in_fetch, 1, 10)) return;
  const bool at_sender = rng().chance(1, 2);
  const Duration within(rng().below(10'000'000));
  later(within, [this, cause, at_sender] {
    if (!active()) return;
    count(Fault::snapshot_in_fetch);
    const std::size_t machine = at_sender ? world_.leader().value_or(cause.node) : cause.node;
    injector_.inject(step_on(Verb::snapshot, machine), cause);
  });
}

void Nemesis::react_to_admissions() {
  if (!wants(Fault::crash_admitted)) return;
  subscriptions_.push_back(world_.on_admitted.subscribe([this](std::size_t machine) {
    const Cause cause = saw(Trigger::admitted, machine);
    if (!reacts(Fault::crash_admitted, 2, 3)) return;
    if (rng().chance(1, 3)) return for_a_while(step_on(Verb::slow_disk, machine), cause);
    const auto loss = static_cast<Loss>(rng().below(5));
    const Duration within(rng().below(50'000'000));
    crash_soon(Fault::crash_admitted, cause, {.power = true, .loss = loss}, within);
  }));
}

void Nemesis::react_to_leaders() {
  subscriptions_.push_back(world_.on_new_leader.subscribe([this](std::size_t machine) {
    const Cause cause = saw(Trigger::elected, machine);
    stall_sometimes(std::nullopt, 5, cause);
    // A change asked of a leader that has committed nothing yet is the dangerous one.
    if (reacts(Fault::change_member, 1, 4)) {
      const std::size_t target = rng().below(world_.size());
      const Duration within(rng().below(10'000'000));
      later(within, [this, target, cause] { change_member(target, cause); });
    }
    if (!reacts(Fault::crash_new_leader, 1, 3)) return;
    const bool power = rng().chance(1, 3);
    // Long enough to replicate something, short enough to leave it undecided.
    const Duration within(rng().below(rng().chance(1, 2) ? 5'000'000 : 100'000'000));
    crash_soon(Fault::crash_new_leader, cause, {.power = power, .loss = Loss::all}, within);
  }));
}

void Nemesis::react_to_log_writes() {
  if (!wants(Fault::crash_in_append)) return;
  subscriptions_.push_back(world_.on_log_write.subscribe([this](std::size_t machine) {
    const Cause cause = saw(Trigger::log_write, machine);
    if (!reacts(Fault::crash_in_append, 1, 150)) return;
    const auto loss = static_cast<Loss>(rng().between(1, 4));
    const Duration restart(rng().below(200'000'000));
    // This write is the last thing that the process does.
    count(Fault::crash_in_append);
    crash_in_io(machine, 0, {.power = true, .loss = loss}, restart, cause);
  }));
}

// A fault that comes at a drawn time nearly always meets the log. These meet the next step of a
// vote, a checkpoint or an installation.
void Nemesis::react_to_syncs() {
  subscriptions_.push_back(
      world_.on_sync.subscribe([this](std::size_t machine, std::string_view file) {
        const Cause cause = saw(trigger_of_sync(file), machine);
        const bool ends_checkpoint =
            file == "db.sqlite" && world_.swarm().refusals.has(Refusal::full_overwrite);
        // For a moment only: it is tried again before anything else has changed.
        if (ends_checkpoint && reacts(Fault::full_disk, 1, 40)) {
          count(Fault::full_disk);
          injector_.inject(step_on(Verb::disk_full, machine), cause);
        }
        const bool is_rare = file == "vote" || file.starts_with("tmp.image");
        if (file.contains("log-")) return;
        const unsigned one_in = is_rare ? 300 : 3'000;
        if (reacts(Fault::failed_sync, 1, one_in)) {
          count(Fault::failed_sync);
          injector_.inject(step_on(Verb::fail_syncs, machine), cause);
        } else if (reacts(Fault::failed_write, 1, one_in)) {
          count(Fault::failed_write);
          injector_.inject(step_on(Verb::fail_writes, machine), cause);
        } else if (reacts(Fault::full_disk, 1, one_in)) {
          count(Fault::full_disk);
          for_a_while(step_on(Verb::disk_full, machine), cause);
        }
      }));
}

// Generated programs often make several transactions of one batch. What is committed of it when the
// disk fills up cannot be taken back, and the rest has to wait in memory (sql/vfs/wal_tail.h).
void Nemesis::react_to_applying() {
  if (!world_.swarm().generated_programs ||
      !world_.rng().derive("full disk while applying").chance(1, 6))
    return;
  subscriptions_.push_back(world_.on_wal_write.subscribe([this](std::size_t machine) {
    const Cause cause = saw(Trigger::wal_write, machine);
    if (!reacts(Fault::full_disk, 1, 300)) return;
    count(Fault::full_disk);
    for_a_while(step_on(Verb::disk_full, machine), cause);
  }));
}

// The steps of taking an image over are few and rare: half of them are cut short.
void Nemesis::react_to_reopenings() {
  if (!wants(Fault::die_in_job) && !aimed_) return;
  subscriptions_.push_back(world_.on_reopen.subscribe([this](std::size_t machine) {
    const Cause cause = saw(Trigger::reopen, machine);
    if (!reacts(Fault::die_in_job, 1, 2)) return;
    const std::uint64_t operations = rng().below(60);
    const bool power = rng().chance(2, 3);
    const auto loss = static_cast<Loss>(rng().below(5));
    crash_in_io(machine, operations, {.power = power, .loss = loss}, {}, cause);
  }));
}

// The leader dies between proposing a stream's commit and responding. A follower that has forwarded
// the request must then work out whether it could commit, which is hardest without a COMMIT.
void Nemesis::react_to_stream_commits() {
  if (!world_.swarm().hrana_clients || stream_proposals_) return;
  stream_proposals_ = world_.write_oracle().stream_proposals().size();
  world_.on_step.listen([this](const Machine& machine) {
    const auto& proposals = world_.write_oracle().stream_proposals();
    if (std::exchange(stream_proposals_, proposals.size()) == proposals.size()) return;
    if (wants(Fault::clog) && reacts(Fault::hand_over, 1, 10))
      return delay_steps_until_reelection(machine.number());
    // The others may commit the entry, but the leader steps down without having learnt that.
    if (proposals.back().statements.size() == 1 && reacts(Fault::one_way, 1, 8)) {
      later(microseconds(1), [this, leader = machine.number()] {
        if (!active()) return;
        count(Fault::one_way);
        injector_.inject(step_on(Verb::block_inbound, leader)
                             .set(Param::length, 3 * world_.swarm().node.raft.election_timeout));
      });
      return;
    }
    const Fault fault = wants(Fault::kill) ? Fault::kill : Fault::power_loss;
    const bool is_autocommit = proposals.back().statements.size() == 1;
    if (!reacts(fault, 1, is_autocommit ? 4 : 40)) return;
    const Duration within(rng().below(1'000'000));
    later(within, [this, fault, leader = machine.number()] {
      if (!active()) return;
      count(fault);
      crash(leader, {.power = fault == Fault::power_loss, .loss = Loss::all}, draw_restart());
    });
  });
}

// What a follower sends to the leader arrives only after that node has lost its leadership and won
// it back. The follower has by then sent it again, to the leader in between.
void Nemesis::delay_steps_until_reelection(std::size_t leader) {
  const std::size_t voters = world_.swarm().nodes;
  if (voters < 3) return;
  const std::size_t follower = (leader + 1 + rng().below(voters - 1)) % voters;
  std::size_t successor = (leader + 1) % voters;
  if (successor == follower) successor = (leader + 2) % voters;
  const Duration election = world_.swarm().node.raft.election_timeout;
  count(Fault::clog);
  injector_.inject(
      step_on(Verb::clog, follower).set_index(Param::to, leader).set(Param::length, 3 * election));
  for (const auto& [delay, to] : {std::pair(election, successor), {2 * election, leader}})
    later(delay, [this, to] {
      if (!active() || !world_.leader()) return;
      count(Fault::hand_over);
      injector_.inject(PlanStep{.verb = Verb::transfer_leadership}.set_index(Param::to, to));
    });
}

void Nemesis::crash_soon(Fault fault, const Cause& cause, Crash how, Duration within) {
  later(within, [this, fault, cause, how] {
    if (!active()) return;
    count(fault);
    crash(cause.node, how, draw_restart(), cause);
  });
}

}  // namespace lockstep::sim
