// JobCounts: what SQLite counts and bounds for a thread (sqlite3_work.h), for jobs that take turns
// on one thread, as in the simulator: each keeps its own while another one is at work.
#pragma once

#include <memory>

namespace lockstep::sql {

class JobCounts {
 public:
  // Those of a job that has not begun.
  JobCounts();
  ~JobCounts();

  // The thread's become these, and the other way round: as a job begins or goes on, and as it
  // pauses or ends.
  void swap();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace lockstep::sql
