// The SQL side of streams. A stream is a client's session: a series of single statements that may
// form transactions, with its own PRAGMAs, TEMP objects and change counters. node/stream/streams.h
// decides where each statement runs. A Reader gets a StreamRead, and the Executor gets StreamWork.
//
// A statement is passed as a wire::Command of kind `request` with one statement. Positional
// parameters are bound in order. A name is bound with or without its prefix, and takes precedence.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/result.h"

namespace lockstep::sql {

using StreamId = std::uint64_t;

inline constexpr char kWriteInReadOnly[] = "attempt to write in a read-only transaction";

// What a stream carries from one statement to the next.
struct StreamState {
  std::optional<bool> foreign_keys = {};            // nullopt: the cluster's setting applies.
  std::map<std::string, std::string> pragmas = {};  // The last value of each, by name.
  Counters counters = {};                           // last_insert_rowid() and changes().
  std::int64_t total_changes = 0;
  // The stream has TEMP objects or attached databases, so the executor keeps a connection for it.
  bool has_connection = false;
};

struct StatementDescription {
  std::vector<std::optional<std::string>> parameters;  // Their names, with the prefix.
  Columns columns;
  bool is_explain = false;
  bool is_read_only = false;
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

  // The reader sets the rest.
  std::optional<StatementOutcome> outcome = {};
  bool needs_writer = false;  // It would change something, and did not run.
  std::uint64_t digest = 0;   // Of the outcome, if there is a snapshot.
};

// A statement that a transaction ran on its snapshot, stamped, and the digest of its outcome.
struct RecordedRead {
  std::string command;
  std::uint64_t digest = 0;
};

// One job of the stream that holds the executor. Its parts are done in this order.
struct StreamWork {
  StreamId stream = 0;
  StreamState state = {};
  // A stamped command with an idempotency key and no statement, and the digest of its request.
  std::string key_command = {};
  std::uint64_t key_digest = 0;
  // If the key is known, everything that the stream has done with the executor is undone.
  bool looks_up_key = false;
  // Begins a transaction, and runs these again. Each must have the same outcome as before.
  std::optional<std::vector<RecordedRead>> upgrade = {};
  std::string command = {};  // Stamped. Empty: there is no statement.
  bool only_describes = false;
  bool is_read_only = false;  // The transaction refuses statements that write.
  // The stream keeps the executor even outside a transaction, so that more joins the same entry.
  bool keeps_writer = false;
  std::optional<CommandResult> remember = {};  // Is stored with the key, in the same entry.
};

struct StreamProgress {
  enum class Writer : std::uint8_t {
    held,      // The stream must send more work, or abandon the executor.
    released,  // Its transaction was rolled back, and there is nothing to seal.
    sealing,   // Seal entries as after a batch. The outcome is confirmed when they are applied.
  };
  Writer writer = Writer::held;
  StreamState state = {};
  StatementOutcome outcome = {};
  bool in_transaction = false;
  bool has_conflict = false;                // A read of `upgrade` had another outcome.
  std::optional<CommandResult> known = {};  // What the lookup of the key found.
  std::vector<std::string> warnings = {};   // For the node's log.
};

}  // namespace lockstep::sql
