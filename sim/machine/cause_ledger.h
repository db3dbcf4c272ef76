// CauseLedger records what the simulator has done to which node and link, and when. Oracles look
// there for the cause of an error (sim/features/causes/). A response is never a cause, and neither
// is a node's own decision, because a needless election would then excuse itself.
//
// Every question is about a period that ends now, so the ledger keeps only the latest occurrence of
// each cause in each place. It draws no random number, schedules no event and is not hashed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace lockstep::sim {

enum class CauseKind : std::uint8_t {
  // These are done to a link.
  lost_message,
  late_message,
  slow_step,  // A message, or a job of a node's writer, took half of a step's timeout or more.
  // These are done to a node.
  node_down,  // From a kill or a signal to stop, until a node runs again.
  pause,
  stalled_worker,
  slow_job,        // A worker waited for its disk, or was preempted.
  slow_statement,  // The same for the worker that executes writes.
  clock_skew,
  full_disk,
  old_free_space,  // A delay has kept a node from learning that a disk has room again.
  damaged_disk,    // Until the damage is gone.
  memory_pressure,
  full_password_queue,
  short_log,  // The seed keeps so little log that the node has needed a snapshot.
  catch_up,   // Another cause has left the node behind, and it has not caught up since.
  // These are done to the cluster.
  membership_change,  // Until all nodes have their usual roles again.
  leadership_transfer,
  election,  // Another cause has left the newest term without a leader.
  forced_recovery,
  load,
  cancellation,
  damaged_archive,  // Until a base that was begun after the damage is complete.
  // These belong to one request or stream, so they have no entries. See SeenError::own_causes.
  repeated_request,
  client_gone,
  idle_client,
  small_limit,
  short_timeout,
  busy_writer,  // Other requests or transactions were ahead of it.
  count_
};
inline constexpr std::size_t kCauseKinds = static_cast<std::size_t>(CauseKind::count_);

[[nodiscard]] std::string_view cause_name(CauseKind cause);

// A node, the link from `node` to `peer`, or by default the whole cluster.
struct CausePlace {
  static constexpr std::size_t kNone = SIZE_MAX;

  std::size_t node = kNone;
  std::size_t peer = kNone;

  bool operator==(const CausePlace&) const = default;
};

class CauseLedger {
 public:
  struct Entry {
    CauseKind cause;
    CausePlace place;
    TimePoint from;
    TimePoint until;  // It is kNever from begin() to end().
  };

  // `now` always holds the virtual time, and outlives the ledger.
  explicit CauseLedger(const TimePoint& now) : now_(now) { thresholds_.fill(Duration::max()); }

  // Records a cause that happens now, and lasts for `length`. Overlapping occurrences are joined.
  void note(CauseKind cause, CausePlace place = {}, Duration length = {});
  // Records a cause that lasts until end().
  void begin(CauseKind cause, CausePlace place = {});
  // Does nothing unless the cause still lasts.
  void end(CauseKind cause, CausePlace place = {});
  void set_active(CauseKind cause, CausePlace place, bool is_active);

  // Every message and job takes some time. A delay is a cause only if it reaches its threshold,
  // and none does until that is set. The delay is over after `rest`.
  void note_delay(CauseKind cause, CausePlace place, Duration delay, Duration rest) {
    if (delay >= thresholds_.at(static_cast<std::size_t>(cause))) note(cause, place, rest);
  }
  void set_threshold(CauseKind cause, Duration threshold) {
    thresholds_.at(static_cast<std::size_t>(cause)) = threshold;
  }

  [[nodiscard]] std::span<const Entry> entries() const { return entries_; }
  // Whether the cause has lasted until `time` or longer, in exactly this place.
  [[nodiscard]] bool has_lasted(CauseKind cause, CausePlace place, TimePoint time) const;

 private:
  void extend(CauseKind cause, CausePlace place, TimePoint until);

  const TimePoint& now_;
  std::array<Duration, kCauseKinds> thresholds_{};
  std::vector<Entry> entries_;
};

}  // namespace lockstep::sim
