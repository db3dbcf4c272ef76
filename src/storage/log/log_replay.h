// Replay: reads the segments back in order and decides where the log ends. It tells a torn tail
// (the last batch, whose sync never returned) from damage (a batch that must have been complete,
// because something was written after its sync: a later batch, a later segment, the segment's own
// name, or an end mark). Damage that costs no entry in force above the durable index is passed over
// (log_replayer.h). Reading changes nothing; settle() then makes what was found durable.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/result.h"
#include "env/disk.h"
#include "raft/core.h"
#include "storage/log/commit_mark.h"
#include "storage/log/log_map.h"
#include "storage/log/raft_log.h"
#include "storage/log/segment.h"

namespace lockstep::storage {

// A batch that was complete and cannot be read, and everything its neighbours say of it.
struct BrokenBatch {
  std::uint64_t sequence = 0;  // where it stood
  std::uint64_t offset = 0;
  std::uint64_t salt = 0;
  ChainLink before;
  BatchContext context;
  LogIndex first;
  std::uint64_t count = 0;
  std::uint64_t checksum = 0;          // of its header, and so of all of it
  std::optional<std::uint64_t> bytes;  // to the next batch; unknown if that is in another segment
};

// What stands behind the last batch, if it is neither a batch, an end mark nor zeros.
struct Tail {
  std::uint64_t offset = 0;
  bool begun_here = false;  // certainly a batch of this segment: what is before it was synced
  bool torn = false;        // at least it looks like a batch
  bool unreadable = false;
  std::string reason{};  // Why it is not a valid batch.
};

struct Replayed {
  LogMap map;
  std::deque<Segment> segments;             // ascending; empty: there is no log yet
  std::vector<std::uint64_t> mended;        // sequences whose header was lost and is known again
  raft::Recovered recovered;                // `hard` and `commit` are left empty
  std::optional<Tail> tail;                 // in the last segment
  std::vector<std::string> leftovers;       // files that are not part of the log
  std::vector<std::string> spares;          // files of spares (storage/log/spares.h)
  std::optional<Error> damage;              // stands in the way; what is above is then void
  std::optional<BrokenBatch> broken_batch;  // with damage: what would heal it
  std::optional<LogIndex> image_from;       // with damage: an image from here on makes up for it
  // The log begins behind a lost change of the membership, so that what is in force at its base is
  // not known; at the index that the image covers, it is.
  bool membership_lost = false;
  // It has, or had before a truncation, entries of a kind that only release 0.1.0 and earlier
  // wrote.
  bool has_commands = false;
  bool has_end_mark = false;  // The mark of this very log follows the last batch.
  // The log begins after damage, and no batch follows. Only the block at its end shows where it
  // begins, so that block must not be overwritten: the log has to continue in a new segment.
  bool ends_at_damage = false;
  std::optional<CommitMark> commit_mark;
  // Only that mark has the membership at the log's base, and the next mark may not. So the log has
  // to begin anew.
  bool relies_on_commit_mark = false;
};

// `durable`: LogOptions. Damage is part of the answer. Errc::invalid: a newer version.
Result<Replayed> replay_log(env::Disk& disk, const Covered& durable);

// A killed process may have left its last write in the cache of the operating system, perhaps after
// a sync that failed: what we saw is not what a power loss would leave. Writes the last batch again
// (the same bytes), wipes a torn one, writes mended headers, and syncs files and folder. Only then
// may anybody rely on `replayed`.
Status settle(env::Disk& disk, const Replayed& replayed);

// Logs what opening the log is about to discard at its end, if anything.
void report_tail(LogSink& log, const Replayed& replayed);

}  // namespace lockstep::storage
