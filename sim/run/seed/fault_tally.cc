#include "sim/run/seed/fault_tally.h"

#include "base/check.h"

namespace lockstep::sim {

Sign sign_of(Fault fault) {
  switch (fault) {
    case Fault::kill:
    case Fault::restart_storm:
    case Fault::crash_after_vote:
    case Fault::crash_after_ack:
    case Fault::crash_new_leader:
    case Fault::crash_admitted:
      return Sign::killed;
    case Fault::power_loss:
    case Fault::power_loss_all:
      return Sign::lost_write;
    case Fault::die_in_job:
    case Fault::crash_in_append:
      return Sign::died_in_job;
    case Fault::pause:
    case Fault::pause_leader:
    case Fault::pause_in_round:
      return Sign::held_step;
    case Fault::isolate_leader:
    case Fault::isolate_one:
    case Fault::split:
    case Fault::one_way:
      return Sign::cut_frame;
    case Fault::clog:
      return Sign::clogged_frame;
    case Fault::slow_disk:
      return Sign::slow_sync;
    case Fault::clock_jump:
    case Fault::clock_drift:
    case Fault::wall_jump:
      return Sign::bent_clock;
    case Fault::failed_sync:
      return Sign::failed_sync;
    case Fault::failed_write:
      return Sign::failed_write;
    case Fault::change_member:
      return Sign::member_changed;
    case Fault::bit_rot:
      return Sign::repair;
    case Fault::lost_disk:
    case Fault::lost_founder:
      return Sign::let_in_again;
    case Fault::full_disk:
      return Sign::no_room;
    case Fault::hung_disk:
      return Sign::hung;
    case Fault::move:
    case Fault::move_all:
      return Sign::moved;
    case Fault::trade_address:
      return Sign::crossed_frame;
    case Fault::stalled_lane:
      return Sign::stalled_job;
    case Fault::slow_opening:
      return Sign::opened_slowly;
    case Fault::roll_back:
      return Sign::went_back;
    case Fault::hand_over:
      return Sign::handed_over;
    case Fault::strangers:
      return Sign::foreign_frame;
    case Fault::recover:
      return Sign::recovered;
    case Fault::snapshot:
    case Fault::snapshot_in_fetch:
      return Sign::snapshot;
    case Fault::replace_binary:
      return Sign::downgraded;
    case Fault::stop:
      return Sign::stopped;
    case Fault::raise_version:
      return Sign::version_raised;
    case Fault::count_:
      break;
  }
  CHECK(false);
}

FaultTally::FaultTally(const Swarm& swarm) {
  for (std::size_t i = 0; i < kFaults; ++i) counts_[i].drawn = swarm.faults[i] > 0 ? 1 : 0;
}

void FaultTally::settle(std::size_t sign, const Signs& signs) {
  const Last& last = last_[sign];
  if (last.fault == Fault::count_ || signs[sign] == last.seen) return;
  ++counts_[static_cast<std::size_t>(last.fault)].felt;
}

void FaultTally::struck(Fault fault, const Signs& signs) {
  const auto sign = static_cast<std::size_t>(sign_of(fault));
  settle(sign, signs);
  last_[sign] = {.fault = fault, .seen = signs[sign]};
  ++counts_[static_cast<std::size_t>(fault)].struck;
}

FaultCounts FaultTally::finish(const Signs& signs) {
  for (std::size_t sign = 0; sign < kSigns; ++sign) settle(sign, signs);
  return counts_;
}

}  // namespace lockstep::sim
