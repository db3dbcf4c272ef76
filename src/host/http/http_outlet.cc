#include "host/http/http_outlet.h"

#include <algorithm>
#include <utility>

#include "host/runtime/loop.h"
#include "host/store/spool_file.h"

namespace lockstep::host {
namespace {

// A client that reads a piece within this time is fast enough to be served without a file.
constexpr Duration kFastClientTime = milliseconds(5);

}  // namespace

struct HttpOutlet::Spool {
  explicit Spool(std::shared_ptr<SpoolSpace> shared)
      : space(std::move(shared)),
        is_allowed(space->files++ < space->options.files_max),
        file(space->options.directory) {}
  ~Spool() {
    space->bytes -= charged;
    --space->files;
  }
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;

  // The spool files together take at most a quarter of the free disk space.
  bool append(const std::string& piece) {
    charged += piece.size();
    const std::uint64_t total = space->bytes += piece.size();
    return is_allowed && charged <= space->options.file_bytes_max &&
           total <= space->options.total_bytes_max && file.append(piece, 3 * total).has_value();
  }

  const std::shared_ptr<SpoolSpace> space;
  const bool is_allowed;
  SpoolFile file;
  std::uint64_t charged = 0;
  // The outlet's mutex guards the rest.
  std::uint64_t written = 0;
  std::uint64_t taken = 0;
  bool is_writing = false;
};

void HttpOutlet::begin(api::Response head) {
  const std::lock_guard lock(mutex_);
  head_ = std::move(head);
  begun_ = true;
}

bool HttpOutlet::fits_in_memory() const {
  return closed_ || (!spool_ && bytes_.size() < kMemoryBytes);
}

bool HttpOutlet::put(std::string piece) {
  std::unique_lock lock(mutex_);
  const auto fits = [this] { return fits_in_memory(); };
  if (!spool_) taken_.wait_for(lock, kFastClientTime, fits);
  if (fits() || !spool(lock, piece)) {
    taken_.wait(lock, fits);
    if (closed_) return false;
    if (bytes_.empty())
      bytes_ = std::move(piece);
    else
      bytes_ += piece;
  }
  if (loop_ == nullptr || std::exchange(is_announced_, true)) return true;
  Loop& loop = *loop_;
  auto announce = [self = shared_from_this(), listener = listener_.load(), arrived = arrived_] {
    if (self->listener_ == listener) arrived();
  };
  lock.unlock();
  loop.post_from_any_thread(std::move(announce));
  return true;
}

// Returns false if the piece was not spooled. The file then gets no more, and goes once it is read.
bool HttpOutlet::spool(std::unique_lock<std::mutex>& lock, const std::string& piece) {
  if (!spool_) spool_ = std::make_shared<Spool>(space_);
  std::shared_ptr<Spool> spool = spool_;
  spool->is_writing = true;
  lock.unlock();
  const bool is_written = spool->append(piece);
  lock.lock();
  spool->is_writing = false;
  if (is_written) spool->written += piece.size();
  if (spool->taken == spool->written) spool_.reset();
  if (!spool_) {
    lock.unlock();
    spool.reset();
    lock.lock();
  }
  return is_written && !closed_;
}

bool HttpOutlet::has_room() {
  const std::lock_guard lock(mutex_);
  return fits_in_memory();
}

void HttpOutlet::close() {
  const std::lock_guard lock(mutex_);
  closed_ = true;
  taken_.notify_all();
}

void HttpOutlet::listen(Loop* loop, std::function<void()> arrived) {
  const std::lock_guard lock(mutex_);
  ++listener_;
  loop_ = loop;
  arrived_ = std::move(arrived);
}

Result<HttpOutlet::Load> HttpOutlet::take() {
  std::shared_ptr<Spool> spool;
  std::unique_lock lock(mutex_);
  Load load{.head = {}, .bytes = std::exchange(bytes_, {})};
  std::uint64_t offset = 0;
  std::size_t size = 0;
  if (load.bytes.empty() && spool_) {
    spool = spool_;
    offset = spool->taken;
    size = std::min<std::uint64_t>(spool->written - offset, kMemoryBytes);
    spool->taken += size;
    if (spool->taken == spool->written && !spool->is_writing) spool_.reset();
  }
  is_announced_ = !load.bytes.empty() || size > 0;
  if (is_announced_) load.head = std::exchange(head_, std::nullopt);
  lock.unlock();
  taken_.notify_all();
  if (size == 0) return load;
  TRY_ASSIGN(load.bytes, spool->file.read(offset, size));
  return load;
}

void HttpOutlet::discard() {
  close();
  std::unique_lock lock(mutex_);
  const auto spool = std::move(spool_);
  lock.unlock();
}

}  // namespace lockstep::host
