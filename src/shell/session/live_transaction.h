// An interactive transaction on a Hrana stream (docs/guide/transactions.md), for statements that a
// person types. Each statement runs at once. If the stream is lost, the transaction refuses further
// statements until it is ended, so that the rest of a pasted text does not commit piece by piece.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "shell/session/session.h"
#include "shell/util/kind.h"

namespace lockstep::shell {

class LiveTransaction {
 public:
  // `session` outlives it. `foreign_keys` is the shell's last PRAGMA foreign_keys, if any.
  LiveTransaction(Session& session, std::optional<bool> foreign_keys)
      : session_(session), foreign_keys_(foreign_keys) {}

  // Runs a statement, of which the first must begin the transaction, and shows `results` what comes
  // back, including an SQL error. Errc::not_found: the node does not speak Hrana.
  Status run(const std::string& sql, Kind kind, Results& results);
  [[nodiscard]] bool is_open() const { return is_open_; }
  // Sends a request if the last one is a while ago, so that the node's idle limit does not pass.
  void keep_alive();
  // Rolls back what is not committed.
  void close();

 private:
  // Returns the results of `requests`, which is a JSON list without its brackets.
  Result<Json> send(std::string_view requests, const client::Patience& patience,
                    bool commits = false);

  Session& session_;
  const std::optional<bool> foreign_keys_;
  bool is_open_ = false;
  std::optional<std::string> baton_;
  std::optional<std::string> lost_;  // Why the stream is gone.
  std::chrono::steady_clock::time_point last_response_;
};

}  // namespace lockstep::shell
