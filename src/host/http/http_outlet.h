// HttpOutlet carries a large response from the worker that produces it to its connection. What the
// client has not read yet goes to a temporary file, so a slow client holds neither the worker nor
// its read transaction. The worker waits for the client only if the spool is at one of its limits.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "api/http/message.h"
#include "host/http/http_options.h"

namespace lockstep::host {

class Loop;

// What the spool files of one server occupy. Any thread.
struct SpoolSpace {
  const SpoolOptions options;
  std::atomic<std::size_t> files = 0;
  std::atomic<std::uint64_t> bytes = 0;
};

class HttpOutlet final : public api::Outlet, public std::enable_shared_from_this<HttpOutlet> {
 public:
  // It keeps less than this in memory, and then one more piece.
  static constexpr std::size_t kMemoryBytes = 256u << 10;

  explicit HttpOutlet(std::shared_ptr<SpoolSpace> space) : space_(std::move(space)) {}

  void begin(api::Response head) override;
  bool put(std::string piece) override;
  bool has_room() override;
  void close() override;

  // The other methods belong to the connection's thread.
  // From now on `arrived` is called on `loop` when there is something to take(), and the previous
  // listener is not called any more. Both may be null.
  void listen(Loop* loop, std::function<void()> arrived);
  [[nodiscard]] bool has_begun() const { return begun_; }
  [[nodiscard]] bool is_unused() const { return !begun_ && !closed_; }
  struct Load {
    std::optional<api::Response> head;  // It comes with the first bytes.
    std::string bytes;
  };
  // Returns the next bytes, or none if all have been taken. Fails if the file cannot be read.
  Result<Load> take();
  // Closes the outlet and deletes the file.
  void discard();

 private:
  struct Spool;
  [[nodiscard]] bool fits_in_memory() const;
  bool spool(std::unique_lock<std::mutex>& lock, const std::string& piece);

  const std::shared_ptr<SpoolSpace> space_;
  std::mutex mutex_;  // It is never held during disk I/O.
  std::condition_variable taken_;
  std::optional<api::Response> head_;
  std::string bytes_;             // They come before those of the file.
  std::shared_ptr<Spool> spool_;  // Null while nothing is spooled.
  Loop* loop_ = nullptr;
  std::function<void()> arrived_;
  bool is_announced_ = false;  // The listener will take() without another call.
  // These change only under the mutex.
  std::atomic<unsigned> listener_ = 0;
  std::atomic<bool> begun_ = false;
  std::atomic<bool> closed_ = false;
};

}  // namespace lockstep::host
