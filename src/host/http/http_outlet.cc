#include "host/http/http_outlet.h"

#include <utility>

#include "host/runtime/job_watch.h"
#include "host/runtime/loop.h"

namespace lockstep::host {
namespace {

// With this much waiting the lane waits, too.
constexpr std::size_t kWaitingBytesMax = 256u << 10;

}  // namespace

HttpOutlet::HttpOutlet(Loop& loop, std::function<void()> arrived)
    : loop_(loop), arrived_(std::move(arrived)) {}

void HttpOutlet::begin(api::Response head) {
  const std::lock_guard lock(mutex_);
  head_ = std::move(head);
  begun_ = true;
}

bool HttpOutlet::put(std::string piece) {
  const JobWatch::Sends sends;
  std::unique_lock lock(mutex_);
  taken_.wait(lock, [this] { return closed_ || bytes_.size() < kWaitingBytesMax; });
  if (closed_) return false;
  if (bytes_.empty()) {
    bytes_ = std::move(piece);
  } else {
    bytes_ += piece;
  }
  if (std::exchange(told_, true)) return true;
  lock.unlock();
  loop_.post_from_any_thread([self = shared_from_this()] {
    {
      const std::lock_guard held(self->mutex_);
      self->told_ = false;
    }
    self->arrived_();
  });
  return true;
}

bool HttpOutlet::has_room() {
  const std::lock_guard lock(mutex_);
  return closed_ || bytes_.size() < kWaitingBytesMax;
}

void HttpOutlet::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  taken_.notify_all();
}

HttpOutlet::Load HttpOutlet::take() {
  Load load;
  {
    const std::lock_guard lock(mutex_);
    load = {.head = std::exchange(head_, std::nullopt), .bytes = std::exchange(bytes_, {})};
  }
  taken_.notify_all();
  return load;
}

}  // namespace lockstep::host
