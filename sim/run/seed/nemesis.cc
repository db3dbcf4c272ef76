#include "sim/run/seed/nemesis.h"
#include "sim/machine/util/excluded.h"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::sim {
namespace {

constexpr std::int64_t kDriftMax = 50'000;
constexpr std::uint64_t kJobOperationsMax = 25;
constexpr Duration kLookInterval = milliseconds(5);

bool waits_for_its_moment(Fault fault) {
  switch (fault) {
    case Fault::crash_after_vote:
    case Fault::crash_after_ack:
    case Fault::crash_in_append:
    case Fault::crash_new_leader:
    case Fault::lost_founder:
    case Fault::crash_admitted:
    case Fault::pause_in_round:
    case Fault::snapshot_in_fetch:
      return true;
    default:
      return false;
  }
}

}  // namespace

Nemesis::Nemesis(World& world)
    : world_(world),
      rng_(world.rng().derive("nemesis")),
      reactions_(world.rng().derive("reactions")),
      folder_calls_(world.rng().derive("folder calls")),
      tally_(world.swarm()) {}

bool Nemesis::wants(Fault fault) const {
  return active() && world_.swarm().faults[static_cast<std::size_t>(fault)] > 0;
}

Duration Nemesis::draw_up_to(Duration most) {
  return Duration(rng_.below(static_cast<std::uint64_t>(most.count()) + 1));
}

Crash Nemesis::draw_crash(bool power) {
  return {.power = power, .loss = static_cast<Loss>(rng_.below(5))};
}

std::size_t Nemesis::leader_or_any() {
  const std::size_t any = draw_machine();
  return world_.leader().value_or(any);
}

void Nemesis::start(TimePoint until) {
  until_ = until;
  goes_back_ = false;
  if (!world_.swarm().any_fault()) return;
  react_to_promises();
  react_to_leaders();
  react_to_log_writes();
  react_to_syncs();
  react_to_applying();
  react_to_reopenings();
  react_to_admissions();
  schedule();
}

void Nemesis::schedule() {
  is_scheduled_ = true;
  const Duration wait = draw_up_to(2 * world_.swarm().fault_interval);
  world_.queue().after(wait, [this] {
    is_scheduled_ = false;
    if (!active()) return;
    std::uint64_t sum = 0;
    for (const unsigned weight : world_.swarm().faults) sum += weight;
    std::uint64_t at = rng_.below(sum);
    for (std::size_t i = 0; i < kFaults; ++i) {
      const unsigned weight = world_.swarm().faults[i];
      if (at < weight) {
        strike(static_cast<Fault>(i));
        break;
      }
      at -= weight;
    }
    schedule();
  });
}

void Nemesis::strike(Fault fault) {
  if (waits_for_its_moment(fault)) return;
  ++strikes_;
  count(fault);
  world_.trace().add("fault", static_cast<std::uint64_t>(fault));
  switch (fault) {
    case Fault::kill: {
      const std::size_t machine = draw_machine();
      return world_.crash(machine, {}, draw_restart());
    }
    case Fault::power_loss: {
      const std::size_t machine = draw_machine();
      const Crash crash = draw_crash(true);
      return world_.crash(machine, crash, draw_restart());
    }
    case Fault::power_loss_all:
      for (std::size_t i = 0; i < world_.size(); ++i) {
        const Crash crash = draw_crash(true);
        world_.crash(i, crash, draw_restart());
      }
      return;
    case Fault::die_in_job: {
      const std::size_t machine = draw_machine();
      // Few operations: between the write and the sync of the next append, likely.
      const bool soon = rng_.chance(1, 2);
      const std::uint64_t operations = rng_.between(1, soon ? 3 : kJobOperationsMax);
      const bool power = rng_.chance(2, 3);
      const Crash crash = draw_crash(power);
      return world_.crash_in_job(machine, operations, crash, draw_restart());
    }
    case Fault::restart_storm: {
      const std::size_t machine = draw_machine();
      const bool follow_leader = rng_.chance(2, 3);
      return storm(machine, follow_leader, rng_.between(3, 8));
    }
    case Fault::pause:
    case Fault::pause_leader: {
      const std::size_t machine = fault == Fault::pause ? draw_machine() : leader_or_any();
      return world_.pause(machine, draw_length());
    }
    case Fault::isolate_leader:
      return isolate_leader();
    case Fault::isolate_one:
      return isolate(draw_machine());
    case Fault::split:
      world_.network().split(rng_.below(std::uint64_t{1} << world_.size()));
      return cut_for_a_while();
    case Fault::one_way: {
      const std::size_t machine = rng_.chance(1, 2) ? leader_or_any() : draw_machine();
      const bool deaf = rng_.chance(1, 2);
      for (std::size_t i = 0; i < world_.size(); ++i) {
        if (i != machine) world_.network().set_cut(deaf ? i : machine, deaf ? machine : i, true);
      }
      return cut_for_a_while();
    }
    case Fault::clog: {
      const std::size_t from = draw_machine();
      const std::size_t to = draw_machine();
      return world_.network().clog(from, to, world_.now() + draw_length());
    }
    case Fault::stalled_lane:
      return stall(draw_machine());
    case Fault::slow_disk:
      return slow_disk(draw_machine());
    case Fault::clock_jump:
    case Fault::clock_drift:
    case Fault::wall_jump:
      return bend_clock(fault, draw_machine());
    case Fault::failed_sync: {
      const std::size_t machine = draw_machine();
      constexpr std::array kCalls = {Refusal::rename, Refusal::sync_dir, Refusal::list};
      const Refusal call = kCalls[folder_calls_.below(kCalls.size())];
      if (world_.swarm().refusals.has(call) && folder_calls_.chance(1, 2))
        return world_.fail_folder(machine, call);
      return world_.fail_syncs(machine, static_cast<unsigned>(rng_.between(1, 2)));
    }
    case Fault::failed_write: {
      const std::size_t machine = draw_machine();
      return world_.fail_writes(machine, static_cast<unsigned>(rng_.between(1, 2)));
    }
    case Fault::change_member:
      return change_member(draw_machine());
    case Fault::bit_rot:
      return rot(draw_machine());
    case Fault::lost_disk:
      return lose_disk(draw_machine());
    case Fault::full_disk:
      return fill_disk(draw_machine());
    case Fault::hung_disk: {
      const std::size_t machine = draw_machine();
      return world_.hang_disk(machine, 3 * draw_length());
    }
    case Fault::move: {
      const std::size_t machine = draw_machine();
      return world_.move_machine(machine, draw_restart());
    }
    case Fault::move_all:
      for (std::size_t i = 0; i < world_.size(); ++i) world_.move_machine(i, draw_restart());
      return;
    case Fault::hand_over:
      return hand_over();
    case Fault::snapshot:
      return snapshot(draw_machine());
    case Fault::strangers:
      return world_.let_strangers_talk(world_.now() + draw_length());
    case Fault::recover:
      return recover();
    case Fault::roll_back:
      return roll_back(draw_machine());
    case Fault::slow_opening: {
      const std::size_t machine = draw_machine();
      world_.open_slowly(machine, draw_length());
      return world_.crash(machine, {}, draw_restart());
    }
    case Fault::trade_address: {
      const std::size_t machine = draw_machine();
      return world_.trade_address(machine, draw_restart());
    }
    case Fault::replace_binary:
      return world_.upgrades().swap_binary();
    case Fault::raise_version:
      return world_.upgrades().attempt_raise(until_);
    default:  // One that nothing brings about shows in the table of the sweep.
      return;
  }
}

