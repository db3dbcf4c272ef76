// The durable Raft log: segments of checksummed, chained batches on blocks that were written
// before, one sync per batch. Byte format: docs/reference/formats.md and storage/log/log_format.h.
//
// A batch is all or nothing: its bytes start on a 4 KiB boundary, so a synced block is never
// rewritten, and its checksum covers it whole. Recovery tells a torn tail (the last batch, never
// acknowledged: cut) from corruption (a bad batch before a good one or an end mark: Errc::corrupt,
// nothing is changed). Corruption that costs no needed entry is passed over, and the rest can be
// healed with entries from peers. Truncation of a conflicting tail starts a new segment whose
// header overrides the indexes from there on.
//
// Log lane only; the constructor's open() may also run before the first turn.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "env/disk.h"
#include "raft/core.h"
#include "storage/log/spares.h"
#include "storage/meta/covered.h"
#include "storage/meta/segment_mark.h"

namespace lockstep::storage {

struct BatchPlace;
struct Replayed;

// A piece of the log: the entries above `previous`, up to the next piece's, take `bytes`.
struct LogStretch {
  LogIndex previous;
  std::uint64_t bytes = 0;
};

struct LogOptions {
  std::uint64_t segment_bytes =
      16u << 20;           // a multiple of 4096; a larger batch gets a segment of its own size
  std::uint64_t seed = 0;  // salts of new segments: differs per start
  // Behind damage to these entries open() lets the log begin, where term and membership are beyond
  // doubt.
  Covered durable{};
  // While batches are this long, new segments are hollow (storage/log/segment.h).
  std::uint64_t long_batch_bytes = 128u << 10;
  // A batch is written so much at a time (storage/log/batch_writer.h); a multiple of 4096.
  std::uint64_t portion_bytes = 256u << 10;
};

// Where a log is damaged beyond what open() may settle by itself: a batch that was durable holds
// these entries and can no longer be read.
struct LogDamage {
  LogIndex first;
  std::uint64_t count = 0;  // 0: nobody can tell any more what would put it right
  LogIndex image_from;      // an image of the database at this index or later makes up for it
  std::string text;         // file, offset, batch, what is wrong
};

class RaftLog {
 public:
  struct Opened;
  // Creates or recovers the log on `disk` (which outlives it). Errc::corrupt: see above;
  // Errc::invalid: a newer format.
  static Result<Opened> open(env::Disk& disk, const LogOptions& options);
  // The same, where replay_log() has read it with options.durable, and nothing has changed since.
  static Result<Opened> open(env::Disk& disk, const LogOptions& options, Replayed replayed);
  ~RaftLog();

  // Carries out `write.truncate_after` and `write.entries` (not the hard state: VoteFile) and syncs
  // once. Success: durable. Any failure but no_space is final: the caller ends the process.
  // no_space: nothing was appended, the log is as before.
  Status append(const raft::Write& write);
  // Entries [first, end), fewer if `bytes_max` of payload is reached (at least one). Preconditions:
  // first < end, all in the log.
  Result<std::vector<raft::Entry>> read(LogIndex first, LogIndex end, std::uint64_t bytes_max);
  // Where the batches stand that hold the entries from `from` on, the first few of them that have
  // `bytes_min` together, fewer at the end: for check_batch() (storage/log_scrub.h), which needs no
  // log lane. Precondition: `from` is in the log.
  [[nodiscard]] std::vector<BatchPlace> places(LogIndex from, std::uint64_t bytes_min) const;
  // Names of the segments that are lost (storage/inventory.h).
  [[nodiscard]] std::vector<std::string> lost_segments() const;
  // Whether a batch that was found damaged is so, and needed still: the last of its entries.
  [[nodiscard]] Result<std::optional<LogIndex>> recheck(const BatchPlace& place) const;
  // The whole log, segment by segment, ascending; where a later one overrides the end of an earlier
  // one, its `previous` is lower.
  [[nodiscard]] std::vector<LogStretch> stretches() const;
  // The segment that is appended to.
  [[nodiscard]] SegmentMark newest() const;
  // Forgets whole segments that end at or below `base`, and keeps up to two of their files to be
  // written again instead of new ones. Needs no space. Any failure is final.
  Status drop_through(raft::Position base);
  // The file to write with write_spare(), beside the log, and to give to add_spare() then, so that
  // the next segment does not have to be written while everybody waits: wanted once the active one
  // is half full, or hollow, and none is left over from a dropped one; but not for long batches.
  [[nodiscard]] std::optional<SpareAhead> spare_wanted() const;
  // Any failure is final.
  Status add_spare(const SpareAhead& spare);
  // Makes the log an empty one that begins after `at` (not 0), with `membership` in force there:
  // what a node does once an image of the state at `at` is its database. A crash leaves the old log
  // or the new one. Success: durable. Failure is final, as for append(): no_space means that
  // nothing has changed.
  Status reset(raft::Position at, const raft::Membership& membership);
  // Like reset(), but keeps the entries that follow the image, and updates `recovered`, which must
  // describe this log. Precondition: the image is not before the log's base.
  Status begin_at_image(const Covered& image, raft::Recovered& recovered);

 private:
  struct State;
  explicit RaftLog(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

// What keeps open() from succeeding, if it is damage that peers can heal; nullopt if the log is
// sound or beyond help (open() then says why). Changes nothing.
Result<std::optional<LogDamage>> find_log_damage(env::Disk& disk, const Covered& durable);
// Puts the damaged batch back from `entries` (exactly those that `damage` names, from any peer), if
// they give the very bytes that stood there: the chain of batches proves it. Errc::refused: they do
// not, nothing was changed. Success: durable. Before open().
Status repair_log(env::Disk& disk, const Covered& durable, const std::vector<raft::Entry>& entries);

struct RaftLog::Opened {
  std::unique_ptr<RaftLog> log;
  raft::Recovered recovered;   // `hard` and `commit` are left empty
  bool torn_tail_cut = false;  // a batch that had been begun stood at the end
  // There was no segment: a first start, or a log that was taken away. A node that has a term or a
  // durable state must not go on with a created log.
  bool created = false;
};

}  // namespace lockstep::storage
