// Sends what one handle has written to the disk in portions, each after the one before, so that the
// sync of any file finds little in front of it. It makes nothing durable. Its functions return 0 or
// an errno, which a later sync of the handle does not report again. One thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>

#include "env/disk.h"
#include "host/disk/deferred_writes.h"

namespace lockstep::host {

class WriteBehind {
 public:
  // The log's sync waits for at most two portions, instead of all that a checkpoint has written.
  static constexpr std::uint64_t kPortionBytes = std::uint64_t{256} << 10U;

  // `deferred` is null, or shared by all handles of the file.
  WriteBehind(int fd, std::shared_ptr<DeferredWrites> deferred)
      : fd_(fd), deferred_(std::move(deferred)) {}

  int after_write(env::ByteRange written);
  int before_sync();

 private:
  int flush(env::ByteRange range);
  int send_portion(env::ByteRange range, unsigned wait);

  const int fd_;
  const std::shared_ptr<DeferredWrites> deferred_;
  std::uint64_t end_ = 0;     // Of the last write.
  std::uint64_t behind_ = 0;  // Since the last portion or sync.
  std::uint64_t portion_ = kPortionBytes;
  std::uint64_t syncs_seen_ = 0;   // At the last portion.
  std::uint64_t alone_bytes_ = 0;  // Written since any file began a sync.
};

}  // namespace lockstep::host
