// Charges the time for which a batch or a transaction holds the writer, and the pages that it
// commits, to its statements. The time of a job goes to the statements that ran in it. Any other
// time, such as the wait for a client's next statement, goes to the statement that ran last. The
// statistics get the figures when the writer is released. Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "env/clock.h"
#include "sql/statistics/samples.h"
#include "sql/statistics/statistics.h"

namespace lockstep::sql {

class WriterAccount {
 public:
  // `clock` outlives it.
  explicit WriterAccount(const env::Clock& clock) : clock_(clock) {}
  // Nothing is recorded before this call. `statistics` outlives the account.
  void record_in(StatementStatistics& statistics);

  // A batch or a transaction takes the writer, which releases it for the one before.
  void acquire();
  void release() {
    if (is_held_) settle();
  }
  // Returns the buffer for the job, or null. `was_idle`: an open transaction has waited for it.
  SampleBuffer* begin_job(bool was_idle);
  void end_job();
  // The holder's entry has this many pages.
  void add_pages(std::uint64_t pages) { pages_ += pages; }
  // The statement that ran last has found a conflict.
  void add_conflict();

 private:
  struct Charge {
    ShapePtr shape;
    StatementFigures figures = {};
    std::uint64_t write_work = 0;
  };

  Duration take_elapsed();
  void charge_last(Duration time, bool was_idle);
  std::size_t place_for(ShapePtr& shape);
  void flush();
  void settle();

  const env::Clock& clock_;
  StatementStatistics* statistics_ = nullptr;  // Null if they are off.
  SampleBuffer buffer_;                        // The worker owns it during a job.
  bool is_held_ = false;
  TimePoint charged_until_;
  std::vector<Charge> charges_;
  std::size_t last_ = 0;  // The charge of the statement that ran last.
  // The wait before the holder's first statement, which that statement pays.
  Duration early_time_{};
  std::uint64_t write_work_ = 0;
  std::uint64_t pages_ = 0;
};

}  // namespace lockstep::sql
