#include "host/disk/deferred_writes.h"

#include <algorithm>
#include <utility>

namespace lockstep::host {

bool DeferredWrites::defer(env::ByteRange written, std::uint64_t cost) {
  const std::lock_guard lock(mutex_);
  cost_ += cost;
  if (cost_ > limit_) return false;
  begin_ = begin_ == end_ ? written.offset : std::min(begin_, written.offset);
  end_ = std::max(end_, written.offset + written.bytes);
  return true;
}

env::ByteRange DeferredWrites::take() {
  const std::lock_guard lock(mutex_);
  const std::uint64_t begin = std::exchange(begin_, 0);
  return {.offset = begin, .bytes = std::exchange(end_, 0) - begin};
}

env::ByteRange DeferredWrites::take_for_sync() {
  const env::ByteRange range = take();
  const std::lock_guard lock(mutex_);
  cost_ = 0;
  return range;
}

}  // namespace lockstep::host
