// The requests, results and errors of node/stream/streams.h.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/time.h"
#include "sql/stream.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

using sql::StreamId;

struct StreamError {
  enum class Kind : std::uint8_t {
    sql,   // The statement failed. The transaction is as SQLite leaves it.
    busy,  // The statement did not run, and nothing changed. It may be sent again.
    // These three have rolled back the statement and its transaction, which may be run again.
    conflict,   // Another transaction changed what this one had read.
    timed_out,  // The transaction reached its idle or total limit.
    aborted,    // Any other cause, such as a change of leader or a full disk.
    unknown,    // The commit may or may not take effect. The stream is closed.
    closed,     // The stream is closed, and the statement did not run or was rolled back.
    key_taken,  // The idempotency key belongs to another request. The stream is closed.
    // The idempotency key is known. The stream is closed, and end_request() has the response,
    // or this error if the response was too long to store.
    repeated,
  };
  Kind kind = Kind::sql;
  std::string text;
  int sqlite_code = 0;        // Extended. 0 if there is none.
  bool is_transient = false;  // The cause, such as a leadership transfer, is about to pass.
};

// The result of an outcome is never an sql::SqlError.
using StatementReply = std::expected<sql::StatementOutcome, StreamError>;
using StatementFn = std::move_only_function<void(StatementReply)>;

struct IdempotencyKey {
  std::string key;           // 1 to wire::kKeyBytesMax bytes.
  std::uint64_t digest = 0;  // Equal for the same request sent again.
};

struct StreamRequest {
  std::shared_ptr<sql::Demand> client = nullptr;  // If it ends, the stream is closed.
  std::optional<IdempotencyKey> key = {};
  bool may_write = true;  // If not, a statement that would take the writer fails.
};

// The response that the key's request had the first time, or nullopt if it was not carried out
// before. An error replaces the results of all statements of the request.
using RequestEnd = std::expected<std::optional<std::string>, StreamError>;
using RequestEndFn = std::move_only_function<void(RequestEnd)>;

struct StreamsStatus {
  // The stream that holds the writer.
  struct Writer {
    StreamId stream = 0;
    std::uint64_t write_id = 0;  // For Node::cancel_write().
    std::string user;
    std::string client;
    Duration age{};
    Duration idle{};  // Zero during a request.
    std::string sql;  // The beginning of its last statement.
  };
  std::optional<Writer> writer;
  std::size_t open = 0;
  std::size_t read_transactions = 0;
  std::size_t waiting_for_writer = 0;
  // Explicit transactions since the node was opened, by how they ended.
  struct Ended {
    std::uint64_t committed = 0;
    std::uint64_t rolled_back = 0;  // By their client or by SQLite.
    std::uint64_t conflicts = 0;
    std::uint64_t timed_out = 0;
    std::uint64_t aborted = 0;
    std::uint64_t unknown = 0;
  } ended;
};

}  // namespace lockstep::node
