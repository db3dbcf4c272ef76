// Commits a script's transaction. It goes as one request with an idempotency key, so that it takes
// the writer only once it has arrived, and has one time on older nodes too. It runs on the stream
// if it needs the stream's state or exceeds a limit of requests or of a proxy
// (docs/reference/shell.md).
#pragma once

#include <cstdint>
#include <optional>

#include "shell/session/session.h"
#include "shell/sql/connection.h"
#include "shell/sql/framed_request.h"
#include "shell/sql/kept_results.h"
#include "shell/sql/script_transaction.h"

namespace lockstep::shell {

class Committer {
 public:
  // The arguments outlive it. Precondition: Connection::prepare() has returned true for the
  // transaction's statements, and `objects` are those of the stream.
  Committer(Session& session, Connection& connection, const ScriptTransaction& transaction,
            const TempObjects& objects)
      : session_(session), connection_(connection), transaction_(transaction), objects_(objects) {}

  // Prints the results and reports the errors.
  void run();

 private:
  // What has become of an attempt. One that gives way has changed and printed nothing.
  enum class Attempt : std::uint8_t { done, gave_way };

  [[nodiscard]] bool is_small() const;
  [[nodiscard]] bool needs_stream() const;
  [[nodiscard]] bool could_lose_rows() const;
  bool has_countable_changes();
  void run_reads();
  Attempt try_request();
  Attempt deliver_rows();
  Attempt try_out(KeptResults& results, bool& is_passed);
  Attempt send_statements(KeptResults* trial);
  Attempt send_text();
  [[nodiscard]] FramedRequest request_with_statements() const;
  [[nodiscard]] OnProxyLimit on_proxy_limit() const;
  [[nodiscard]] CounterWrite counters_to_set() const;
  void note_effects(const FramedRequest& request);
  Attempt report(Error error);

  Session& session_;
  Connection& connection_;
  const ScriptTransaction& transaction_;
  const TempObjects& objects_;
  bool is_last_attempt_ = false;  // It must not give way.
  bool is_stopped_by_proxy_ = false;
};

}  // namespace lockstep::shell
