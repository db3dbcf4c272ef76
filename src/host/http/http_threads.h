// HttpThreads spreads the connections of one HTTP server over the Raft thread and the I/O threads.
//
// A quiet server keeps them on the Raft thread, where a request needs no thread switch. While many
// requests overlap, each connection moves to an I/O thread before its next request, and it returns
// when the load ends. A connection also moves there to stream a large response. The I/O threads do
// the socket calls, TLS and HTTP; the handler always runs on the Raft thread.
//
// The methods belong to the Raft thread unless they say otherwise.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "host/http/http_clients.h"
#include "host/http/http_outlet.h"

namespace lockstep::host {

class HttpThreads {
 public:
  // `loop` is the Raft thread's. The object lives at least until stop().
  static std::shared_ptr<HttpThreads> start(Loop& loop, const HttpOptions& options,
                                            HttpClients::Handle handle);

  [[nodiscard]] const std::shared_ptr<HttpClients>& raft_thread() const { return all_.front(); }
  // Returns the I/O threads in turn, or null if there is none.
  std::shared_ptr<HttpClients> next_io_thread();
  // Returns where an idle connection of `current` should move, or null. On `current`'s thread.
  std::shared_ptr<HttpClients> better_thread(const HttpClients& current);

  // Passes a request to the handler. Its responder must call end_request().
  void begin_request(api::Request&& request, api::Responder&& responder);
  void end_request() { --in_work_; }
  [[nodiscard]] std::uint64_t requests() const { return requests_; }
  [[nodiscard]] std::uint64_t unreserved_bytes() const;

  // Returns the thread with the most idle connections, or else with the most connections.
  [[nodiscard]] HttpClients& most_crowded() const;
  // Runs `task` for every thread's connections: now for the Raft thread, and soon for the others.
  void for_each(const std::function<void(HttpClients&)>& task);
  // See HttpServer::drain().
  void drain(std::function<void()> drained);
  // Joins the I/O threads and closes every connection.
  void stop();

  HttpClients::Handle handle;
  std::atomic<std::size_t> connections = 0;  // Open sockets. Any thread.
  std::atomic<bool> keeps_alive = true;      // See HttpServer::end_keep_alive(). Any thread.
  const std::shared_ptr<SpoolSpace> spool;   // Any thread.

 private:
  HttpThreads(const HttpOptions& options, HttpClients::Handle the_handler)
      : handle(std::move(the_handler)), spool(std::make_shared<SpoolSpace>(options.spool)) {}

  std::vector<std::shared_ptr<HttpClients>> all_;  // The Raft thread's come first.
  std::vector<std::thread> threads_;
  std::size_t moves_ = 0;
  std::uint64_t requests_ = 0;
  std::size_t in_work_ = 0;
  TimePoint window_start_{};
  unsigned overlaps_ = 0;  // In the current window.
  std::atomic<bool> is_busy_ = false;
  std::size_t undrained_ = 0;
  std::function<void()> drained_;
};

}  // namespace lockstep::host
