// How long a command may take: a number of steps, or until it is interrupted
// (sql/util/lane_locks.h). Belongs to one connection, and its lane.
#pragma once

#include <cstdint>

#include "sql/sandbox/authorizer.h"

namespace lockstep::sql {

class Interruption;

// A bound on a command's work, in virtual machine steps, for callers that have no clock. Functions
// that read long values charge for them too (sql/sandbox/bounded.h).
class StepBudget {
 public:
  static constexpr std::uint64_t kStepsPerAllocation = 4;
  static constexpr std::uint64_t kBytesPerStep = 16;

  // How many steps lie between two looks at what is left, and at the interruption.
  static constexpr int kTimed = 100;  // a query, by a clock: a step may be a long one
  static constexpr int kUntimed = 1000;
  void start(std::uint64_t steps, int granularity) {
    left_ = steps;
    has_interrupted_ = false;
    granularity_ = granularity;
  }
  [[nodiscard]] bool spent() const { return left_ == 0; }
  // The steps are spent, or the time is up.
  [[nodiscard]] bool is_late() const { return spent() || interrupted(); }
  // Whether it has ended a statement since start(), perhaps one that an extension was running.
  [[nodiscard]] bool has_interrupted() const { return has_interrupted_; }
  [[nodiscard]] std::uint64_t left() const { return left_; }
  void spend(std::uint64_t steps) { left_ -= steps < left_ ? steps : left_; }
  // Counts work of a function beyond the step that called it, while armed. False: the statement is
  // to end, as on_step() would say.
  bool charge(std::uint64_t steps);
  // Counts, and ends a statement, only between these.
  void arm(bool armed) { armed_ = armed; }
  // Asks whether the query is to end, too.
  void watch(Interruption* interruption) { interruption_ = interruption; }
  // See DatabaseOptions::yield_in_write: it is called between steps, and by pause().
  void offer_processor(void (*offer)()) { offer_ = offer; }
  void pause() const {
    if (offer_ != nullptr) offer_();
  }
  // The statement under way, which is not ended any more once it has done all it does: that would
  // be told a failure, and has happened.
  void mind(const Authorizer* authorizer) { authorizer_ = authorizer; }
  // SQLite's progress handler, called every granularity() steps.
  static int on_step(void* self);
  [[nodiscard]] int granularity() const { return granularity_; }

 private:
  [[nodiscard]] bool interrupted() const;
  [[nodiscard]] bool is_over() const;

  std::uint64_t left_ = 1;
  int granularity_ = kTimed;
  bool armed_ = false;
  bool has_interrupted_ = false;
  Interruption* interruption_ = nullptr;
  void (*offer_)() = nullptr;
  const Authorizer* authorizer_ = nullptr;
};

}  // namespace lockstep::sql
