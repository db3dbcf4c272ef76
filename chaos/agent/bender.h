// Bender: makes a node's clocks wrong and its disk slow. The machine's own stay as they are: only
// the node sees it, if its program is one that can be bent (shim/hardware.cc). Nothing is left once
// agent and node have ended.
#pragma once

#include <string>

#include "base/result.h"
#include "chaos/shim/bend.h"

namespace lockstep::chaos {

class Bender {
 public:
  // The environment of this process names the memory from then on; nodes inherit descriptor().
  Bender();
  ~Bender();
  Bender(const Bender&) = delete;
  Bender& operator=(const Bender&) = delete;

  [[nodiscard]] int descriptor() const { return descriptor_; }
  // Whether this program reads what we write.
  [[nodiscard]] static bool can_bend(const std::string& program);

  // Each returns what is in force, read back.
  // The wall clock is wrong by so much, in either direction.
  std::string set_wall(Duration ahead);
  // It jumps ahead by so much and back again, after `half` each time.
  std::string strobe(Duration ahead, Duration half);
  // Both clocks gain so many milliseconds in a second. Errc::invalid: not between -900 and 9000.
  Result<std::string> set_drift(std::int64_t ms_per_second);
  // Both clocks leap ahead, as those of a machine that slept.
  std::string leap(Duration ahead);
  std::string slow_syncs(Duration delay);
  // All is right from now on. What the monotonic clock is ahead it stays: it cannot go back.
  Result<std::string> heal();

  // The node stops (SIGSTOP) when it next comes to this one of kCrashPoints. Errc::invalid: none
  // has that name.
  Result<std::string> set_trap(const std::string& point);
  [[nodiscard]] bool trapped() const { return shared_->trap == SharedBend::kSprung; }
  // True: too late, the node has stopped or is about to.
  bool clear_trap() { return shared_->trap.exchange(SharedBend::kNoTrap) == SharedBend::kSprung; }

  // So many syncs took longer so far.
  [[nodiscard]] std::uint64_t slowed() const { return shared_->slow_syncs; }
  [[nodiscard]] Bend bend() const { return shared_->read(); }

 private:
  std::string put(const Bend& bend);

  int descriptor_ = -1;
  SharedBend* shared_ = nullptr;
};

}  // namespace lockstep::chaos
