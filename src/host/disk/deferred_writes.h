// Tracks what a file has left in the system's cache instead of sending it to the disk as it is
// written. The WAL and temporary files do that, so that a large write does not wait for the disk
// twice. The system would later flush such a backlog at once and delay the log's syncs, so the
// backlog has a limit, and the file flushes it in portions. Any thread.
#pragma once

#include <cstdint>
#include <mutex>

#include "env/disk.h"

namespace lockstep::host {

class DeferredWrites {
 public:
  explicit DeferredWrites(std::uint64_t limit) : limit_(limit) {}

  // Adds a write to the backlog. Returns false, and adds nothing, if the limit has been exceeded
  // since the last sync. `cost` is what the write means for the disk, in bytes.
  bool defer(env::ByteRange written, std::uint64_t cost);
  // Empties the backlog, and returns a range of the file that covers it.
  env::ByteRange take();
  // The same before a sync, after which writes are deferred again.
  env::ByteRange take_for_sync();

 private:
  const std::uint64_t limit_;
  std::mutex mutex_;
  std::uint64_t begin_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t cost_ = 0;  // Since the last sync.
};

}  // namespace lockstep::host
