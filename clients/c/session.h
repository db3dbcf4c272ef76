// The remote half of a connection: a stream, and the checks that each statement must pass.
//
// A session touches none of SQLite's handles, so any thread can run its requests, one at a time. A
// request that begins while another one is waiting abandons that one (see request_waiter.h).
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <thread>

#include "client/stream/stream.h"
#include "database.h"
#include "own_names.h"
#include "path_guard.h"
#include "quoting.h"
#include "request.h"
#include "request_waiter.h"
#include "transaction.h"

namespace lockstep::library {

class Session {
 public:
  // What a driver may ask between two statements.
  struct State {
    bool in_transaction = false;
    int access = SQLITE_TXN_NONE;
    bool has_objects = false;
    client::Counters counters;
  };
  struct Finished {
    Response response;
    State state;
  };

  // Sends no request.
  Session(Database& database, bool is_read_only);

  // The request is cancelled once the descriptor `stop` is readable. `busy` may be empty.
  Finished run(const Request& request, int stop, BusyCall busy = {});
  // The program never sees the last response. A transaction that the request has begun is rolled
  // back, and an earlier one fails.
  State discard_response(bool was_in_transaction);
  void close() noexcept;

  // These may be called during a request.
  [[nodiscard]] bool is_in_use();
  [[nodiscard]] bool is_in_outage() const { return outage_.is_on; }
  // Sends an empty request if the session has TEMP objects and has been idle for `idle`. Returns
  // whether it has such objects.
  bool keep_objects_alive(Duration idle);
  // The server holds a transaction or TEMP objects for this process.
  [[nodiscard]] bool needs_end_at_exit() const;
  // It waits for the request of any thread but `exiting`.
  void end_at_exit(std::thread::id exiting);

 private:
  void perform(BusyCall busy, const std::function<void(RequestWaiter&)>& work);
  void take_over(RequestWaiter& waiting);
  Response run_checked(const Request& request);
  Response run_guarded(const Request& request);
  Response run_admitted(const Request& request);
  Response send(const client::Statement& statement);
  Verdict send_all(std::span<const client::Statement> statements,
                   const client::Stream::Receiver& receiver);
  void fail_transaction(std::string cause);
  State note_state();
  [[nodiscard]] bool is_open() const { return stream_.state() != client::Stream::State::idle; }

  Database& database_;
  Outage& outage_;
  std::mutex mutex_;
  std::shared_ptr<RequestWaiter> waiter_;  // That of the request that has not returned, or null.
  client::Stream stream_;
  client::CallOptions options_;
  PathGuard guard_;
  Quoting quoting_;
  NameGuard names_;
  Transaction transaction_;
  bool may_commit_ = false;  // The current or last statement could end its transaction.
  bool is_broken_ = false;   // An exception has left the stream in an unknown state.
  int access_ = SQLITE_TXN_NONE;
  std::chrono::steady_clock::time_point used_at_;
  std::atomic<pid_t> holding_process_ = 0;
};

}  // namespace lockstep::library
