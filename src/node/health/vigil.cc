#include "node/health/vigil.h"

#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kVigilInterval{"watchdog_interval", milliseconds(500)};
// A disk that completes nothing for so long hangs; the slowest that work take a tenth of it.
constexpr Tunable<Duration> kDiskPatience{"watchdog_disk_timeout", seconds(5)};
// No entry takes this long to apply, and no write this long to stop, unless something hangs.
constexpr Tunable<Duration> kApplyPatience{"watchdog_apply_timeout", seconds(30)};
// Clocks that are disciplined step by less.
constexpr Tunable<Duration> kClockAheadMax{"watchdog_clock_step", seconds(10)};

}  // namespace

Vigil::Vigil(env::Env env, Consensus& consensus, Applier& applier, Proposer& proposer,
             std::function<std::string()> waits_for)
    : env_(env),
      consensus_(consensus),
      applier_(applier),
      proposer_(proposer),
      waits_for_(std::move(waits_for)),
      overdue_(env, "node"),
      ticker_(env, kVigilInterval(), [this] { look(); }) {}

void Vigil::start() {
  applied_at_ = env_.clock.now();
  ticker_.start();
}

void Vigil::look() {
  look_at_disk();
  look_at_applier();
  look_at_clock();
  look_at_waiting();
}

// With nobody to hand it to, it goes on to serve what it can.
bool Vigil::is_alone() const {
  return consensus_.core().membership().voter_count() <= 1;
}

void Vigil::look_at_disk() {
  if (LOCKSTEP_BUG(hung_disk_leads) || is_alone()) return;
  if (consensus_.disk_waits() < kDiskPatience()) return;
  hand_over("no Raft log write has completed for " + to_string(kDiskPatience()) +
            " (stalled disk or out of memory)");
}

void Vigil::look_at_applier() {
  if (applier_.is_stuck()) {
    if (!is_alone())
      hand_over("entry " + to_string(applier_.applied().next()) + " cannot be applied here");
    return;
  }
  if (proposer_.execution().stuck_for() >= kApplyPatience() && !is_alone())
    hand_over("a cancelled write has not stopped for " + to_string(kApplyPatience()));
  const TimePoint now = env_.clock.now();
  const bool idle = applier_.applied() >= consensus_.core().apply_limit();
  if (idle || applier_.applied() != applied_) {
    applied_ = applier_.applied();
    applied_at_ = now;
    return;
  }
  // Once for each entry: if it is the entry that takes so long, it does so everywhere.
  if (now - applied_at_ < kApplyPatience() || stuck_at_ == applied_.next() || is_alone()) return;
  stuck_at_ = applied_.next();
  hand_over("entry " + to_string(stuck_at_) + " has not been applied for " +
            to_string(kApplyPatience()));
}

void Vigil::look_at_clock() {
  const Duration ahead = proposer_.stamps_ahead();
  if (ahead < kClockAheadMax()) return;
  hand_over("the clock was set back: the newest write has a timestamp " +
            std::to_string(ahead / seconds(1)) + " s in the future");
}

void Vigil::hand_over(const std::string& why) {
  if (consensus_.core().role() != raft::Role::leader) return;
  env_.log.write(LogLevel::warning, "node", "stepping down as leader: " + why);
  consensus_.resign();
}

void Vigil::look_at_waiting() {
  const std::string text = waits_for_();
  text.empty() ? overdue_.over() : overdue_.waits("still waiting for " + text);
}

}  // namespace lockstep::node
