// HttpOutlet: the way of a long answer from the lane that makes it to the connection that it goes
// to. The lane waits while there is much that the client has not taken: so long answers cost little
// memory, however many there are, and however slow their clients.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "api/handler.h"

namespace lockstep::host {

class Loop;

class HttpOutlet final : public api::Outlet, public std::enable_shared_from_this<HttpOutlet> {
 public:
  // `arrived` is called on the strand thread when there is something to take().
  HttpOutlet(Loop& loop, std::function<void()> arrived);

  void begin(api::Response head) override;
  bool put(std::string piece) override;
  bool has_room() override;
  void close() override;

  // The rest is the strand's. Something was put into it; or nothing ever was, and something may be.
  [[nodiscard]] bool has_begun() const { return begun_; }
  [[nodiscard]] bool is_unused() const { return !begun_ && !closed_; }
  struct Load {
    std::optional<api::Response> head;  // the first time
    std::string bytes;
  };
  // All that has arrived and was not taken.
  Load take();

 private:
  Loop& loop_;
  const std::function<void()> arrived_;
  std::mutex mutex_;
  std::condition_variable taken_;
  std::optional<api::Response> head_;
  std::string bytes_;
  bool told_ = false;  // arrived_ is going to be called
  // Set with the mutex.
  std::atomic<bool> begun_ = false;
  std::atomic<bool> closed_ = false;
};

}  // namespace lockstep::host
