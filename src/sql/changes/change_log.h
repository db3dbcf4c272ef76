// The change log is the table sqlite_lockstep_changes. A batch's events are written to it in the
// log entry that holds the batch's rows, so replication, snapshots and restarts treat both alike.
//
// | column   | meaning                                                                     |
// |----------|-----------------------------------------------------------------------------|
// | id       | see kPartBits; row 0 is the ChangeLogState, and exists while capture is on  |
// | entry    | the log index of the commit, in its first part only                         |
// | stamp    | the leader's time, in Unix milliseconds                                     |
// | position | the sum of the sizes of all earlier parts, including removed ones           |
// | more     | 1 if another part of this commit follows                                    |
// | events   | sql/changes/change_format.h                                                 |
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "sql/changes/capture_options.h"
#include "sql/changes/change_buffer.h"
#include "sql/changes/change_format.h"
#include "sql/changes/host_statement.h"

namespace lockstep::sql {

// It caches what it has read and written, so it must be destroyed if that is rolled back. Its
// writes need an open transaction. Failures are Connection's. Execute worker only.
class ChangeLog {
 public:
  // `options` is null if this leader does not capture. Both outlive it.
  ChangeLog(Connection& connection, const CaptureOptions* options);

  struct Commit {
    LogIndex at;
    WallTime stamp;
    std::uint32_t pages_max = 0;  // The disk quota of the database; 0 if there is none.
    // The database had never had a schema before this commit. It matters only until is_loaded().
    bool is_first_schema = false;
  };
  // Whether write() has read or started the log.
  [[nodiscard]] bool is_loaded() const { return state_.has_value(); }
  // Whether write() would do anything.
  [[nodiscard]] bool has_work(const ChangeBuffer& buffer);
  // Starts the log if necessary, removes what has expired, and moves the buffer's events into it.
  // Without options, it ends the log and removes some of its rows. Returns the id of the row that
  // stores `commit.at`, if any, and adds sentences for the node's log to `warnings`.
  Result<std::optional<std::int64_t>> write(ChangeBuffer& buffer, const Commit& commit,
                                            std::vector<std::string>& warnings);
  // The commit of this row has got another log index.
  Status move(std::int64_t row, LogIndex at);

 private:
  struct Oldest {
    std::int64_t position = 0;
    std::int64_t stamp = 0;
    std::uint64_t entry = 0;  // 0: it is not the first part of a commit.
  };
  Status load(const Commit& commit);
  Result<std::optional<ChangeLogState>> read_state();
  Status read_oldest();
  Status store_state();
  Status end_log(std::vector<std::string>& warnings);
  Result<std::int64_t> capacity(const Commit& commit, std::int64_t adding);
  [[nodiscard]] bool has_expired(const Oldest& part, std::int64_t before) const;
  Status remove_old(WallTime now, std::int64_t bytes_max, std::int64_t adding);
  Status append(const std::vector<std::string>& parts, const Commit& commit);

  Connection& connection_;
  const CaptureOptions* const options_;
  HostStatement insert_;
  HostStatement scan_;
  HostStatement remove_;
  std::optional<ChangeLogState> stored_;  // As in row 0.
  std::optional<ChangeLogState> state_;   // Absent until load().
  std::optional<Oldest> oldest_;          // Absent if the log has no parts.
  std::int64_t end_ = 0;                  // The position of the next part.
  bool is_empty_ = false;                 // Without options: all rows have been removed.
};

// The most that one commit can add to the log, which the leader holds in memory.
std::uint64_t commit_bytes_max(const CaptureOptions& options);

}  // namespace lockstep::sql
