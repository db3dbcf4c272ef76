#include "sql/util/lane_locks.h"

#include <utility>

#include "base/instruments.h"

namespace lockstep::sql {

GateHold::GateHold(WriterGate& gate) {
  // The holder of the turnstile is the next in line; who released the gate queues behind it.
  const std::lock_guard next(gate.turnstile_);
  lock_ = std::unique_lock(gate.gate_);
}

void GateHold::release() {
  if (lock_.owns_lock()) lock_.unlock();
}

void StateGuard::open_main(bool open) {
  const Held held(lock_);
  main_open_ = open;
}

bool StateGuard::main_is_open() {
  const Held held(lock_);
  return main_open_;
}

void StateGuard::protect_wal(std::uint64_t frames) {
  const Held held(lock_);
  protected_frames_ = frames;
  is_from_start_ = false;
}

void StateGuard::protect_recovered_wal(std::uint64_t frames) {
  const Held held(lock_);
  protected_frames_ = frames;
  is_from_start_ = true;
}

bool StateGuard::admits_wal_restart() {
  const Held held(lock_);
  if (protected_frames_ == 0) return true;
  LOCKSTEP_DEFENCE(wal_restart_waits_for_manifest);
  if (is_from_start_) LOCKSTEP_DEFENCE(wal_restart_waits_for_first_manifest);
  return false;
}

void Interruption::begin(Duration timeout, Demand* demand) {
  const Held held(lock_);
  running_ = true;
  kept_ = false;
  waits_ = false;
  demand_ = demand;
  timeout_ = timeout;
  deadline_.reset();
}

void Interruption::end() {
  const Held held(lock_);
  running_ = false;
  if (asked_ || late_ || put_off_) asked_ = late_ = put_off_ = false;
  demand_ = nullptr;
}

void Interruption::ask() {
  const Held held(lock_);
  asked_ = asked_ || running_;
}

bool Interruption::put_off() {
  const Held held(lock_);
  put_off_ = running_ && !kept_;
  return put_off_;
}

bool Interruption::keep() {
  const Held held(lock_);
  kept_ = !put_off_;
  return kept_;
}

void Interruption::wait(bool waits) {
  const Held held(lock_);
  waits_ = waits;
}

void Interruption::ask_for_good() {
  const Held held(lock_);
  for_good_ = true;
}

void Interruption::tell_time(TimePoint now) {
  const Held held(lock_);
  const Duration passed = now - std::exchange(told_, now);
  if (!running_ || timeout_ == Duration::zero()) return;
  if (!deadline_)
    deadline_ = now + timeout_;
  else if (waits_)
    *deadline_ += passed;
  late_ = late_ || now >= *deadline_;
}

}  // namespace lockstep::sql
