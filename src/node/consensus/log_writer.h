// LogWriter: carries the core's writes to the log lane. One job at a time; what arrives meanwhile
// becomes the next job's one batch, up to a bound, so that one fdatasync serves all of it (group
// commit by backpressure). The next segment's file is written ahead, on the image lane. On a full
// disk the job that could not be done stays the next one until there is space: to everybody else it
// is a slow disk. When the log has been idle for a second, its end mark is synced.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "raft/core.h"
#include "storage/log/raft_log.h"
#include "storage/meta/vote_file.h"

namespace lockstep::node {

class LogWriter {
 public:
  // The log and the vote file belong to the log lane; both outlive this and every job. `persisted`
  // is a turn.
  // `space`: false when the disk turns out to be full, true when it no longer is.
  struct Listener {
    std::function<void(Ticket)> persisted;
    std::function<void(bool)> space;
    std::function<void(Error)> failed;  // final
  };
  // Writes are put together only while their batch is not longer than `batch_bytes_max`: who needs
  // one entry of it has to read all.
  LogWriter(env::Env env, storage::RaftLog& log, storage::VoteFile& vote,
            std::uint64_t batch_bytes_max, Listener listener);

  // Queues a write behind all earlier ones. Bounded by what the core has in flight.
  void add(raft::Write write);
  // Has `note` store something in the vote file, on the log lane, again and again while there is no
  // room, and before any note or write that comes later. `done`, if set, is a turn after it.
  using Note = std::function<Status(storage::VoteFile&)>;
  void note(Note note, env::Task done = nullptr);
  [[nodiscard]] bool idle() const { return !busy_ && queue_.empty(); }
  // Of the batch that is being written, if one is.
  [[nodiscard]] std::uint64_t bytes_under_way() const { return busy_ ? job_bytes_ : 0; }
  // Of batches, since this was made.
  [[nodiscard]] std::uint64_t bytes_written() const { return bytes_written_; }

 private:
  // What a job of the log lane tells.
  struct Outcome {
    Status status;
    std::optional<storage::SpareAhead> wanted;
  };
  Status store_notes();
  Status carry_out(raft::Write& write, const std::optional<storage::SpareAhead>& spare);
  [[nodiscard]] std::size_t writes_of_next_batch() const;
  void pump();
  void write_ahead(storage::SpareAhead spare);
  void finish(Ticket ticket, std::shared_ptr<raft::Write> write, Status status);
  void sync_when_idle();

  env::Env env_;
  storage::RaftLog& log_;
  storage::VoteFile& vote_;
  const std::uint64_t batch_bytes_max_;
  Listener listener_;
  std::vector<raft::Write> queue_;
  std::vector<Note> notes_;  // the log lane's: those that have found no room
  std::uint64_t job_bytes_ = 0;
  std::uint64_t bytes_written_ = 0;
  bool busy_ = false;
  bool disk_full_ = false;
  std::optional<TimePoint> appended_at_;  // It is set while the end mark waits for its sync.
  std::string ahead_;                     // the last spare that was asked for
  bool writing_ahead_ = false;
  std::optional<storage::SpareAhead> spare_;  // is written; for the next job
  Lifeline life_;
};

// The writes as one: the newest hard state, the lowest truncation that still matters, the entries
// that are left.
raft::Write merge_writes(std::vector<raft::Write> writes);

}  // namespace lockstep::node
