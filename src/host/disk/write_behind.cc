#include "host/disk/write_behind.h"

#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

namespace lockstep::host {
namespace {

// If no file of this process is synced during so many bytes, nothing is waiting for the disk, and
// longer portions are twice as fast.
constexpr std::uint64_t kAloneBytes = std::uint64_t{32} << 20U;
constexpr std::uint64_t kLonePortionBytes = std::uint64_t{8} << 20U;
// What a write that does not follow the previous one costs a disk, in sequential bytes.
constexpr std::uint64_t kSeekBytes = std::uint64_t{28} << 10U;

std::atomic<std::uint64_t>& syncs_begun() {
  constinit static std::atomic<std::uint64_t> count = 0;
  return count;
}

}  // namespace

int WriteBehind::after_write(env::ByteRange written) {
  const std::uint64_t cost = written.bytes + (written.offset == end_ ? 0 : kSeekBytes);
  end_ = written.offset + written.bytes;
  if (deferred_) {
    if (deferred_->defer(written, cost)) return 0;
    if (const int error = flush(deferred_->take()); error != 0) return error;
  }
  behind_ += cost;
  return behind_ < portion_ ? 0 : send_portion({}, SYNC_FILE_RANGE_WAIT_BEFORE);
}

int WriteBehind::before_sync() {
  const env::ByteRange backlog = deferred_ ? deferred_->take_for_sync() : env::ByteRange{};
  const int error = backlog.bytes > kPortionBytes ? flush(backlog) : 0;
  behind_ = 0;
  portion_ = kPortionBytes;
  syncs_begun().fetch_add(1, std::memory_order_relaxed);
  return error;
}

int WriteBehind::flush(env::ByteRange range) {
  for (std::uint64_t done = 0; done < range.bytes;) {
    const env::ByteRange part{.offset = range.offset + done,
                              .bytes = std::min(portion_, range.bytes - done)};
    if (const int error = send_portion(part, SYNC_FILE_RANGE_WAIT_AFTER); error != 0) return error;
    done += part.bytes;
  }
  return 0;
}

// An empty range means the whole file. `wait` chooses between the previous portion and this one.
int WriteBehind::send_portion(env::ByteRange range, unsigned wait) {
  behind_ = 0;
  const std::uint64_t syncs = syncs_begun().load(std::memory_order_relaxed);
  const bool is_alone = std::exchange(syncs_seen_, syncs) == syncs;
  alone_bytes_ = is_alone ? alone_bytes_ + portion_ : 0;
  portion_ = alone_bytes_ < kAloneBytes ? kPortionBytes : kLonePortionBytes;
  while (::sync_file_range(fd_, static_cast<off_t>(range.offset), static_cast<off_t>(range.bytes),
                           wait | unsigned{SYNC_FILE_RANGE_WRITE}) != 0)
    if (errno != EINTR) return errno == ENOSYS ? 0 : errno;
  return 0;
}

}  // namespace lockstep::host
