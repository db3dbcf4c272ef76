// The executor's SQLite connection, with what is prepared on it. It executes the requests of one
// batch into the top layer of the overlay, and keeps their idempotency keys and captured changes
// in the same layer.
// Executor's worker only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "sql/changes/change_capture.h"
#include "sql/changes/change_log.h"
#include "sql/changes/host_statement.h"
#include "sql/engine/request_size.h"
#include "sql/exec/connection.h"
#include "sql/exec/counters.h"
#include "sql/exec/request_runner.h"
#include "sql/exec/table_versions.h"
#include "sql/executor.h"
#include "sql/idempotency/deletion.h"
#include "sql/idempotency/keyed_answers.h"
#include "sql/pages/overlay.h"
#include "sql/pages/rollback_journal.h"
#include "sql/restore/uploads.h"
#include "sql/stream/overtaken_tables.h"
#include "sql/stream/row_changes.h"
#include "sql/vfs/virtual_file.h"

namespace lockstep::sql {

// After a failure the session must be destroyed, and the top layer of the overlay cleared.
class WriteSession {
 public:
  // What outlives a session.
  struct Context {
    DatabaseFiles& files;
    const DatabaseOptions& options;
    Overlay& overlay;
    Interruption& interruption;
    Uploads& uploads;
    std::optional<KeyIndex>& key_index;
    ChangeBuffer& changes;
    const GeneratedKeys& reserved_keys;
    TableVersions& versions;
  };
  // What a request needs to know of its batch, and adds to it.
  struct Batch {
    LogIndex at;
    wire::Room room;
    std::vector<std::int64_t> key_rows = {};      // The rows that store `at`.
    std::optional<std::int64_t> change_row = {};  // Likewise, in the change log.
    WallTime stamp = {};                          // Of the last request.
    std::vector<std::string> warnings = {};
    bool changed_keys = false;
    bool rolled_back = false;
  };

  static Result<std::unique_ptr<WriteSession>> open(const Context& context, CounterState counters);

  [[nodiscard]] CounterState counters() const { return counters_of(connection_->handle()); }
  [[nodiscard]] bool in_transaction() const { return connection_->in_transaction(); }
  [[nodiscard]] RequestSize& request_size() { return request_size_; }
  Result<bool> can_share(const wire::Command& command);
  // Commits the shared transaction if the command cannot run in it, and applies the settings.
  // Precondition: the `pragmas` can be kept (sql/stream/batched_statement.h), or leave_stream()
  // follows.
  Status prepare_for(const wire::Command& command, bool shares, const wire::Room& room,
                     const PragmaValues& pragmas = {});
  // Runs a request, after prepare_for(). If it `shares`, its transaction may stay open. Returns
  // nullopt if the shared transaction had to be rolled back; the request must then run without
  // sharing. `may_postpone`: Executor::postpone() applies to it.
  Result<std::optional<CommandResult>> run(const WriteRequest& request,
                                           const wire::Command& command, bool shares,
                                           bool may_postpone, Batch& batch);
  // See sql/exec/computed_indexes.h. Adds a sentence to `warnings` for each stale index.
  Status refresh_indexes(std::vector<std::string>& warnings);
  // Commits the shared transaction, if one is open.
  Status commit();
  // Writes the batch's captured changes, and commits if it did. Call it after the last request.
  Status store_changes(Batch& batch);
  // Makes the batch's idempotency keys and changes name another log index.
  Status move_keys(Batch& batch, LogIndex at);
  // Makes readers load the statistics that ANALYZE has written.
  Status announce_statistics();

  // For streams (write_session_stream.cc).
  // Gives the connection the stream's settings, and begins its transaction if its record does.
  Status enter_stream(const StreamWork& work, const wire::Room& room);
  // Unless `to_store` is null, the result is also an error if there is no room for that answer.
  Result<std::optional<CommandResult>> find_stream_key(const std::string& command,
                                                       std::uint64_t digest,
                                                       const CommandResult* to_store = nullptr);
  // Runs the statements of `work.repeat`, up to the first that has another outcome.
  Status repeat(const StreamWork& work, StreamProgress& progress, Batch& batch);
  // Runs a statement of `work`, and appends it to `progress.executed`. It may also set
  // `progress.conflict` or `progress.locked_row`.
  Status run_for_stream(const StreamStatement& statement, const StreamWork& work,
                        StreamProgress& progress, Batch& batch);
  // Sets `progress.schema_version` if the schema that the connection sees now may be named.
  Status note_schema_version(StreamProgress& progress);
  Status roll_back();
  // The rest needs a connection that is in no transaction.
  bool take_changed_statistics() { return connection_->authorizer().take_changed_statistics(); }
  // Whether the connection has TEMP objects or attached databases.
  Result<bool> has_private_objects();
  // The stream runs no more statements until it enters again. If it may have private objects, this
  // removes its settings, under which SQLite might reject the schema that the next calls load.
  Status end_statements();
  // Removes the stream's settings, except those that the next prepare_for() or enter_stream()
  // replaces, and restores the counters of rqlite's endpoints.
  Status leave_stream(CounterState counters);
  // Between these two, other sessions may change the overlay. `is_undone`: the top layer is
  // dropped meanwhile.
  Status set_aside(bool is_undone);
  Status take_back();
  // Stores `result` with the command's idempotency key, and leaves a transaction open. The caller
  // has checked the room, so this may exceed the disk quota.
  Status remember(const wire::Command& command, std::uint64_t digest, const CommandResult& result,
                  Batch& batch);

