// ArchiveTarget is the place that a node archives to. It outlives the nodes of a process, so it
// also holds the archiver's settings and status. Event-loop thread only.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/instruments.h"
#include "base/time.h"
#include "env/object_store.h"
#include "node/common/key_watch.h"

namespace lockstep::node {

// One each to encode the log, upload the log, upload a base, inspect, and delete. The short jobs
// for marks and keys share them.
inline constexpr std::size_t kArchiveWorkers = 5;
// The longest wait of ArchiveTarget::drain.
inline constexpr Duration kArchiveDrainLimit = seconds(10);
// The wait in use. A seed may shorten it.
inline constexpr Tunable<Duration> kArchiveDrainTimeout{"archive_drain_timeout",
                                                        kArchiveDrainLimit};

struct ArchivePolicy {
  Duration interval = seconds(1);  // Between uploads of the log.
  Duration base_interval = std::chrono::hours(6);
  Duration retention = std::chrono::hours(24);
  std::uint32_t part_pages = 1024;  // The size of one object of a base.
  // Reading, encoding, encrypting and sending hold several copies of an object at a time.
  std::uint64_t log_object_bytes = 2U << 20U;
  // The most log that waits for the archive, however large the disk is.
  std::uint64_t backlog_bytes_max = UINT64_MAX;
};

struct ArchiveStatus {
  bool active = false;  // This node leads. The next seven fields are empty otherwise.
  std::string history;
  LogIndex archived;                      // The last entry that the target has.
  std::optional<WallTime> pending_since;  // When the oldest entry that it lacks was applied.
  std::uint64_t backlog_bytes = 0;        // An estimate of the log that it lacks.
  std::optional<WallTime> base_time;      // Of the newest complete base of the history.
  // The unbroken period that ends with the last archived entry.
  std::optional<WallTime> restorable_from;
  std::optional<WallTime> restorable_until;
  std::string error;    // What is wrong at present.
  std::string warning;  // Another cluster uses the same place, or a key is missing.
  KeyReport keys;       // Only the leader knows which keys are used.
  std::uint64_t failures = 0;
  std::uint64_t bases = 0;
  std::uint64_t gaps = 0;  // How often a period was found that cannot be restored.
};

class ArchiveTarget {
 public:
  // `workers` has kArchiveWorkers workers, and outlives this object.
  ArchiveTarget(env::StoreWorkers& workers_in, std::string prefix_in, ArchivePolicy policy_in)
      : workers(workers_in), prefix(std::move(prefix_in)), policy(policy_in) {}

  env::StoreWorkers& workers;
  std::string prefix;  // Of all keys. It ends with a slash.
  ArchivePolicy policy;
  ArchiveStatus status;  // The archiver writes it.
  // A graceful stop calls this to upload the entries that no other node will upload. `done` runs in
  // a later task, unless the node is destroyed first. It is null while no node runs.
  std::function<void(std::function<void()> done)> drain;
};

}  // namespace lockstep::node
