// Runs a connection's requests for the program's threads: it locks the connection, calls the busy
// and progress handlers while it waits, and cancels a request on sqlite3_interrupt().
//
// Ruby can leave a handler with longjmp(), so the program's thread holds no lock during one, and
// the next request cancels the abandoned one. Between start() and the end of finish(), a caller
// must own no object that has a destructor.
//
// If a handler is likely to be called, the request runs on a thread of the library, where a jump
// loses nothing of it. Any other request runs on the program's thread, which is faster. It calls
// the busy handler only once it has met an outage, and a jump then leaks its memory.
//
// A busy handler that returns 0 does not end the wait. The request may have a place in the writer's
// queue, or may have committed, and SQLITE_BUSY would tell the program that it has had no effect.
#pragma once

#include <sqlite3.h>
#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <thread>

#include "request_thread.h"
#include "session.h"
#include "stop_event.h"

namespace lockstep::library {

class Caller {
 public:
  using Ticket = std::uint64_t;

  Caller(sqlite3* db, std::shared_ptr<Session> session);
  // Rolls back an open transaction. During an outage, it does not wait for an abandoned request.
  ~Caller();
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  // These take and release the connection's recursive mutex.
  void enter();
  void leave();
  // These two need no lock, and are safe in a signal handler.
  void interrupt() const { stop_->raise(); }
  [[nodiscard]] bool in_transaction() const { return in_transaction_; }

  // Throws std::system_error if the process has no descriptor or thread left.
  Ticket start(Request request);
  Response finish(Ticket ticket);
  // If that request is still under way, waits until its thread has taken the response, or cancels
  // it if the thread has abandoned it. During an outage, the next start() waits for its end.
  void settle(Ticket ticket);

  [[nodiscard]] const Session::State& state() const { return state_; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Pending {
    std::future<Session::Finished> result = {};  // It is not valid if finish() runs the request.
    std::thread::id thread = std::this_thread::get_id();
    client::Statement::Kind kind;
    bool may_wait_for_writer = false;
    Clock::time_point handler_called_at = Clock::now();
  };

  [[nodiscard]] bool is_pending(Ticket ticket) const { return pending_ && ticket == last_ticket_; }
  [[nodiscard]] bool may_wait_for_writer(const client::Statement& statement) const;
  template <class Call>
  int unlocked(Call call);
  Duration call_busy_handler(Ticket ticket, int& count);
  std::optional<Session::Finished> run_here(Ticket ticket);
  std::optional<Session::Finished> await(Ticket ticket);
  bool wait_for_result(Duration limit);
  bool cancel();
  void abandon();
  void check_process();
  void publish(const Session::State& state);

  sqlite3* const db_;
  const std::shared_ptr<Session> session_;
  int depth_ = 0;  // How often the mutex's holder has called enter().
  pid_t process_;
  const std::shared_ptr<StopEvent> stop_ = std::make_shared<StopEvent>();
  int stop_descriptor_ = -1;
  std::atomic<bool> in_transaction_ = false;
  Session::State state_;
  Ticket last_ticket_ = 0;
  RequestThread thread_;
  std::optional<Pending> pending_;
  std::optional<Request> request_;  // The one that finish() runs.
  Ticket abandoned_ticket_ = 0;
  Verdict abandoned_verdict_;
  bool is_orphan_ = false;  // The thread that used the session does not exist in this process.
};

}  // namespace lockstep::library
