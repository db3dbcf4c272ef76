// ArchiveTarget is the archiver's view of an object store. The server implements it in
// host/archive/, and the simulator with injected faults. It outlives the nodes of a process, so it
// also holds the archiver's settings and status. Event-loop thread only.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"

namespace lockstep::node {

struct ArchivePolicy {
  Duration interval = seconds(1);  // Between uploads of the log, and between retries.
  Duration base_interval = std::chrono::hours(6);
  Duration retention = std::chrono::hours(24);
  std::uint32_t part_pages = 1024;  // The size of one object of a base.
  std::uint64_t log_object_bytes = 4U << 20U;
};

struct ArchiveStatus {
  bool active = false;  // This node leads. The next five fields are empty otherwise.
  std::string history;
  LogIndex archived;                      // The last entry that the target has.
  std::optional<WallTime> pending_since;  // When the oldest entry that it lacks was applied.
  std::optional<WallTime> base_time;      // Of the newest complete base of the history.
  std::string error;                      // Why requests fail at present.
  std::uint64_t failures = 0;
  std::uint64_t bases = 0;
  std::uint64_t gaps = 0;  // How often the previous history could not be continued.
};

// Each `done` runs at most once, in a later task. A request that fails may still take effect, also
// later. A reader sees an object whole or not at all.
class ArchiveTarget {
 public:
  using Names = Result<std::vector<std::string>>;
  // Encodes an object. It owns its input, and may run on any thread.
  using Content = std::function<std::string()>;

  virtual ~ArchiveTarget() = default;
  virtual void put(std::string name, Content content, std::function<void(Status)> done) = 0;
  virtual void list(std::string prefix, std::function<void(Names)> done) = 0;
  virtual void get(std::string name, std::function<void(Result<std::string>)> done) = 0;
  // Succeeds if the object does not exist.
  virtual void remove(std::string name, std::function<void(Status)> done) = 0;

  ArchivePolicy policy;
  ArchiveStatus status;  // The archiver writes it.
};

}  // namespace lockstep::node
