// The state of one stream. Only the implementation of Streams includes this.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/stream/streams.h"

namespace lockstep::node {

inline StreamError write_in_read_only() {
  constexpr int kSqliteReadOnly = 8;
  return {StreamError::Kind::sql, sql::kWriteInReadOnly, kSqliteReadOnly};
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
  };
  struct Request {
    StreamRequest given;
    bool has_looked_up_key = false;
    bool has_unsealed_commit = false;  // It waits for end_request() to join the key's entry.
    RequestEnd end = std::nullopt;
    RequestEndFn done = nullptr;               // Set by end_request().
    std::optional<std::string> response = {};  // To be stored with the key.
  };
  struct Snapshot {
    std::unique_ptr<sql::ReadSnapshot> connection;
    TimePoint since;
    LogIndex floor;  // The snapshot includes at least this entry.
    bool is_open = false;

    // Before its first read is submitted, it does not use the WAL.
    [[nodiscard]] bool is_in_use() const { return floor != LogIndex{}; }
  };
  // The reads of a transaction that has not written.
  struct Reads {
    LogIndex floor;
    std::vector<sql::RecordedRead> recorded = {};
    std::size_t bytes = 0;
    bool is_complete = true;
  };
  struct Writer {
    enum class Phase : std::uint8_t { waiting, holding, ending };
    Phase phase = Phase::waiting;
    std::uint64_t write_id = 0;
    TimePoint since = {};
    std::string sql = {};
    std::optional<sql::StreamProgress> last = {};  // Of the job that ended the hold.
    std::optional<StreamError> stop = {};          // Why the stream gave the writer up.
    std::vector<std::string> commands = {};        // Only for StreamOptions::observer.
  };

  StreamId id = 0;
  Owner owner;
  TimePoint idle_since;
  sql::StreamState state = {};
  Mode mode = Mode::autocommit;
  bool is_read_only = false;                // The transaction refuses writes.
  std::optional<StreamError> failure = {};  // In Mode::failed.
  std::optional<StreamError> closed = {};
  std::optional<Request> request = {};
  std::optional<Statement> statement = {};
  std::shared_ptr<sql::Demand> read = nullptr;  // While a read waits or runs.
  std::optional<Snapshot> snapshot = {};
  std::optional<Reads> reads = {};
  std::optional<Writer> writer = {};

  [[nodiscard]] bool has_key() const { return request && request->given.key; }
  [[nodiscard]] bool in_live_transaction() const {
    return mode == Mode::reading || mode == Mode::writing;
  }
};

}  // namespace lockstep::node
