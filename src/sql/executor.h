// The executor runs SQL writes on the leader and turns them into log entries of page diffs
// (wire/page_entry.h). It reads the applied database plus the pages of its own entries that are not
// applied yet. It never changes the database, so it can be destroyed at any time.
//
// The caller executes a batch, then seals entries until one commits, proposing each in order. It
// must destroy the executor if a sealed entry does not enter the log. The results of a batch may be
// revealed only after the batch's last entry has been applied (docs/internals/replication.md).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/instruments.h"
#include "base/result.h"
#include "base/time.h"
#include "sql/result.h"
#include "sql/stream.h"
#include "sql/util/lane_locks.h"
#include "wire/command.h"

namespace lockstep::sql {

struct BatchedStatement;

struct WriteRequest {
  std::string_view command;  // A stamped wire::Command.
  Demand* demand = nullptr;  // Ending it cancels the request. May be null.
  // If set, the command is a stream's (sql/stream/batched_statement.h). Its result is then empty.
  BatchedStatement* statement = nullptr;
};

struct ExecutedBatch {
  // The results of the first requests, possibly of none. The other requests had no effect.
  std::vector<CommandResult> results;
  std::uint64_t result_bytes = 0;          // Their approximate size in memory.
  std::vector<std::string> warnings = {};  // For the node's log.
  bool holds_uploads = false;              // See Executor::age_uploads().
};

struct SealedEntry {
  std::string payload;
  std::uint64_t diffs = 0;
  bool commits = false;
  // The transaction stores its own log index with an idempotency key or with captured changes. If
  // the entry cannot get the index that it was sealed for, propose it after
  // wire::clear_commit_flag() and seal again.
  bool needs_index = false;
};

// Errc::corrupt and Errc::io are final for the whole database, from any function.
class Executor {
 public:
  virtual ~Executor() = default;

  // These eight, and destruction, belong to the execute worker.
  // Later batches generate rowids above these, which are sorted by table.
  virtual void reserve_keys(GeneratedKeys highest) = 0;
  // Executes a prefix of `requests`. An empty batch rebuilds the indexes that another version of
  // SQLite has left stale (sql/exec/computed_indexes.h). `at` is the index that the next entry is
  // expected to get, and `room` is the disk quota. A user's SQL error is a result. A failure that
  // is not final concerns the first request only: it was undone, stored no idempotency key, and
  // there is nothing to seal. Errc::cancelled: its Demand ended. Errc::no_space, Errc::busy: it
  // found no disk space or no memory. Errc::not_leader: the executor is out of date.
  virtual Result<ExecutedBatch> execute(std::span<const WriteRequest> requests, LogIndex at,
                                        const wire::Room& room) = 0;
  // Does a job of a stream (sql/stream.h). From its first job until one ends otherwise than with
  // Writer::held, the stream holds the executor, and no batch or other stream may be executed.
  // After a failure, the stream has been abandoned. The errors are those of execute(), and
  // Errc::over_quota, Errc::refused if capture failed, and Errc::not_found for a stream whose
  // connection is gone.
  virtual Result<StreamProgress> execute_stream(const StreamWork& work, Demand* demand, LogIndex at,
                                                const wire::Room& room) = 0;
  // Undoes what the stream that holds the executor has done, and drops its TEMP objects.
  virtual void abandon_stream() = 0;
  // Drops the TEMP objects of a stream that does not hold the executor.
  virtual void close_stream(StreamId stream) = 0;
  // Returns the batch's next entry, for index `at`. After a failure, destroy the executor.
  virtual Result<SealedEntry> seal(LogIndex at) = 0;
  // Frees the memory and temporary files of transactions that have been applied.
  virtual void release_applied() = 0;
  // Call this every kUploadAgeInterval while uploads are held, to drop abandoned ones. Returns
  // whether any is left.
  virtual bool age_uploads() = 0;
  static constexpr Tunable<Duration> kUploadAgeInterval{"upload_age_interval", seconds(10)};

  // The rest may be called from any thread.
  // If so, an empty batch must come first, to start the change log (sql/changes/change_log.h).
  [[nodiscard]] virtual bool captures_changes() const = 0;
  // The position in its batch of the request that is running or ran last.
  [[nodiscard]] virtual std::size_t position() const = 0;
  // A worker has no clock. While a batch runs, call this every few milliseconds for `db_timeout`.
  virtual void tell_time(TimePoint now) = 0;
  // No further request of the running batch starts.
  virtual void end_batch() = 0;
  // Undoes the running request and ends the batch before it, unless it is the first.
  virtual void postpone() = 0;
  // Cancels the running request and all later ones.
  virtual void retire() = 0;
};

}  // namespace lockstep::sql
