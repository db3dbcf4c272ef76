// The state of one stream. Only the implementation of Streams includes this.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/stream/read_only_savepoints.h"
#include "node/stream/step.h"
#include "node/stream/streams.h"

namespace lockstep::node {

inline constexpr Duration kStreamRetryPause = milliseconds(25);
// A read or a step that keeps failing is given up after this time, even if there is a leader.
inline constexpr Duration kStreamRetryTime = 2 * kLeaderWait;
// The limit for the records of all streams of a node.
inline constexpr std::size_t kAllRecordsBytesMax = std::size_t{64} << 20U;

inline StreamError write_in_read_only() {
  constexpr int kSqliteReadOnly = 8;
  return {StreamError::Kind::sql, sql::kWriteInReadOnly, kSqliteReadOnly};
}

inline StatementReply reply_of(sql::StatementOutcome outcome) {
  auto* const error = std::get_if<sql::SqlError>(&outcome.result.outcome);
  if (error == nullptr) return outcome;
  return std::unexpected(StreamError{StreamError::Kind::sql, std::move(error->text), error->code});
}

struct Streams::Stream {
  // As the client sees it.
  enum class Mode : std::uint8_t {
    autocommit,
    reading,  // In a transaction that has not written.
    writing,
    failed,  // The server has rolled the transaction back, and the client has not ended it.
  };
  // The statement in progress.
  struct Statement {
    std::string command;
    bool only_describes = false;
    sql::TransactionControl control = sql::TransactionControl::none;
    StatementFn done;
    TimePoint started;
    LookAheadFn look_ahead;
  };
  struct Request {
    StreamRequest given;
    TimePoint started;
    bool has_replied = false;          // To a statement.
    bool has_unsealed_commit = false;  // It waits for end_request() to join the key's entry.
    RequestEnd end = std::nullopt;
    RequestEndFn done = nullptr;  // Set by end_request().
    std::string response = {};    // To be stored with the key.
    // How many statements the next step may run ahead. It shrinks when they are sent in vain.
    std::size_t ahead_max = 256;
  };
  struct Snapshot {
    std::unique_ptr<sql::ReadSnapshot> connection;
    TimePoint since;
    LogIndex floor;  // The snapshot includes at least this entry.
    bool is_open = false;

    // Before its first read is submitted, it does not use the WAL.
    [[nodiscard]] bool is_in_use() const { return floor != LogIndex{}; }
  };
  // What the transaction has done so far. The members are those of Step.
  struct Record {
    sql::TransactionRecord transaction = {};
    std::size_t bytes = 0;
    bool is_complete = true;
    LogIndex seen = {};
    std::uint64_t last_step = 0;
    bool holds_writer = false;
    Term term = {};  // The leader of this term has a copy.
    Term reserved_in = {};
    TimePoint first_write = {};
  };
  // A step that is sent until its outcome is known.
  struct Sending {
    Step step;  // Without the record.
    bool may_commit = false;
    std::shared_ptr<sql::Demand> demand = std::make_shared<sql::Demand>();
    std::optional<StreamError> stop = {};  // Why the stream no longer wants it.
    Term term = {};                        // Of the last time that it was sent.
    bool needs_record = false;
    unsigned failures = 0;
    TimePoint first_failure = {};
  };
  // A statement that has run before the caller asked for it.
  struct Ahead {
    Blob command;
    StatementReply reply;
    bool follows_autocommit = false;
  };

  StreamId id = 0;
  Owner owner = {};
  TimePoint idle_since = {};
  sql::StreamState state = {};
  Mode mode = Mode::autocommit;
  TimePoint began = {};                     // The transaction.
  bool is_read_only = false;                // The transaction refuses writes.
  bool is_relayed = false;                  // Of the request that began the transaction.
  std::optional<StreamError> failure = {};  // In Mode::failed.
  bool is_failure_reported = false;
  std::optional<StreamError> closed = {};
  std::optional<Request> request = {};
  std::optional<Statement> statement = {};
  std::shared_ptr<sql::Demand> read = nullptr;  // While a read waits or runs.
  std::optional<Snapshot> snapshot = {};
  std::optional<Record> record = {};
  ReadOnlySavepoints savepoints = {};
  // This is a pointer so that a stream stays below 1 KiB, where malloc is much cheaper.
  std::unique_ptr<Sending> sending = nullptr;
  std::vector<Ahead> ahead = {};  // The next one is the last.

  [[nodiscard]] bool has_key() const { return request && request->given.key; }
  // The transaction has run on the writer, so all its further statements must.
  [[nodiscard]] bool has_written() const { return record && record->last_step != 0; }
  [[nodiscard]] bool in_live_transaction() const {
    return mode == Mode::reading || mode == Mode::writing;
  }
  void end_transaction() {
    mode = Mode::autocommit;
    savepoints.clear();
    state.pragmas.erase("defer_foreign_keys");
  }
};

}  // namespace lockstep::node
