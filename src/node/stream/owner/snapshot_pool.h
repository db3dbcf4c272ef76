// The snapshots from which transactions read before their first write. The pool limits their
// number, reuses their connections, and makes new transactions wait while the WAL is being drained
// (node/snapshot/wal_drain.h). Event-loop thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "node/stream/stream_types.h"

namespace lockstep::node {

struct StreamSnapshot {
  enum class Phase : std::uint8_t {
    reserved,   // No read has been submitted, so it does not use the WAL.
    submitted,  // A read has been submitted, and may have opened it.
    open,       // A read has run on it.
  };
  std::unique_ptr<sql::ReadSnapshot> connection;
  Phase phase = Phase::reserved;
  // These two are set when it leaves Phase::reserved.
  TimePoint since = {};
  LogIndex floor = {};  // The snapshot includes at least this entry.
};

class SnapshotPool {
 public:
  // A transaction that waits before its first read.
  struct Waiter {
    TimePoint since;
    std::shared_ptr<sql::Demand> demand;  // If it ends, so does the wait.
    std::move_only_function<void()> resume;
  };

  explicit SnapshotPool(std::size_t limit) : limit_(limit) {}

  // Returns nullopt at the limit. The caller must give the snapshot back.
  std::optional<StreamSnapshot> take();
  // Precondition: no read is running on the snapshot.
  void give_back(StreamSnapshot snapshot, TimePoint now);
  // A new connection has to parse the whole schema, so all are kept for a while. This closes a few
  // of those that stayed unused, and returns whether it should be called again later.
  bool close_unused(TimePoint now);
  [[nodiscard]] std::size_t taken() const { return taken_; }

  // While the pool is held, a transaction calls wait() before it calls take().
  void set_held(bool is_held) { is_held_ = is_held; }
  [[nodiscard]] bool is_held() const { return is_held_; }
  // A stream has at most one waiter, so the limit on streams bounds the queue.
  void wait(Waiter waiter);
  // Resumes, in order of arrival, the waiters that can have a snapshot now, that have waited for
  // 3 s, or whose demand has ended.
  void resume_waiters(TimePoint now);
  [[nodiscard]] std::size_t waiting() const { return waiters_.size(); }

 private:
  struct Spare {
    std::unique_ptr<sql::ReadSnapshot> connection;
    TimePoint since;
  };

  const std::size_t limit_;
  std::size_t taken_ = 0;
  std::vector<Spare> spare_;  // The oldest is first.
  bool is_held_ = false;
  std::list<Waiter> waiters_;
};

}  // namespace lockstep::node
