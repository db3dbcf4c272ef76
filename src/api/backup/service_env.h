// What automatic backup, restore and maintenance share. These services belong to the process, and
// outlive a node that is opened again.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/instruments.h"
#include "base/log.h"
#include "base/result.h"
#include "env/clock.h"
#include "env/turns.h"
#include "sql/util/lane_locks.h"
#include "sql/util/vfs_locks.h"

namespace lockstep::api {

// All of it outlives the services.
struct ServiceEnv {
  const env::Clock& clock;
  env::Turns& turns;
  LogSink& log;
};

// Connects a job of the store with the event loop, which watches its progress and may cancel it.
class TransferProgress {
 public:
  struct State {
    std::string phase;  // It is empty for the transfer of one object, which counts bytes.
    std::uint64_t done = 0;
    std::uint64_t total = 0;  // Zero if it is not known.
    std::uint64_t reports = 0;
  };

  // The job calls one of these two for each piece of its work, and ends with their error.
  Status advance(std::uint64_t bytes) { return report("", state().done + bytes, 0); }
  Status report(std::string_view phase, std::uint64_t done, std::uint64_t total) {
    const sql::Held held(lock_);
    state_.phase = phase;
    state_.done = done;
    state_.total = total;
    ++state_.reports;
    if (wanted_.has_ended()) return fail(Errc::cancelled, "the transfer was cancelled");
    return {};
  }

  // Any thread.
  void cancel() { wanted_.end(); }
  [[nodiscard]] State state() const {
    const sql::Held held(lock_);
    return state_;
  }

 private:
  mutable sql::Lock lock_;
  State state_;
  sql::Demand wanted_;
};

// A long transfer or load logs its progress this often.
inline constexpr Tunable<Duration> kProgressLogInterval{"backup_progress_log_interval",
                                                        seconds(10)};

}  // namespace lockstep::api
