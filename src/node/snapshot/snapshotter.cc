#include "node/snapshot/snapshotter.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "env/slices.h"
#include "sql/util/file_layout.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kRetryPause{"snapshot_retry_delay", milliseconds(200)};
constexpr Tunable<Duration> kSnapshotLogInterval{"snapshot_message_interval", seconds(60)};
// A checkpoint beside a busy writer never sees the end of the WAL. When this much has gathered, the
// writer is held for a moment.
constexpr Tunable<std::uint64_t> kRestartFactor{"wal_restart_factor", 4};
// A read of this age will probably outlast DatabaseOptions::restart_patience, so holding the writer
// for it would be in vain.
constexpr Tunable<Duration> kOutlastingRead{"wal_restart_read_age", milliseconds(10)};
// What the log may keep is not cut more finely than to this part.
constexpr Tunable<std::uint64_t> kLogGrains{"log_size_samples", 16};
// A follower writes a byte of an image once; one of the log to a segment that it has filled with
// zeros, to the write-ahead file and to the database.
constexpr std::uint64_t kEntryCost = 4;
constexpr std::uint64_t kFreeSpaceShare = 4;
// The archive's backlog may grow until it equals the free space, less this reserve.
constexpr std::uint64_t kBacklogReserveBytes = 256U << 20U;
// Each entry in the log takes about 40 bytes of memory.
constexpr std::uint64_t kBacklogEntriesMax = 1U << 20U;
// What is added to the log also goes to the WAL and to the database.
constexpr std::uint64_t kCopiesOfEntry = 3;

}  // namespace

Snapshotter::Snapshotter(env::Env env, Options options, const std::vector<storage::LogStretch>& log,
                         Consensus& consensus, sql::Database& database, Listener listener)
    : env_(env),
      options_(options),
      consensus_(consensus),
      database_(database),
      listener_(std::move(listener)),
      log_lengths_(log, options.keep_bytes_min / kLogGrains()),
      checkpoint_at_(options.checkpoint_wal_bytes),
      retry_(env, kRetryPause(), [this] { try_now(); }),
      overdue_(env, "snapshot"),
      drain_(env, options.wal_bytes_max,
             {.oldest_reader = listener_.oldest_reader,
              .changed = listener_.drain_changed,
              .tick = std::bind_front(&Snapshotter::drain_tick, this)}) {
  const auto status = database.status();
  durable_ = durable_point_ = counted_ = status.durable;
  applied_ = status.applied;
  settled_ = status.settled;
  wal_bytes_ = status.wal_bytes;
}

void Snapshotter::poke() {
  const auto status = database_.status();
  applied_ = status.applied;
  settled_ = status.settled;
  wal_bytes_ = status.wal_bytes;
  wal_run_bytes_ = status.wal_run_bytes;
  if (!wal_is_full()) was_left_full_ = false;
  log_lengths_.note(applied_, consensus_.log_bytes_written());
  if (waits_for_archive()) shorten_log();
  update_drain(!halted_ && applied_ == settled_);
  if (busy_ || halted_) return;
  if (drain_.is_ready()) return start(Job::restart_drained_wal);
  if (retry_.running()) return;
  if (const auto job = due()) start(*job);
}

// The checkpoint of a very large run takes so long that clients would time out behind it.
bool Snapshotter::has_large_run() const {
  return wal_run_bytes_ > options_.wal_bytes_max / kRestartFactor();
}

std::uint64_t Snapshotter::wal_bytes_without_large_run() const {
  return wal_bytes_ - (has_large_run() ? std::min(wal_run_bytes_, wal_bytes_) : 0);
}

void Snapshotter::update_drain(bool may_begin) {
  drain_.update(wal_bytes_without_large_run(), may_begin);
}

// A drain pauses the writes that would make the next checkpoint due.
void Snapshotter::drain_tick() {
  if (wal_bytes_ >= options_.wal_bytes_max && !halted_ && !retry_.running() && !busy_) press();
  poke();
}

bool Snapshotter::may_apply(bool begins_run) {
  if (begins_run) return may_begin_run();
  if (!drain_.concerns(database_.status().wal_bytes)) return true;
  poke();
  return !drain_.pauses_writes() || applied_ != settled_;
}

// The WAL cannot restart inside a run, so runs that follow each other would make it grow without
// bound.
bool Snapshotter::may_begin_run() {
  poke();
  if (drain_.is_active()) return false;
  if (halted_ || retry_.running()) return true;
  if (has_large_run() && !wal_is_full()) return true;
  // A checkpoint that began inside the last run has not seen its frames.
  const bool is_untried = wal_is_very_long() && restart_tried_at_ != applied_;
  if (is_untried && !busy_) start(Job::restart_wal);
  return !busy_ || (job_ != Job::restart_wal && !is_untried);
}

bool Snapshotter::wal_is_very_long() const {
  return wal_bytes_ >=
         std::min(kRestartFactor() * options_.checkpoint_wal_bytes, options_.wal_bytes_max / 2);
}

