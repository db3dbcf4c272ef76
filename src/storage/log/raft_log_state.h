// RaftLog::State: the whole of an open log, private to src/storage/. raft_log.cc: writing and
// reading it; log_scrub.cc: looking whether it still stands on the disk.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "storage/log/batch_cache.h"
#include "storage/log/log_map.h"
#include "storage/log/raft_log.h"
#include "storage/log/segment.h"

namespace lockstep::storage {

struct RaftLog::State {
  State(env::Disk& d, const LogOptions& o)
      : disk(d),
        segment_bytes(o.segment_bytes),
        long_batch_bytes(o.long_batch_bytes),
        portion_bytes(o.portion_bytes),
        salts(Rng(o.seed).derive("segment salts")),
        spares(d, o.segment_bytes) {}

  [[nodiscard]] const Segment& segment_of(const BatchPlace& place) const;
  [[nodiscard]] Result<raft::Position> position_at(LogIndex index) const;
  [[nodiscard]] Result<std::string> read_batch(const BatchPlace& place) const;
  [[nodiscard]] Result<std::shared_ptr<const DecodedBatch>> decoded(const BatchPlace& place) const;
  Status append_in_place(const raft::Write& write);
  Status append_in_new_segment(const raft::Write& write, raft::Position previous);
  void note_batch(const raft::Write& write, std::uint64_t offset, const BatchHeader& header);
  Status note_appended(const raft::Write& write, const BatchWriter& batch);
  // The end mark (storage/log/end_mark.h). mark_end() does without it if the disk is full. Other
  // failures of the last two are final.
  Status write_mark();
  Status mark_end();
  Status sync_mark();
  // With `entries`, if there are any, as its first batch, whose header is returned.
  Result<BatchHeader> start_segment(const SegmentHeader& header,
                                    const std::vector<raft::Entry>& entries);
  Status begin_anew(raft::Position at, std::string membership, const raft::Write& write);
  Status retire_front();
  Status final_failure(const Error& error);
  // Whether a log that then ends at `last` could be opened again.
  Status check_room(LogIndex last);

  env::Disk& disk;
  std::uint64_t segment_bytes;
  std::uint64_t long_batch_bytes;
  std::uint64_t portion_bytes;
  bool last_was_long = false;  // of the batches appended
  Rng salts;
  LogMap map;
  BatchCache cache;
  std::deque<Segment> segments;  // ascending sequences; the last one is appended to
  Spares spares;
  bool half_written = false;  // a batch that found no room may stand where the next one goes
  bool mark_is_unsynced = false;
  bool failed = false;  // a write or sync failed: what is on the disk is unknown
};

}  // namespace lockstep::storage
