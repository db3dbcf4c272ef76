// A client's write on the leader, from its arrival until it is executed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/outcome_texts.h"
#include "node/common/types.h"
#include "sql/stream/batched_statement.h"

namespace lockstep::node {

// Makes a Write a stream's claim on the executor (node/stream/step_server.h).
struct WriterHold {
  std::function<void()> granted;                 // Execution::run_held() may be called from now on.
  std::function<void(raft::Position)> proposed;  // The entry that commits it. May be empty.
  std::function<void()> wanted;                  // Another write has begun to wait for it.
  std::optional<wire::Receipt> receipt;          // For the entry that commits it.
};

// Makes a Write an autocommit statement of a stream, which shares a batch with other writes.
class StreamWrite {
 public:
  virtual ~StreamWrite() = default;
  // These two are called after its batch has been executed, for the entry that commits it.
  virtual std::optional<wire::Receipt> receipt() = 0;
  virtual void proposed(raft::Position at) = 0;

  sql::BatchedStatement statement;  // The executor's worker uses it while the batch runs.
};

struct Write {
  std::string command;
  AnswerFn done;
  std::shared_ptr<sql::Demand> client = {};  // Ends when the client disconnects. May be null.
  std::uint64_t id = 0;
  std::uint64_t bytes = 0;  // Of the command.
  TimePoint arrived = {};
  std::optional<Error> stop = {};         // Why it must not take effect any more.
  std::shared_ptr<WriterHold> hold = {};  // If set, `command` only shows what the stream is doing.
  std::optional<wire::AttemptId> attempt = {};
  std::shared_ptr<StreamWrite> stream = {};
  bool goes_first = false;  // No write may pass this hold.

  // A client that only closes its half of the connection still gets the result of a short write.
  [[nodiscard]] bool is_abandoned(TimePoint now) const {
    return client != nullptr && client->has_ended() && now - arrived >= milliseconds(100);
  }
};

inline Error refusal_error(raft::Refusal reason) {
  if (reason == raft::Refusal::transferring)
    return {Errc::refused, "leadership is being transferred"};
  return {Errc::not_leader, "not leader"};
}

// The errors of a write that is stopped. It has had no effect.
inline Error client_disconnected() {
  return {Errc::invalid, "the write was rolled back because its client disconnected"};
}
inline Error write_cancelled() {
  return {.code = Errc::invalid,
          .text = "the write was cancelled by an operator and rolled back",
          .reason = Reason::by_operator};
}

// Errc::busy and Errc::no_space can mean that the leader takes no writes at present, or that this
// write ran and found no memory or disk space. A forwarding node of release 0.6.0 or earlier
// recognizes the second kind by its suffix.
inline Error as_execution_failure(Error error) {
  error.failed_in_execution = error.code == Errc::busy || error.code == Errc::no_space;
  if (error.failed_in_execution) error.text += kFailedInExecution;
  return error;
}

}  // namespace lockstep::node