std::optional<Snapshotter::Job> Snapshotter::due() const {
  if (wal_bytes_ >= checkpoint_at_ || !asked_.empty())
    return wal_is_very_long() ? Job::restart_wal : Job::checkpoint;
  if (settled_ - durable_point_ >= options_.durable_point_entries) return Job::durable_point;
  return std::nullopt;
}

void Snapshotter::start(Job job) {
  busy_ = true;
  job_ = job;
  if (job == Job::restart_wal) restart_tried_at_ = applied_;
  if (job == Job::restart_drained_wal) drain_.checkpoint_started();
  running_ = std::exchange(asked_, {});
  const bool restarts = job == Job::restart_drained_wal ||
                        (job == Job::restart_wal && listener_.oldest_reader() < kOutlastingRead());
  const auto mode = restarts ? sql::Checkpoint::restart_wal : sql::Checkpoint::beside_writer;
  env::run_on(
      env_.lanes, {env::LaneKind::image, 0},
      [this, job, mode] {
        Status status =
            job == Job::durable_point ? database_.durable_point() : database_.checkpoint(mode);
        return Outcome{std::move(status), database_.status(), env_.disk.space()};
      },
      life_.guard([this, job, was_full = wal_is_full()](Outcome outcome) {
        finish(job, was_full, std::move(outcome));
      }));
}

void Snapshotter::finish(Job job, bool was_full, Outcome outcome) {
  busy_ = false;
  was_left_full_ = was_full && !drain_.is_active();
  if (!outcome.status && outcome.status.error().code != Errc::no_space)
    return listener_.failed(std::move(outcome.status).error());
  if (!outcome.status) {
    answer(std::unexpected(outcome.status.error()));
    overdue_.waits("still waiting for free disk space to create a snapshot: " +
                   outcome.status.error().text);
    retry_.start();
    // It may have copied all frames nevertheless, and then no other one is due before a write.
    wal_bytes_ = outcome.database.wal_bytes;
    listener_.job_done();
  } else {
    const bool news = outcome.database.durable > durable_;
    durable_ = outcome.database.durable;
    const bool is_awaited =
        std::ranges::any_of(running_, [](const Done& done) { return done != nullptr; });
    if (job == Job::durable_point || is_awaited) durable_point_ = durable_;
    if (!running_.empty()) count(is_awaited);
    wal_bytes_ = outcome.database.wal_bytes;
    if (job != Job::durable_point) {
      const bool short_again = wal_bytes_ < options_.checkpoint_wal_bytes;
      checkpoint_at_ = std::min((short_again ? 0 : wal_bytes_) + options_.checkpoint_wal_bytes,
                                options_.wal_bytes_max);
      if (wal_bytes_ >= options_.wal_bytes_max) press();
    }
    if (wal_bytes_ < options_.wal_bytes_max) overdue_.over();
    const LogIndex first = consensus_.core().first_index();
    compact(outcome.space);
    if (news || consensus_.core().first_index() > first) log_snapshot(news, is_awaited);
    answer(news);
    listener_.job_done();
  }
  if (job == Job::restart_drained_wal) {
    update_drain(false);
    drain_.checkpoint_finished(!outcome.status);
  }
  if (halted_ && on_halted_) return std::exchange(on_halted_, nullptr)();
  poke();
}

// To rqlite's users a snapshot is what they ask for, or what a look by the clock finds enough
// entries for; not what is done here in between.
void Snapshotter::count(bool is_awaited) {
  const std::uint64_t entries = is_awaited ? 1 : options_.durable_point_entries;
  if (durable_ <= counted_ || durable_ - counted_ < entries) return;
  counted_ = durable_;
  ++made_;
}

// A busy node creates several snapshots a second, so automatic ones share one line a minute.
void Snapshotter::log_snapshot(bool created, bool requested) {
  const TimePoint now = env_.clock.now();
  if (!requested && logged_at_ && now - *logged_at_ < kSnapshotLogInterval()) {
    if (created) ++unlogged_;
    return;
  }
  logged_at_ = now;
  std::string line =
      (created ? "created a snapshot at index " : "the newest snapshot is at index ") +
      to_string(durable_);
  if (const std::uint64_t more = std::exchange(unlogged_, 0); more > 0)
    line += " (" + std::to_string(more) + " more since the last message)";
  if (const LogIndex first = consensus_.core().first_index(); first > LogIndex{1})
    line += "; the Raft log is compacted through index " + to_string(first.prev());
  env_.log.write(LogLevel::info, "snapshot", line);
}

void Snapshotter::answer(const Result<bool>& result) {
  env::in_slices(env_.turns, std::exchange(running_, {}), life_.guard([result](auto done) {
    if (done) done(result);
  }));
}

// No write may come any more that would make the WAL long enough for the next try.
void Snapshotter::press() {
  // A backup that begins right after a large load has not made the WAL grow.
  if (wal_bytes_without_large_run() >= options_.wal_bytes_max) listener_.relieve();
  overdue_.waits(
      "the WAL has grown to " + std::to_string(wal_bytes_) +
      " bytes and cannot be checkpointed until long-running reads and snapshot transfers end");
  checkpoint_at_ = wal_bytes_;
  retry_.start();
}

