// The requests, results and errors of node/stream/streams.h.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/outcome.h"
#include "base/time.h"
#include "node/read/read_session.h"
#include "node/stream/ticket.h"
#include "sql/stream.h"
#include "sql/util/lane_locks.h"

namespace lockstep::node {

using sql::StreamId;

inline constexpr int kSqliteBusySnapshot = 517;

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
    claim_refused,  // The request has run nothing. The stream is closed.
  };
  Kind kind = Kind::sql;
  std::string text = {};
  int sqlite_code = 0;           // Extended. 0 if there is none.
  bool is_transient = false;     // The cause, such as a leadership transfer, is about to pass.
  Reason reason = Reason::none;  // It is not encoded, and travels in a header (step_link.cc).

  // SQLite has found no memory or disk space.
  [[nodiscard]] bool is_shortage() const {
    constexpr int kNoMemory = 7;
    constexpr int kFull = 13;
    return sqlite_code == kNoMemory || sqlite_code == kFull;
  }
};

// The result of an outcome is never an sql::SqlError.
using StatementReply = std::expected<sql::StatementOutcome, StreamError>;
using StatementFn = std::move_only_function<void(StatementReply)>;

// Returns the first of the commands that the caller would execute after the current one, if each of
// them succeeded and left the stream in the given state. It may return fewer, or none.
struct LookAhead {
  bool is_autocommit = false;
  std::size_t statements_max = 0;
  std::size_t bytes_max = 0;
};
using LookAheadFn = std::move_only_function<std::vector<std::string>(const LookAhead&)>;

// The HTTP headers from which another node can tell the user.
using Credentials = std::vector<std::pair<std::string, std::string>>;

struct IdempotencyKey {
  std::string key;           // 1 to wire::kKeyBytesMax bytes.
  std::uint64_t digest = 0;  // Equal for the same request sent again.
};

// What a request asks of the leader in each step. A leader of release 0.5.0 ignores it.
struct StepOptions {
  bool own_commit = false;      // An autocommit write shares its entry with no other request.
  bool origins = false;         // A description has the origins of its columns.
  bool tickets = false;         // An open transaction gets tickets and stamps (ticket.h).
  bool empty_commit = false;    // A COMMIT that has changed nothing need not store its key.
  bool schema_version = false;  // See Streams::schema_version().
};

struct StreamRequest {
  std::shared_ptr<sql::Demand> client = nullptr;  // If it ends, the stream is closed.
  std::optional<IdempotencyKey> key = {};
  // If not, a statement that needs the writer fails. This counts only while this node leads.
  // Another leader decides from the credentials.
  bool may_write = true;
  Credentials credentials = {};
  // If not zero, the request has this many statements, and none runs after one has failed. The
  // caller can make its response from their outcomes, so a key may store those instead.
  std::uint32_t chain_length = 0;
  bool is_relayed = false;  // A node that cannot own streams has passed it to this leader.
  // Null unless the client names a read level. The stream tells it what each statement has shown.
  std::shared_ptr<ReadSession> read_session = nullptr;
  StepOptions step_options = {};
  // The request opens its stream, and begins to repeat the transaction of this ticket.
  std::optional<Ticket> claim = {};
  bool wants_fixed_time = false;  // For each transaction that the request starts with BEGIN.
};

enum class ClaimResult : std::uint8_t { accepted, stale, owner_alive, not_open };
using ClaimCounts = std::array<std::uint64_t, 4>;  // By ClaimResult.

// What the first attempt of a request has stored with its key.
struct StoredResponse {
  std::string bytes;  // For a chain they may be the outcomes (sql/idempotency/stored_outcomes.h).
  std::optional<sql::StreamState> state = {};  // That of its stream afterwards, if it is known.
};

// It holds nullopt if the request was not carried out before. An error replaces the results of all
// statements of the request.
using RequestEnd = std::expected<std::optional<StoredResponse>, StreamError>;
using RequestEndFn = std::move_only_function<void(RequestEnd)>;

struct StreamsStatus {
  // The stream that holds the writer.
  struct Writer {
    StreamId stream = 0;
    std::uint64_t write_id = 0;  // For Node::cancel_write().
    std::string user;
    std::string client;
    Duration age{};
    Duration idle{};             // Zero during a statement.
    std::string sql;             // The beginning of its last statement.
    bool is_repeatable = false;  // It would survive a change of leader.
  };
  // A statement whose outcome differed when its transaction was repeated.
  struct Conflict {
    std::string sql;  // Its beginning.
    std::uint64_t count = 0;
    Duration age{};  // Of the last conflict.
    bool keeps_writer = false;
  };
  // By their cause.
  struct Suspensions {
    std::uint64_t other_write = 0;
    std::uint64_t idle = 0;
    std::uint64_t silent_owner = 0;
  };
  // A stream that is in a transaction or has a request.
  struct Active {
    Duration age{};   // Of the transaction if there is one, and otherwise of the request.
    Duration idle{};  // Zero during a request.
  };

  // Of this node as the leader, for the streams of all nodes. Counters begin when it is opened.
  std::optional<Writer> writer = {};
  std::size_t waiting_for_writer = 0;
  std::size_t suspended = 0;
  Suspensions suspensions = {};
  std::uint64_t repeats = 0;
  ClaimCounts claims = {};
  std::uint64_t empty_commits = 0;
  std::vector<Conflict> conflicts = {};  // At most 100, the most frequent first.

  // Of the streams that this node owns.
  std::size_t open = 0;
  std::size_t read_transactions = 0;
  std::size_t in_transaction = 0;
  std::vector<Active> active = {};
  // Their steps, and all other requests, for which this node awaits another node's reply.
  std::size_t forwarded = 0;
  // Explicit transactions since the node was opened, by how they ended.
  struct Ended {
    std::uint64_t committed = 0;
    std::uint64_t rolled_back = 0;  // By their client or by SQLite.
    std::uint64_t conflicts = 0;
    std::uint64_t timed_out = 0;
    std::uint64_t aborted = 0;
    std::uint64_t unknown = 0;
  } ended = {};
  // Reads that asked for the level `session` since the node was opened, by the level that they got.
  struct SessionReads {
    std::uint64_t session = 0;
    std::uint64_t linearizable = 0;
  } session_reads = {};
};

}  // namespace lockstep::node
