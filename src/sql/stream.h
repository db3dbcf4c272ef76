// The SQL side of streams. A stream is a client's session: a series of single statements that may
// form transactions, with its own PRAGMAs, TEMP objects and change counters. node/stream/streams.h
// decides where each statement runs. A Reader gets a StreamRead, and the Executor gets StreamWork.
//
// A statement is passed as a wire::Command of kind `request` with one statement. Positional
// parameters are bound in order. A name is bound with or without its prefix, and takes precedence.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/blob.h"
#include "base/instruments.h"
#include "sql/generated_key.h"
#include "sql/result.h"

namespace lockstep::sql {

using StreamId = std::uint64_t;
// SQLite's schema cookie. A stream is told only that of a committed schema, because another schema
// can get the cookie of one that is undone. No committed cookie repeats within a cluster.
using SchemaVersion = std::uint32_t;

inline constexpr char kWriteInReadOnly[] = "attempt to write in a read-only transaction";

inline bool is_constraint_error(const SqlError& error) {
  constexpr unsigned kSqliteConstraint = 19;
  return (static_cast<unsigned>(error.code) & 0xffU) == kSqliteConstraint;
}

// What a stream carries from one statement to the next.
struct StreamState {
  std::optional<bool> foreign_keys = {};            // nullopt: the cluster's setting applies.
  std::map<std::string, std::string> pragmas = {};  // The last value of each, by name.
  Counters counters = {};                           // last_insert_rowid() and changes().
  std::int64_t total_changes = 0;
  // The stream has TEMP objects or attached databases, so the executor keeps a connection for it.
  bool has_connection = false;
};

// With Column::table, the stored column that a result column shows.
struct ColumnOrigin {
  std::string database;
  std::string column;
};

struct StatementDescription {
  std::vector<std::optional<std::string>> parameters;  // Their names, with the prefix.
  Columns columns;
  bool is_explain = false;
  bool is_read_only = false;
  // One for each column, and nullopt for an expression. Empty if the leader has not sent them.
  std::vector<std::optional<ColumnOrigin>> origins = {};
};

struct StatementOutcome {
  StatementResult result = {};  // Rows, an SqlError, or neither.
  // `rows_affected` is 0 unless the statement is an INSERT, UPDATE or DELETE.
  Counters counters = {};
  std::optional<StatementDescription> description = {};  // If it was only described.
};

// A reading connection that stays in one read transaction across statements, on any read worker.
// It keeps the WAL from restarting meanwhile. It must not be touched while a read uses it, and the
// Database outlives it.
class ReadSnapshot {
 public:
  ReadSnapshot();
  ~ReadSnapshot();
  ReadSnapshot(const ReadSnapshot&) = delete;
  ReadSnapshot& operator=(const ReadSnapshot&) = delete;

  // Ends the transaction, without I/O. The next read that uses the object begins a new one.
  void end();

  struct Parts;
  [[nodiscard]] Parts& parts() { return *parts_; }

 private:
  std::unique_ptr<Parts> parts_;
};

// A statement for a Reader (Asker::stream_read). The query's result is empty if the statement ran.
struct StreamRead {
  StreamState state;                 // The reader updates it.
  ReadSnapshot* snapshot = nullptr;  // Null: the statement is a transaction of its own.
  bool only_describes = false;
  bool has_quoting_pragmas = false;  // The cluster has wire::kQuotingVersion.

  // The reader sets the rest.
  std::optional<StatementOutcome> outcome = {};
  bool needs_writer = false;  // It would change something, and did not run.
  std::uint64_t digest = 0;   // Of the outcome, if there is a snapshot.
  std::optional<SchemaVersion> schema_version = {};
};

// A statement that has run, with all that is needed to run it again and to compare the outcomes.
struct RecordedStatement {
  Blob command;
  wire::Stamp stamp = {};
  std::uint64_t digest = 0;
  GeneratedKeys keys = {};
  bool is_read = false;  // It ran on a snapshot, before the transaction's first write.
};

// A transaction as a value. If every statement has the same outcome when it is repeated, the
// transaction is the same as one that began then.
struct TransactionRecord {
  StreamState start = {};  // The stream's state at the first write.
  bool begins = false;     // The BEGIN is not among the statements.
  std::vector<RecordedStatement> statements = {};
};

// A statement for the writer. The executor stamps a copy of the command.
struct StreamStatement {
  Blob command;
  wire::Stamp stamp = {};
};

// A hash of a table's name and of a row's key. A collision costs only time.
using RowId = std::uint64_t;

// An update or a deletion by a concurrent transaction. Only its first kChangedRowsMax are known.
struct ChangedRow {
  RowId row = 0;
  std::uint64_t change = 0;  // A hash of the old and new values.

