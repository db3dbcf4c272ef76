// The remote half of a connection: a stream, with the library's rule for failed transactions.
//
// A transaction that the cluster has lost stays open until ROLLBACK or a successful BEGIN, even if
// it failed at COMMIT. Programs repeat a busy COMMIT, and drivers skip it if no transaction is
// open, so the second attempt would otherwise seem to succeed.
//
// A session touches none of SQLite's handles, so any thread can run its requests, one at a time.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <mutex>
#include <optional>
#include <string>

#include "client/stream/stream.h"
#include "database.h"
#include "path_guard.h"
#include "request.h"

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

  // Sends no request.
  Session(Database& database, bool is_read_only);

  // The request is cancelled once the descriptor `stop` is readable.
  Response run(const Request& request, int stop);
  // The program never sees the last response. A transaction that the request has begun is rolled
  // back, and an earlier one fails.
  void discard_response();
  void close() noexcept;
  [[nodiscard]] State state();

  // These may be called during a request.
  [[nodiscard]] bool is_in_use() { return !std::unique_lock(mutex_, std::try_to_lock); }
  [[nodiscard]] bool needs_rollback_at_exit() const;
  void end_at_exit();

 private:
  Response run_checked(const Request& request);
  Response run_admitted(const Request& request);
  Response send(const client::Statement& statement);
  void fail_transaction(std::string cause);
  void note_state();
  [[nodiscard]] bool is_open() const { return stream_.state() != client::Stream::State::idle; }

  Database& database_;
  std::mutex mutex_;  // It keeps the rollback at exit apart from the program's requests.
  client::Stream stream_;
  client::CallOptions options_;
  PathGuard guard_;
  std::optional<std::string> failure_;  // Why the transaction has failed.
  bool was_in_transaction_ = false;     // Before the last request.
  bool is_broken_ = false;              // An exception has left the stream in an unknown state.
  int access_ = SQLITE_TXN_NONE;
  std::atomic<pid_t> transaction_process_ = 0;
};

}  // namespace lockstep::library
