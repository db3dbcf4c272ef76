// WalDrain decides when new long reads wait, so that the WAL can restart.
//
// The WAL restarts only when no reader uses it, and with overlapping reads that moment never comes.
// So at half of the WAL's limit a drain begins: long reads and read transactions that have not
// started wait, the running ones finish, and a checkpoint restarts the WAL. Short reads go on.
// Writes go on too, until the WAL has three quarters of its limit.
//
// A drain takes at most drain_time_max(). Event loop only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/instruments.h"
#include "env/env.h"
#include "node/common/ticker.h"

namespace lockstep::node {

// A drain waits for younger reads. Older ones are interrupted once the WAL exceeds its limit.
inline constexpr Tunable<Duration> kLongReadAge{"wal_long_read_age", seconds(1)};
inline Duration drain_time_max() {
  return 2 * kLongReadAge();
}

class WalDrain {
 public:
  struct Listener {
    // The age of the oldest long read or read transaction. A snapshot transfer counts as
    // kLongReadAge.
    std::function<std::optional<Duration>()> oldest_reader;
    // A drain has begun or ended. The first is reported inside update(), and must not call back.
    std::function<void(bool is_active)> changed;
    std::function<void()> tick;  // Every few milliseconds of a drain, after is_ready() is updated.
  };
  WalDrain(env::Env env, std::uint64_t wal_bytes_max, Listener listener);

  // Reports the size of the WAL. Begins a drain if one is due and `may_begin`.
  void update(std::uint64_t wal_bytes, bool may_begin);
  // The checkpoint for which the drain was ready has begun, or has ended after update().
  void checkpoint_started() { is_ready_ = false; }
  void checkpoint_finished(bool has_failed);

  [[nodiscard]] bool is_active() const { return ticker_.running(); }
  // No long read is left, so a checkpoint should restart the WAL now.
  [[nodiscard]] bool is_ready() const { return is_ready_; }
  [[nodiscard]] bool pauses_writes() const { return is_active() && bytes_ >= limit_ - limit_ / 4; }
  // Whether a WAL of this size could begin a drain, or is in one.
  [[nodiscard]] bool concerns(std::uint64_t wal_bytes) const { return wal_bytes >= limit_ / 2; }

 private:
  [[nodiscard]] bool is_futile(Duration oldest_reader) const;
  void tick();
  void end(Duration rest);

  env::Clock& clock_;
  const std::uint64_t limit_;
  const Listener listener_;
  std::uint64_t bytes_ = 0;
  // After a drain that failed, the next one waits for this size of the WAL and for this time.
  std::uint64_t retry_bytes_ = 0;
  TimePoint retry_at_{};
  TimePoint look_again_at_{};  // Until then, a long read is assumed to be still running.
  TimePoint deadline_{};
  bool is_ready_ = false;
  Ticker ticker_;  // Runs during a drain.
};

}  // namespace lockstep::node