  friend bool operator==(const ChangedRow&, const ChangedRow&) = default;
};
inline constexpr Tunable<std::size_t> kChangedRowsMax{"locked_rows_max", 32};

// A job suspends its open transaction if its statements stay within these bounds.
struct Suspension {
  std::uint64_t cost_max = 0;
  Repeatable worst = Repeatable::freely;
  std::vector<RowId> hot_rows = {};  // Sorted. The transaction must not have changed any.
};

// Rows that other transactions have changed. If a new statement changes one, the job is undone and
// its transaction is suspended, unless it exceeds `cost_max` or cannot be repeated freely.
struct LockedRows {
  std::vector<RowId> rows = {};  // Sorted.
  std::uint64_t cost_max = 0;
};

// One job of the stream that holds the executor. Its parts are done in this order.
struct StreamWork {
  StreamId stream = 0;
  StreamState state = {};
  wire::Stamp stamp = {};       // For what is not a statement.
  GeneratedKeys reserved = {};  // See Executor::reserve_keys().
  // Stamped commands with an idempotency key and no statement. If either key is known, everything
  // that the stream has done with the executor is undone. Empty: there is none.
  std::string key_command = {};
  std::uint64_t key_digest = 0;
  std::string fence_command = {};
  // Only in the first job. It replaces `state`.
  std::optional<TransactionRecord> repeat = {};
  // The reads in `repeat` had their recorded outcomes at this index. Zero: that is not known.
  LogIndex reads_valid_at = {};
  // Likewise only in the first job. The transaction may be repeated with its old rowids and times,
  // so it must not depend on their order (docs/internals/transactions.md).
  bool is_concurrent = false;
  LockedRows locked = {};
  // The job ends after one that fails, returns many rows, or leaves the stream in another state
  // than `expects_transaction` says.
  std::vector<StreamStatement> statements = {};
  bool expects_transaction = false;
  bool only_describes = false;
  bool is_read_only = false;         // The transaction refuses statements that write.
  bool has_quoting_pragmas = false;  // See StreamRead.
  bool has_failure_digests = false;  // The cluster has wire::kFailureDigestVersion.
  // The stream keeps the executor even outside a transaction, so that more joins the same entry.
  bool keeps_writer = false;
  std::optional<Suspension> suspension = {};
  std::optional<CommandResult> remember = {};  // Is stored with the key, in the same entry.
  bool stores_fence = false;                   // The fence's key is stored, and not looked for.
  bool is_observed = false;                    // See StreamProgress::observed.
  // The statements are the rest of the key's request, after this many. If the job ends outside a
  // transaction, has not rolled one back, and has short outcomes, it stores those with the key and
  // commits, despite `keeps_writer` (sql/idempotency/stored_outcomes.h).
  std::optional<std::uint32_t> ends_request = {};
  // If the job would then commit no page, it stores nothing and releases the executor instead.
  bool may_commit_empty = false;
  bool wants_schema_version = false;  // See StreamProgress::schema_version.
};

struct ExecutedStatement {
  StatementOutcome outcome = {};
  std::uint64_t digest = 0;
  GeneratedKeys keys = {};
  bool uses_stamp = false;  // It has read the clock or drawn a random number.
};

// For the simulator's oracles: a stamped command that has run, and the rowids that it generated.
struct ObservedStatement {
  std::string command;
  GeneratedKeys keys = {};
};

struct StreamProgress {
  enum class Writer : std::uint8_t {
    held,       // The stream must send more work, or abandon the executor.
    released,   // Its transaction was rolled back, and there is nothing to seal.
    suspended,  // Likewise, but the transaction is still open for its client.
    sealing,    // Seal entries as after a batch. The outcome is confirmed when they are applied.
  };
  Writer writer = Writer::held;
  StreamState state = {};
  std::vector<ExecutedStatement> executed = {};  // The first of StreamWork::statements.
  bool in_transaction = false;
  // Of all statements of the job, including the repeated ones.
  std::uint64_t cost = 0;
  Repeatable repeatable = Repeatable::freely;
  bool reads_clock = false;
  // The statement of the transaction's record that had another outcome, or with `is_overtaken` the
  // one that inserted into a table which was then overtaken and scanned.
  std::optional<std::size_t> conflict = {};
  bool is_overtaken = false;
  // That statement's error if it lacked disk space or memory, for which no other write is to blame.
  std::string shortage = {};
  std::vector<ChangedRow> rows = {};        // Of a concurrent transaction, from its beginning.
  std::optional<RowId> locked_row = {};     // The job was undone because of StreamWork::locked.
  std::optional<CommandResult> known = {};  // What the lookup of the key found.
  bool is_fenced = false;
  bool is_empty_commit = false;  // It commits at most its key. See StreamWork::may_commit_empty.
  // After the last statement, if that schema is committed and no private object can hide a table.
  std::optional<SchemaVersion> schema_version = {};
  // Without the reads from a snapshot. A failed statement is listed only for a constraint error,
  // because OR FAIL keeps changes.
  std::vector<ObservedStatement> observed = {};
  std::vector<std::string> warnings = {};  // For the node's log.
};

}  // namespace lockstep::sql
