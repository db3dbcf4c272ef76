// StopSignals: while one exists, SIGTERM, SIGINT and SIGHUP do not end the process. They make every
// sweep return at once, so that the command can write the results of the finished seeds. A signal
// that the process ignores, as under nohup, stays ignored. At most one object exists at a time.
#pragma once

namespace lockstep::sim {

class StopSignals {
 public:
  StopSignals();
  // Flushes the output and ends the process by the signal, if one has arrived. A scheduler then
  // sees a job that was stopped, and not one that failed.
  ~StopSignals();
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

  // Whether one of the signals has arrived. It is false without an object.
  static bool have_arrived();
  // Gives the signals their former effect, also one that has arrived already. A worker calls it
  // after the fork.
  static void restore();
};

}  // namespace lockstep::sim
