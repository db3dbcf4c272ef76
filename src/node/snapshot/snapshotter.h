// Snapshotter: keeps the database durable, its write-ahead file short and the log bounded. Durable
// points and checkpoints are jobs of the image lane, beside the applier's; behind a durable point
// the log may forget, except for what slow followers can still be fed with.
//
// A snapshot in this system is no copy: it is a durable point of the database
// (docs/internals/storage.md).
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/overdue.h"
#include "node/common/ticker.h"
#include "node/consensus/consensus.h"
#include "node/snapshot/log_lengths.h"
#include "node/snapshot/wal_drain.h"
#include "sql/database.h"

namespace lockstep::node {

class Snapshotter {
 public:
  struct Options {
    std::uint64_t durable_point_entries = 0;  // a durable point after so many applied entries
    std::uint64_t checkpoint_wal_bytes = 0;   // a checkpoint when the WAL is this long
    std::uint64_t wal_bytes_max = 0;   // beyond it what holds the WAL back (long reads, pinned
                                       // images) is ended
    std::uint64_t keep_entries = 0;    // of the log behind the durable point, for slow followers
    std::uint64_t keep_bytes_min = 0;  // but no more than a quarter of the database, or this
  };
  // True: a durable point was made; false: there was nothing new.
  using Done = std::move_only_function<void(Result<bool>)>;

  struct Listener {
    std::function<void()> relieve;      // end whatever keeps the WAL from starting again
    std::function<void()> job_done;     // durable(), wal_bytes() may be others
    std::function<void(Error)> failed;  // final
    // See WalDrain::Listener.
    std::function<std::optional<Duration>()> oldest_reader;
    std::function<void(bool)> drain_changed;
  };
  // `log`: as it was opened.
  Snapshotter(env::Env env, Options options, const std::vector<storage::LogStretch>& log,
              Consensus& consensus, sql::Database& database, Listener listener);

  // Something was applied, or time passed: does what is due.
  void poke();
  // What was in a checkpoint's way is gone: like poke(), and does not wait for the time of the next
  // try. What is due is given to the image lane before this returns.
  void try_now();
  // A durable point and a checkpoint now; then the log keeps `keep` entries behind it, however
  // long.
  void snapshot(std::optional<std::uint64_t> keep, Done done);
  // Returns false if the applier should wait until a job or a drain has ended. It may start either.
  bool may_apply(bool begins_run);
  // While set, the log keeps everything above `at`: an image that stands there is on its way.
  void hold_log(std::optional<LogIndex> at);
  // The log keeps the entries above `at` for the archive, also when a client asks for a shorter
  // log. It gives them up if they take more than `bytes_max`, or space that writes will soon need.
  void hold_for_archive(LogIndex at, std::uint64_t bytes_max);
  // Whether the log would be shorter without that hold.
  [[nodiscard]] bool waits_for_archive() const;
  // Estimates the size of the entries that are held for the archive.
  [[nodiscard]] std::uint64_t archive_backlog_bytes() const;
  // The disk has this much free space now. Returns how much more it would have without the hold.
  std::uint64_t note_free_space(std::uint64_t bytes);
  // No job begins any more; `done` as soon as none is under way, maybe at once.
  void halt(std::move_only_function<void()> done);

  [[nodiscard]] LogIndex durable() const { return durable_; }
  // Snapshots since this object was made: by number of entries or because somebody asked. What only
  // shortens the write-ahead file is none.
  [[nodiscard]] std::uint64_t made() const { return made_; }
  [[nodiscard]] std::uint64_t wal_bytes() const { return wal_bytes_; }
  // The WAL has twice its length, not counting its largest transaction: writes wait.
  [[nodiscard]] bool wal_is_full() const {
    return wal_bytes_ >= 2 * options_.wal_bytes_max + wal_run_bytes_;
  }
  // And a checkpoint has not cured that: no more writes for now.
  [[nodiscard]] bool wal_stays_full() const { return wal_is_full() && was_left_full_; }

 private:
  enum class Job : std::uint8_t { durable_point, checkpoint, restart_wal, restart_drained_wal };
  struct Outcome {
    Status status;
    sql::DatabaseStatus database;
    std::optional<env::Disk::Space> space;
  };
  bool may_begin_run();
  void update_drain(bool may_begin);
  void drain_tick();
  [[nodiscard]] bool has_large_run() const;
  [[nodiscard]] std::uint64_t wal_bytes_without_large_run() const;
  [[nodiscard]] std::optional<Job> due() const;
  [[nodiscard]] bool wal_is_very_long() const;
  void start(Job job);
  void finish(Job job, bool was_full, Outcome outcome);
  void press();
  void count(bool is_awaited);
  void answer(const Result<bool>& result);
  void compact(const std::optional<env::Disk::Space>& space);
  [[nodiscard]] bool archive_backlog_fits() const;
  void shorten_log();
  void log_snapshot(bool created, bool requested);

  env::Env env_;
  const Options options_;
  Consensus& consensus_;
  sql::Database& database_;
  Listener listener_;
  LogLengths log_lengths_;
  LogIndex durable_;
  LogIndex applied_;
  LogIndex restart_tried_at_;  // The applied index when Job::restart_wal last began.
  LogIndex settled_;
  LogIndex durable_point_;  // the last that was made for its entries, or awaited
  LogIndex counted_;        // the last of made_
  std::uint64_t made_ = 0;
  std::uint64_t wal_bytes_ = 0;
  std::uint64_t wal_run_bytes_ = 0;
  bool was_left_full_ = false;  // by the last job, which found it so
  // A checkpoint that could not finish is tried again only after this much more WAL.
  std::uint64_t checkpoint_at_ = 0;
  std::optional<LogIndex> hold_;
  std::optional<LogIndex> archive_hold_;
  std::uint64_t archive_bytes_max_ = 0;
  bool has_dropped_backlog_ = false;  // And the archive has not advanced since.
  LogIndex compactable_;              // Only the archive may need the entries up to here.
  std::uint64_t free_bytes_ = UINT64_MAX;
  std::uint64_t written_at_sample_ = 0;  // The log's bytes_written() when `free_bytes_` was set.
  std::vector<Done> asked_;              // wait for the next job to begin
  std::vector<Done> running_;            // wait for this one to end
  std::optional<std::uint64_t> keep_asked_;
  bool busy_ = false;
  Job job_ = Job::durable_point;  // The last one started.
  bool halted_ = false;
  std::optional<TimePoint> logged_at_;  // When a snapshot was last logged.
  std::uint64_t unlogged_ = 0;          // Snapshots created since then.
  Ticker retry_;                        // while the next try has to wait
  Overdue overdue_;
  WalDrain drain_;
  std::move_only_function<void()> on_halted_;
  Lifeline life_;
};

}  // namespace lockstep::node
