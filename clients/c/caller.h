// Runs a connection's requests for the program's threads: it locks the connection, calls the busy
// and progress handlers while it waits, and cancels a request on sqlite3_interrupt().
//
// Ruby can leave a handler with longjmp(). So if a handler may be called, the request runs on a
// thread of the library, and the program's thread holds no lock during the handler. The next
// request then cancels the abandoned one. Between start() and the end of finish(), a caller must
// own no object that has a destructor.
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

#include "session.h"

namespace lockstep::library {

class Caller {
 public:
  using Ticket = std::uint64_t;

  // Throws std::system_error if the process has no descriptor left.
  Caller(sqlite3* db, std::shared_ptr<Session> session);
  // Rolls back an open transaction.
  ~Caller();
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  // These take and release the connection's recursive mutex.
  void enter();
  void leave();
  // These two need no lock, and are safe in a signal handler.
  void interrupt() const;
  [[nodiscard]] bool in_transaction() const { return in_transaction_; }

  Ticket start(Request request);
  Response finish(Ticket ticket);
  // If that request is still under way, waits until its thread has taken the response, or cancels
  // it if the thread has abandoned it.
  void settle(Ticket ticket);

  [[nodiscard]] const Session::State& state() const { return state_; }

 private:
  using Clock = std::chrono::steady_clock;
  struct Pending {
    std::future<Response> response;
    std::thread::id thread;
    bool may_wait_for_writer = false;
    Clock::time_point handler_called_at;
  };

  [[nodiscard]] bool is_pending(Ticket ticket) const { return pending_ && ticket == last_ticket_; }
  [[nodiscard]] bool may_wait_for_writer(const client::Statement& statement) const;
  template <class Call>
  int unlocked(Call call);
  void await(Ticket ticket);
  void abandon();
  void check_process();
  void publish_state();

  sqlite3* const db_;
  const std::shared_ptr<Session> session_;
  int depth_ = 0;  // How often the mutex's holder has called enter().
  std::atomic<pid_t> process_;
  std::atomic<int> stop_ = -1;  // An eventfd.
  std::atomic<bool> in_transaction_ = false;
  Session::State state_;
  Ticket last_ticket_ = 0;
  std::optional<Pending> pending_;
  std::optional<Response> response_;  // That of the last ticket, until finish() takes it.
  Ticket abandoned_ticket_ = 0;
  Verdict abandoned_verdict_;
  bool is_orphan_ = false;  // The thread that used the session does not exist in this process.
};

}  // namespace lockstep::library