void Snapshotter::try_now() {
  retry_.stop();
  poke();
}

void Snapshotter::snapshot(std::optional<std::uint64_t> keep, Done done) {
  if (halted_ && done)
    done(fail(Errc::busy, "a snapshot from another node is being installed; try again later"));
  if (halted_) return;
  if (!done && !keep && database_.status().applied <= durable_) return count(false);
  if (keep) keep_asked_ = keep;
  (busy_ && LOCKSTEP_BUG(snapshot_joins_running_job) ? running_ : asked_)
      .push_back(std::move(done));
  poke();
}

void Snapshotter::hold_log(std::optional<LogIndex> at) {
  hold_ = at;
}

// Legal to forget what no follower has yet: who needs it is offered an image.
void Snapshotter::compact(const std::optional<env::Disk::Space>& space) {
  LogIndex limit = LOCKSTEP_BUG(compact_above_durable) ? applied_ : durable_;
  if (hold_) limit = std::min(limit, *hold_);
  const std::optional<std::uint64_t> asked = keep_asked_;
  // A request that has come during this job needs its number for the next one.
  if (asked_.empty() || LOCKSTEP_BUG(trailing_logs_used_early)) keep_asked_.reset();
  const std::uint64_t keep = std::min(limit.value, asked.value_or(options_.keep_entries));
  LogIndex base{limit.value - keep};
  if (!asked) {
    const std::uint64_t image = std::uint64_t{database_.status().pages} * sql::kPageBytes;
    std::uint64_t bytes = std::max(image / kEntryCost, options_.keep_bytes_min);
    // A short statement can log many pages. Those must not take the space that later writes need.
    if (space) bytes = std::min(bytes, space->free_bytes / kFreeSpaceShare);
    base = std::max(base, std::min(limit, log_lengths_.behind_which(bytes)));
  }
  if (asked || !LOCKSTEP_BUG(log_never_compacted)) compactable_ = std::max(compactable_, base);
  if (space) note_free_space(space->free_bytes);
  shorten_log();
}

void Snapshotter::shorten_log() {
  if (halted_) return;
  const LogIndex first = consensus_.core().first_index();
  LogIndex base = std::min(compactable_, hold_.value_or(compactable_));
  if (archive_hold_ && base > *archive_hold_ && base >= first) {
    if (archive_backlog_fits()) {
      base = *archive_hold_;
    } else if (!std::exchange(has_dropped_backlog_, true)) {
      env_.log.write(LogLevel::warning, "archive",
                     fmt::format("compacting the log although the archive may lack the entries "
                                 "after index {}: {} entries with {} bytes wait, and the disk has "
                                 "{} bytes free. Check the archive's target",
                                 archive_hold_->value, applied_ - *archive_hold_,
                                 archive_backlog_bytes(), free_bytes_));
    }
  }
  if (base < first) return;
  consensus_.compact(base);
  log_lengths_.compacted(base);
}

bool Snapshotter::archive_backlog_fits() const {
  if (LOCKSTEP_BUG(archive_backlog_compacted))
    return archive_backlog_bytes() <= options_.keep_bytes_min;
  if (applied_ > consensus_.core().first_index() + kBacklogEntriesMax) return false;
  const std::uint64_t used = kCopiesOfEntry * (consensus_.log_bytes_written() - written_at_sample_);
  const std::uint64_t free = free_bytes_ - std::min(free_bytes_, used);
  const std::uint64_t room =
      std::max(free / kFreeSpaceShare, free - std::min(free, kBacklogReserveBytes));
  return archive_backlog_bytes() <= std::min(room, archive_bytes_max_);
}

void Snapshotter::hold_for_archive(LogIndex at, std::uint64_t bytes_max) {
  if (at >= consensus_.core().first_index().prev()) has_dropped_backlog_ = false;
  archive_hold_ = at;
  archive_bytes_max_ = bytes_max;
  shorten_log();
}

bool Snapshotter::waits_for_archive() const {
  return archive_hold_ && compactable_ > *archive_hold_;
}

std::uint64_t Snapshotter::archive_backlog_bytes() const {
  return log_lengths_.bytes_after(
      std::max(archive_hold_.value_or(applied_), consensus_.core().first_index().prev()));
}

std::uint64_t Snapshotter::note_free_space(std::uint64_t bytes) {
  free_bytes_ = bytes;
  written_at_sample_ = consensus_.log_bytes_written();
  if (!waits_for_archive()) return 0;
  const std::uint64_t backlog = archive_backlog_bytes();
  const std::uint64_t spare = backlog - std::min(backlog, log_lengths_.bytes_after(compactable_));
  shorten_log();
  return spare;
}

void Snapshotter::halt(std::move_only_function<void()> done) {
  halted_ = true;
  for (auto& waiting : std::exchange(asked_, {}))
    if (waiting)
      waiting(fail(Errc::busy, "a snapshot from another node is being installed; try again later"));
  if (!busy_) return done();
  on_halted_ = std::move(done);
}

}  // namespace lockstep::node