void Nemesis::storm(std::size_t machine, bool follow_leader, std::uint64_t left) {
  if (left == 0 || !active()) return;
  const std::size_t target = follow_leader ? world_.leader().value_or(machine) : machine;
  const bool power = rng_.chance(1, 3);
  const Crash crash = draw_crash(power);
  world_.crash(target, crash, draw_up_to(milliseconds(100)));
  const Duration election = world_.swarm().node.raft.election_timeout;
  world_.queue().after(draw_up_to(3 * election), [this, machine, follow_leader, left] {
    storm(machine, follow_leader, left - 1);
  });
}

void Nemesis::cut_for_a_while() {
  const std::uint64_t cut = ++cuts_;
  world_.queue().after(draw_length(), [this, cut] {
    if (cut == cuts_) world_.network().heal(false);
  });
}

void Nemesis::isolate(std::size_t machine) {
  world_.network().split(std::uint64_t{1} << machine);
  cut_for_a_while();
}

// Sometimes its clock runs at half speed meanwhile, so that it believes in itself for longer than
// the others wait.
void Nemesis::isolate_leader() {
  const std::size_t number = leader_or_any();
  // The last machine is the learner, or one of too few: whoever still answers must not count.
  const bool has_company = world_.size() > 3 && rng_.chance(1, 2);
  world_.network().split(1u << number | (has_company ? 1u << (world_.size() - 1) : 0));
  cut_for_a_while();
  // What it may not do by itself any more is asked of it: two changes of members, one after
  // another.
  if (wants(Fault::change_member) && reactions_.chance(1, 2)) {
    for (int i = 0; i < 2; ++i) {
      const std::size_t target = reactions_.below(world_.size());
      const Duration within(reactions_.below(200'000'000));
      world_.queue().after(within, [this, number, target] {
        if (active()) remove(target, number);
      });
    }
  }
  if (!rng_.chance(1, 2)) return;
  world_.machine(number).set_drift(-static_cast<std::int64_t>(rng_.between(300'000, 499'000)));
  world_.queue().after(draw_length(), [this, number] { world_.machine(number).set_drift(0); });
}

void Nemesis::bend_clock(Fault fault, std::size_t number) {
  Machine& machine = world_.machine(number);
  if (fault == Fault::clock_drift) {
    const auto shift = static_cast<std::int64_t>(rng_.below(2 * kDriftMax + 1));
    machine.set_drift(shift - kDriftMax);
  } else if (fault == Fault::clock_jump) {
    machine.jump_clock(draw_up_to(seconds(10)));
  } else {
    machine.jump_wall(static_cast<std::int64_t>(rng_.below(7'200'000)) - 3'600'000);
  }
}

