#include "host/http/http_threads.h"

#include <pthread.h>

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <ranges>
#include <utility>

#include "host/runtime/loop.h"
#include "host/runtime/mailbox.h"
#include "host/runtime/out_of_memory.h"

namespace lockstep::host {
namespace {

// The server is busy if, in this window or the last, 100 requests each arrived while 4 others were
// in progress.
constexpr Duration kLoadWindow = milliseconds(100);
constexpr std::size_t kOverlappingRequests = 4;
constexpr unsigned kBusyOverlaps = 100;

}  // namespace

std::shared_ptr<HttpThreads> HttpThreads::start(Loop& loop, const HttpOptions& options,
                                                HttpClients::Handle handle) {
  std::shared_ptr<HttpThreads> self(new HttpThreads(options, std::move(handle)));
  self->all_.push_back(std::make_shared<HttpClients>(self, options, loop, nullptr));
  for (unsigned i = 0; i < options.io_threads; ++i) {
    self->all_.push_back(
        std::make_shared<HttpClients>(self, options, loop, std::make_unique<Loop>()));
    self->threads_.push_back(start_thread_or_exit([&io = self->all_.back()->loop.io()] {
      (void)::pthread_setname_np(::pthread_self(), "http");
      const auto keeps_running = boost::asio::make_work_guard(io);
      io.run();
    }));
  }
  return self;
}

std::shared_ptr<HttpClients> HttpThreads::next_io_thread() {
  return threads_.empty() ? nullptr : all_[1 + moves_++ % threads_.size()];
}

std::shared_ptr<HttpClients> HttpThreads::better_thread(const HttpClients& current) {
  const bool is_busy =
      current.options.offloads_under_load && is_busy_.load(std::memory_order_relaxed);
  if (current.is_on_raft_thread()) return is_busy ? next_io_thread() : nullptr;
  return is_busy ? nullptr : raft_thread();
}

void HttpThreads::begin_request(api::Request&& request, api::Responder&& responder) {
  const TimePoint now = raft_thread()->loop.now();
  if (const Duration length = now - window_start_; length >= kLoadWindow) {
    is_busy_.store(overlaps_ >= kBusyOverlaps * (length / kLoadWindow), std::memory_order_relaxed);
    window_start_ = now;
    overlaps_ = 0;
  }
  if (in_work_++ >= kOverlappingRequests && ++overlaps_ == kBusyOverlaps) is_busy_ = true;
  ++requests_;
  handle(std::move(request), std::move(responder));
}

std::uint64_t HttpThreads::unreserved_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& clients : all_) bytes += clients->unreserved_bytes();
  return bytes;
}

HttpClients& HttpThreads::most_crowded() const {
  return **std::ranges::max_element(all_, {}, &HttpClients::idle_and_all);
}

void HttpThreads::for_each(const std::function<void(HttpClients&)>& task) {
  for (const auto& clients : all_) {
    if (clients->is_on_raft_thread())
      task(*clients);
    else
      clients->from_raft->send([task, &target = *clients] { task(target); });
  }
}

void HttpThreads::drain(std::function<void()> drained) {
  drained_ = std::move(drained);
  undrained_ = all_.size();
  for_each([](HttpClients& clients) {
    clients.drain([&clients, threads = clients.threads] {
      auto count = [threads] {
        if (--threads->undrained_ == 0 && threads->drained_)
          std::exchange(threads->drained_, nullptr)();
      };
      clients.is_on_raft_thread() ? count() : clients.to_raft->send(std::move(count));
    });
  });
}

void HttpThreads::stop() {
  drained_ = nullptr;
  const auto on_io_threads = all_ | std::views::drop(1);
  for (const auto& clients : on_io_threads) clients->loop.stop();
  for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  for (const auto& clients : on_io_threads) {
    clients->from_raft->stop();
    clients->to_raft->stop();
  }
  for (const auto& clients : all_) clients->close_all();
  // The handlers of the cancelled operations own their connections.
  for (const auto& clients : on_io_threads) {
    clients->loop.drop_tasks();
    clients->loop.io().restart();
    clients->loop.io().poll();
  }
  all_.clear();
}

}  // namespace lockstep::host