 private:
  explicit WriteSession(const Context& context);
  Status connect(CounterState counters);
  Status set_up_extensions(const wire::Command& command);
  Status begin();
  // Calls `work` so that the request can be cancelled, and postponed if it may be.
  template <class Work>
  auto interruptibly(const WriteRequest& request, Duration timeout, bool may_postpone, Work work);
  Status undo_shared();
  // run() for a statement of a stream (write_session_batched.cc).
  Result<std::optional<CommandResult>> run_batched(const WriteRequest& request,
                                                   const wire::Command& command, bool shares,
                                                   bool may_postpone, Batch& batch);
  Result<bool> look_up_keys(BatchedStatement& statement, const wire::Command& key);
  Result<std::optional<CommandResult>> find_key(const wire::Command& command, std::uint64_t digest,
                                                bool frees_space);
  // Whether the command is a deletion (deletion.h) or a write queue's fence, near the disk quota.
  [[nodiscard]] bool may_need_reserve(const wire::Command& command) const;
  Status make_key_table(bool may_exceed_quota);
  Status store_key(const wire::Command& command, std::uint64_t digest, const CommandResult& result,
                   bool may_exceed_quota, Batch& batch);
  // Calls `work`, which writes to the table of keys. If `lifts`, the disk quota does not apply.
  template <class Work>
  Status beyond_quota(bool lifts, Work work);
  Result<std::optional<CommandResult>> carry_out(const wire::Command& command, ClusterId cluster,
                                                 bool shares, const Batch& batch);
  Result<CommandResult> upload(const wire::Command& command, ClusterId cluster, const Batch& batch);
  Result<ExecutedStatement> run_traced(const Blob& command, const wire::Stamp& stamp,
                                       RequestRunner::StreamMode mode, bool is_observed,
                                       StreamProgress& progress, Batch& batch);
  void note_concurrency(StreamProgress& progress) const;
  [[nodiscard]] bool needs_new_connection() const;
  Status reset_connection();
  Status ignore_references_to_keys();

  const Context context_;
  RollbackJournal journal_;
  VirtualFile file_;
  RequestSize request_size_;
  std::unique_ptr<Connection> connection_;
  std::optional<ChangeCapture> capture_;  // Absent if changes are not captured.
  std::optional<ChangeLog> change_log_;
  std::optional<RequestRunner> runner_;
  std::optional<KeyedAnswers> keys_;
  std::optional<HostStatement> schema_cookie_;  // Unlike the overlay, it sees an open transaction.
  std::optional<std::uint32_t> pages_max_;      // As last set on the connection.
  bool has_set_up_extensions_ = false;          // On this connection.
  bool can_keep_settings_ = true;               // Those of the stream that has the connection.
  CounterState counters_at_begin_;              // Of the shared transaction.
  // What the stream that has the connection has run. Absent unless it entered near the disk quota.
  std::optional<Deletion> deletion_;
  // Present while the stream that has the connection is concurrent.
  struct Concurrent {
    RowChanges changes;
    OvertakenTables overtaken = {};
  };
  std::optional<Concurrent> concurrent_;
};

template <class Work>
auto WriteSession::interruptibly(const WriteRequest& request, Duration timeout, bool may_postpone,
                                 Work work) {
  Interruption& interruption = context_.interruption;
  interruption.begin(timeout, request.demand);
  if (!may_postpone) interruption.keep();
  auto result = work();
  const bool is_interrupted = interruption.asked() || interruption.is_put_off();
  interruption.end();
  const bool is_final = !result && is_storage_failure(result.error());
  if (is_interrupted && !is_final) result = fail(Errc::cancelled, "the write was interrupted");
  return result;
}

// Whether the command replaces the whole database.
bool replaces_database(const wire::Command& command);

}  // namespace lockstep::sql