void Nemesis::slow_disk(std::size_t number) {
  const DiskSpeed usual = world_.swarm().disk_speed;
  world_.machine(number).set_disk_speed({.sync_min = milliseconds(1),
                                         .sync_max = milliseconds(100),
                                         .operation_max = microseconds(100)});
  world_.queue().after(draw_length(),
                       [this, number, usual] { world_.machine(number).set_disk_speed(usual); });
}

void Nemesis::stall(std::size_t machine) {
  using enum env::LaneKind;
  constexpr std::array kLanes = {log, log, log, apply, apply, apply, image, read};
  const env::LaneKind lane = kLanes[rng_.below(kLanes.size())];
  // A read of a second may be ended for the write-ahead file's sake.
  const bool briefly = lane == read && excluded("long reader stalls");
  world_.machine(machine).stall(lane, briefly ? draw_up_to(milliseconds(300)) : draw_length());
}

void Nemesis::change_member(std::size_t machine) {
  const bool removes = rng_.chance(1, 2);
  removes ? remove(machine, std::nullopt) : world_.change_member(machine, Membership::learner);
  world_.queue().after(draw_length(), [this, machine] {
    world_.change_member(machine, world_.usual_membership(machine));
  });
}

// By force; or as is meant to be, and then twice at times, the second while the first is under way.
void Nemesis::remove(std::size_t machine, std::optional<std::size_t> asked) {
  if (reactions_.chance(1, 2)) return world_.change_member(machine, Membership::none, asked);
  world_.remove_member(machine, asked);
  if (reactions_.chance(1, 2)) return;
  world_.queue().after(Duration(reactions_.below(5'000'000)),
                       [this, machine, asked] { world_.remove_member(machine, asked); });
}

// Whom damage hits that was meant for this machine.
std::optional<std::size_t> Nemesis::damageable(std::size_t machine) {
  if (machine >= world_.swarm().nodes && excluded("corruption of a learner")) return std::nullopt;
  if (std::ranges::find(damaged_, machine) != damaged_.end()) return machine;
  const bool one_more = damaged_.size() < world_.swarm().damaged_max;
  if (!one_more && excluded("corruption of a majority")) return damaged_[machine % damaged_.size()];
  damaged_.push_back(machine);
  return machine;
}

void Nemesis::rot(std::size_t meant) {
  const auto hit = damageable(meant);
  if (!hit) return;
  const std::size_t machine = *hit;
  // Also while it runs or repairs itself, and several places at once.
  if (rng_.chance(2, 3)) world_.crash(machine, {}, draw_restart());
  const std::uint64_t places = rng_.between(1, 3);
  for (std::uint64_t i = 0; i < places; ++i) world_.rot(machine, rng_);
  // Then only an image makes up for what its log has lost.
  if (!reactions_.chance(1, 3)) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != machine) snapshot(i);
}

void Nemesis::lose_disk(std::size_t machine) {
  const auto hit = damageable(machine);
  if (hit) world_.lose_disk(*hit, draw_restart(), true);
}

// As by a snapshot of a virtual machine that somebody puts back.
void Nemesis::roll_back(std::size_t machine) {
  const auto hit = damageable(machine);
  if (!hit || std::exchange(goes_back_, true)) return;
  world_.keep_disk(*hit);
  world_.queue().after(draw_length(), [this, machine = *hit] { roll_back_soon(machine); });
}

void Nemesis::roll_back_soon(std::size_t machine) {
  if (!active()) return;
  if (world_.could_go_back(machine) || !excluded("disk rollback while other nodes lag")) {
    goes_back_ = false;
    return world_.roll_back_disk(machine, draw_restart());
  }
  world_.queue().after(kLookInterval, [this, machine] { roll_back_soon(machine); });
}

// Several at once may be full: the cluster then takes no writes, and goes on when there is room.
void Nemesis::fill_disk(std::size_t machine) {
  world_.set_full(machine, true);
  world_.queue().after(draw_length(), [this, machine] { world_.set_full(machine, false); });
}

void Nemesis::recover() {
  std::vector<Duration> restarts;
  for (std::size_t i = 0; i < world_.size(); ++i) restarts.push_back(draw_restart());
  world_.recover_all(restarts);
}

void Nemesis::hand_over() {
  const auto led_by = world_.leader();
  if (!led_by) return;
  std::optional<NodeId> successor;
  if (const std::size_t named = draw_machine(); rng_.chance(1, 2)) {
    successor = NodeId{world_.machine(named).name()};
    // It never hears of that, and the leader has to go on.
    if (rng_.chance(1, 2)) isolate(named);
  }
  world_.machine(*led_by).as_step([&trace = world_.trace(), successor](node::Node& node) {
    node.transfer_leadership(successor, [&trace](const Status& status) {
      if (status) trace.count(Sign::handed_over);
    });
  });
}

void Nemesis::snapshot(std::size_t machine) {
  world_.machine(machine).as_step([&trace = world_.trace()](node::Node& node) {
    node.snapshot(0, [&trace](const Result<bool>& made) {
      if (made && *made) trace.count(Sign::snapshot);
    });
  });
}

}  // namespace lockstep::sim
