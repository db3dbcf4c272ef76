// Writes one line to standard error when the process crashes: the signal, and the SQL statement
// that the crashing thread was running. The signal then takes its usual course, so the exit status,
// core dumps and the reports of sanitizers are unchanged.
#pragma once

#include <cstddef>
#include <memory>

namespace lockstep::host {

// Call it once, before any other thread exists.
void report_crashes();

// An alternate signal stack for the thread that owns this object, so that a stack overflow is
// reported too. A thread that has one already, as under a sanitizer, keeps it.
class SignalStack {
 public:
  SignalStack();
  ~SignalStack();
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;

 private:
  struct Memory;
  std::unique_ptr<Memory> memory_;  // Null if the thread's own stack is kept.
};

}  // namespace lockstep::host
