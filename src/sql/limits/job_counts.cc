#include "sql/limits/job_counts.h"

#include <sqlite3_work.h>

namespace lockstep::sql {

struct JobCounts::State {
  lockstep_sqlite3_counts counts = LOCKSTEP_SQLITE3_NO_COUNTS;
};

JobCounts::JobCounts() : state_(std::make_unique<State>()) {}
JobCounts::~JobCounts() = default;

void JobCounts::swap() {
  lockstep_sqlite3_swap_counts(&state_->counts);
}

}  // namespace lockstep::sql
