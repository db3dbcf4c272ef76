#include "storage/log/raft_log.h"

#include <algorithm>
#include <deque>
#include <limits>
#include <optional>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/codec.h"
#include "base/hash.h"
#include "storage/log/end_mark.h"
#include "storage/log/log_format.h"
#include "storage/log/log_replay.h"
#include "storage/log/raft_log_state.h"

namespace lockstep::storage {
namespace {

// As segment headers hold it: nothing at all for an empty one.
std::string encoded(const raft::Membership& membership) {
  return membership == raft::Membership{} ? std::string() : raft::encode(membership);
}

// Two segments never share a salt, not even if two starts share a seed: batches of the one would
// pass for the other's on a file that both have used.
std::uint64_t salt_of(const SegmentHeader& header, std::uint64_t draw) {
  Encoder place;
  place.u64(header.sequence);
  place.u64(header.previous.index.value);
  place.u64(header.previous.term.value);
  place.u64(header.chain.number);
  place.u64(header.chain.checksum);
  return LOCKSTEP_BUG(segments_share_salt) ? 1 : hash64(place.view(), draw);
}

}  // namespace

RaftLog::RaftLog(std::unique_ptr<State> state) : state_(std::move(state)) {}

// If this sync fails, only the end mark may be lost.
RaftLog::~RaftLog() {
  if (!state_->failed && !LOCKSTEP_BUG(end_mark_not_synced)) static_cast<void>(state_->sync_mark());
}

Result<RaftLog::Opened> RaftLog::open(env::Disk& disk, const LogOptions& options) {
  TRY_ASSIGN(Replayed replayed, replay_log(disk, options.durable));
  return open(disk, options, std::move(replayed));
}

Result<RaftLog::Opened> RaftLog::open(env::Disk& disk, const LogOptions& options,
                                      Replayed replayed) {
  CHECK(options.segment_bytes > 0);
  CHECK(options.segment_bytes % kBlockBytes == 0);
  if (replayed.damage) return std::unexpected(std::move(*replayed.damage));
  auto state = std::make_unique<State>(disk, options);
  const bool created = replayed.segments.empty();
  auto& leftovers = replayed.leftovers;
  if (created) {
    // Whoever took the log away did not mean the spares to tell of it.
    leftovers.insert(leftovers.end(), replayed.spares.begin(), replayed.spares.end());
  } else {
    TRY_ASSIGN(const auto others, state->spares.adopt(replayed.spares));
    leftovers.insert(leftovers.end(), others.begin(), others.end());
  }
  TRY(settle(disk, replayed));
  if (created) {
    SegmentHeader first;
    first.sequence = 1;
    first.salt = salt_of(first, state->salts.next());
    TRY(state->start_segment(first, {}));
    state->map.start(first);
  } else {
    state->map = std::move(replayed.map);
    state->segments = std::move(replayed.segments);
  }
  Opened opened;
  opened.log.reset(new RaftLog(std::move(state)));
  opened.recovered = std::move(replayed.recovered);
  opened.torn_tail_cut = replayed.tail && replayed.tail->torn;
  opened.created = created;
  RaftLog& log = *opened.log;
  if (replayed.membership_lost) {
    TRY(log.begin_at_image(options.durable, opened.recovered));
  } else if (replayed.relies_on_commit_mark) {
    const raft::Position base = opened.recovered.base;
    TRY(log.begin_at_image({base.index, base.term, encoded(opened.recovered.base_membership)},
                           opened.recovered));
  } else if (replayed.ends_at_damage) {
    TRY(log.reset(opened.recovered.base, opened.recovered.base_membership));
  } else if (!replayed.has_end_mark) {
    // The last batch may have been acknowledged, or will be now. settle() has made it durable.
    TRY(log.state_->mark_end());
  }
  TRY(log.state_->sync_mark());
  return opened;
}

// What follows the image's last entry may be promised and is kept; but if another entry stands
// there, the log is not one that leads on from the image.
Status RaftLog::begin_at_image(const Covered& image, raft::Recovered& recovered) {
  State& s = *state_;
  TRY_ASSIGN(auto membership, raft::decode_membership(image.membership));
  CHECK(image.index >= s.map.base().index);
  std::uint64_t gone = recovered.terms.size();
  raft::Write kept;
  if (image.index <= s.map.last().index) {
    TRY_ASSIGN(const raft::Position there, s.position_at(image.index));
    if (there.term == image.term) gone = image.index - s.map.base().index;
  }
  if (gone < recovered.terms.size()) {
    TRY_ASSIGN(kept.entries, read(image.index.next(), s.map.last().index.next(), UINT64_MAX));
  }
  const auto drop = [gone](auto& list) {
    list.erase(list.begin(), list.begin() + static_cast<std::ptrdiff_t>(gone));
  };
  drop(recovered.terms);
  drop(recovered.sizes);
  std::erase_if(recovered.memberships, [&](const auto& each) {
    return each.first <= image.index || kept.entries.empty();
  });
  recovered.base = {image.index, image.term};
  recovered.base_membership = std::move(membership);
  return s.begin_anew(recovered.base, image.membership, kept);
}

const Segment& RaftLog::State::segment_of(const BatchPlace& place) const {
  const auto at = std::ranges::lower_bound(segments, place.sequence, {},
                                           [](const Segment& s) { return s.header.sequence; });
  CHECK(at != segments.end());
  CHECK(at->header.sequence == place.sequence);
  return *at;
}

Status RaftLog::State::final_failure(const Error& error) {
  failed = true;
  // no_space would promise that nothing happened.
  return fail(error.code == Errc::no_space ? Errc::io : error.code, "raft log: " + error.text);
}

Status RaftLog::State::write_mark() {
  const Segment& active = segments.back();
  // Release 0.3.0 filled its segments to the last block.
  if (active.used_bytes + kBlockBytes > active.file_bytes) return {};
  mark_is_unsynced = true;
  return active.file->write(active.used_bytes, encode_end_mark(active, map));
}

Status RaftLog::State::mark_end() {
  const Status written = write_mark();
  return written || written.error().code == Errc::no_space ? Status()
                                                           : final_failure(written.error());
}

Status RaftLog::State::sync_mark() {
  if (!std::exchange(mark_is_unsynced, false)) return {};
  const Status synced = segments.back().file->sync();
  return synced ? synced : final_failure(synced.error());
}

Status RaftLog::State::check_room(LogIndex last) {
  if (last.value <= kLogCounterMax && map.chain().number < kLogCounterMax &&
      segments.back().header.sequence < kLogCounterMax)
    return {};
  return final_failure({Errc::invalid, "the maximum log index or batch number has been reached"});
}

Status RaftLog::append(const raft::Write& write) {
  State& s = *state_;
  if (s.failed) return fail(Errc::io, "raft log: an earlier write failed");
  const bool truncates = write.truncate_after && *write.truncate_after < s.map.last().index;
  if (!truncates && write.entries.empty()) return {};
  raft::Position previous = s.map.last();
  if (truncates) {
    CHECK(*write.truncate_after >= s.map.base().index);
    auto at = s.position_at(*write.truncate_after);
    if (!at) return s.final_failure(at.error());
    previous = *at;
  }
  LogIndex next = previous.index.next();
  Term term = previous.term;
  for (const auto& entry : write.entries) {
    CHECK(entry.index == next);
    CHECK(entry.term >= term);
    next = next.next();
    term = entry.term;
  }
  TRY(s.check_room(previous.index + write.entries.size()));
  const std::uint64_t bytes = encoded_batch_bytes(write.entries);
  const Segment& active = s.segments.back();
  const std::uint64_t with_mark = bytes + kBlockBytes;
  const bool leaves_hollow =
      active.is_hollow && bytes < s.long_batch_bytes &&
      !s.spares.find(segment_header_bytes(active.header) + with_mark).empty();
  if (!truncates && !leaves_hollow && active.used_bytes + with_mark <= active.file_bytes)
    return s.append_in_place(write);
  return s.append_in_new_segment(write, previous);
}

Status RaftLog::State::append_in_place(const raft::Write& write) {
  Segment& active = segments.back();
  BatchWriter batch(map.chain(), active.header.salt, write.entries,
                    {map.last().term, active.membership}, portion_bytes);
  const auto written = batch.write(*active.file, active.used_bytes);
  if (!written && !LOCKSTEP_BUG(write_error_ignored)) {
    if (written.error().code != Errc::no_space) return final_failure(written.error());
    // Legal where blocks that were written before take new room (btrfs, ZFS). Nobody was told of
    // it.
    half_written = true;
    return written;
  }
  if (LOCKSTEP_BUG(end_mark_before_sync)) TRY(note_appended(write, batch));
  const auto synced = LOCKSTEP_BUG(log_not_synced) ? Status() : active.file->sync();
  if (!synced && !LOCKSTEP_BUG(sync_error_ignored)) return final_failure(synced.error());
  half_written = false;
  return LOCKSTEP_BUG(end_mark_before_sync) ? Status() : note_appended(write, batch);
}

Status RaftLog::State::note_appended(const raft::Write& write, const BatchWriter& batch) {
  Segment& active = segments.back();
  const std::uint64_t offset = active.used_bytes;
  active.used_bytes += batch.bytes();
  if (active.is_hollow && batch.bytes() >= long_batch_bytes)
    active.file->leave_to_disk(0, active.used_bytes);
  note_batch(write, offset, batch.header());
  return mark_end();
}

// Header and batch become durable together, by the rename: a truncation and what replaces the cut
// entries are one step, whatever crashes.
Status RaftLog::State::append_in_new_segment(const raft::Write& write, raft::Position previous) {
  // A batch that turned out whole would be taken for the last one, which this does not follow.
  const Status cleared = half_written ? write_mark() : Status();
  if (!cleared)
    return cleared.error().code == Errc::no_space ? cleared : final_failure(cleared.error());
  half_written = false;
  SegmentHeader header;
  header.sequence = segments.back().header.sequence + 1;
  header.previous = previous;
  header.chain = map.chain();
  header.salt = salt_of(header, salts.next());
  header.membership = map.membership_at(previous.index);
  TRY_ASSIGN(const BatchHeader batch, start_segment(header, write.entries));
  map.continue_with(header);
  if (!write.entries.empty()) note_batch(write, segment_header_bytes(header), batch);
  return mark_end();
}

Result<BatchHeader> RaftLog::State::start_segment(const SegmentHeader& header,
                                                  const std::vector<raft::Entry>& entries) {
  BatchWriter batch(header.chain, header.salt, entries, {header.previous.term, {}}, portion_bytes);
  // Only the newest segment ever has unsynced blocks.
  TRY(sync_mark());
  const std::string spare = spares.find(segment_header_bytes(header) + batch.bytes() + kBlockBytes);
  bool renaming = false;
  auto segment = create_segment(disk,
                                {.header = header,
                                 .batch = batch,
                                 .file_bytes = segment_bytes,
                                 .spare = spare,
                                 .hollow = last_was_long || batch.bytes() >= long_batch_bytes},
                                renaming);
  if (!segment) {
    // Before the rename nothing of it is part of the log.
    if (segment.error().code == Errc::no_space && !renaming)
      return fail(Errc::no_space, "raft log: " + segment.error().text);
    return std::unexpected(final_failure(segment.error()).error());
  }
  if (!spare.empty()) spares.taken();
  segments.push_back(std::move(*segment));
  return entries.empty() ? BatchHeader{} : batch.header();
}

void RaftLog::State::note_batch(const raft::Write& write, std::uint64_t offset,
                                const BatchHeader& header) {
  last_was_long = batch_bytes(header) >= long_batch_bytes;
  map.add_batch({header.first, segments.back().header.sequence, offset, header},
                write.entries.back().term);
  for (const auto& entry : write.entries) {
    if (entry.kind != raft::EntryKind::config) continue;
    map.add_membership(entry.index, entry.payload.view());
    segments.back().membership = entry.index;
  }
}

// The batch's bytes, certainly those that were appended.
Result<std::string> RaftLog::State::read_batch(const BatchPlace& place) const {
  const Segment& segment = segment_of(place);
  std::string bytes(kBatchHeaderBytes + place.header.body_bytes, '\0');
  TRY(env::read_exactly(*segment.file, place.offset, bytes));
  const auto header = decode_batch_header(bytes);
  const bool right = header && header->checksum == place.header.checksum &&
                     (body_is_intact(*header, bytes) || !place.checked);
  if (!right)
    return fail(Errc::corrupt, segment_name(segment.header.sequence) + ": offset " +
                                   std::to_string(place.offset) + ", batch " +
                                   std::to_string(place.header.number) +
                                   ": damaged since it was written");
  return bytes;
}

Result<std::shared_ptr<const DecodedBatch>> RaftLog::State::decoded(const BatchPlace& place) const {
  if (auto known = cache.find(place)) return known;
  auto batch = std::make_shared<DecodedBatch>();
  TRY_ASSIGN(batch->bytes, read_batch(place));
  TRY_ASSIGN(batch->entries, decode_body(place.header, batch->bytes));
  return batch;
}

Result<raft::Position> RaftLog::State::position_at(LogIndex index) const {
  if (index == map.base().index) return map.base();
  if (index == map.last().index) return map.last();
  const BatchPlace& place = map.batch(map.batch_of(index));
  TRY_ASSIGN(const std::string bytes, read_batch(place));
  TRY_ASSIGN(const auto entries, decode_body(place.header, bytes));
  return raft::Position{index, entries[index - place.first].term};
}

Result<std::vector<raft::Entry>> RaftLog::read(LogIndex first, LogIndex end,
                                               std::uint64_t bytes_max) {
  State& s = *state_;
  CHECK(first < end);
  CHECK(first > s.map.base().index);
  CHECK(end <= s.map.last().index.next());
  std::vector<raft::Entry> out;
  std::uint64_t total = 0;
  for (std::size_t i = s.map.batch_of(first); first < end; ++i) {
    const BatchPlace& place = s.map.batch(i);
    TRY_ASSIGN(const auto batch, s.decoded(place));
    const LogIndex batch_end = s.map.batch_end(i);
    for (const LogIndex stop = std::min(end, batch_end); first < stop; first = first.next()) {
      const EntryView& entry = batch->entries[first - place.first];
      total += entry.payload.size();
      if (!out.empty() && total > bytes_max) break;
      out.push_back({entry.term, entry.index, entry.kind,
                     entry.payload.empty() ? Blob() : Blob(std::string(entry.payload))});
    }
    if (first == batch_end) continue;
    s.cache.keep(place, batch);
    break;
  }
  return out;
}

std::vector<LogStretch> RaftLog::stretches() const {
  std::vector<LogStretch> all;
  for (const Segment& segment : state_->segments)
    all.push_back({segment.header.previous.index, segment.used_bytes});
  return all;
}

SegmentMark RaftLog::newest() const {
  const Segment& segment = state_->segments.back();
  return {segment.header.sequence, segment.header.salt, segment.file_bytes};
}

Status RaftLog::drop_through(raft::Position base) {
  State& s = *state_;
  if (s.failed) return fail(Errc::io, "raft log: an earlier write failed");
  bool dropped = false;
  while (s.segments.size() > 1) {
    // The first segment's entries in force end where a later segment starts.
    LogIndex end = s.segments[1].header.previous.index;
    for (std::size_t i = 2; i < s.segments.size(); ++i)
      end = std::min(end, s.segments[i].header.previous.index);
    if (end > base.index) break;
    // One after the other: a crash must not leave a gap, which replay takes for a lost file.
    TRY(s.retire_front());
    if (const auto synced = s.disk.sync_dir(); !synced) return s.final_failure(synced.error());
    dropped = true;
  }
  if (dropped) s.map.drop_before(s.segments.front().header);
  return {};
}

std::optional<SpareAhead> RaftLog::spare_wanted() const {
  const Segment& active = state_->segments.back();
  const bool is_due = active.is_hollow || active.used_bytes > active.file_bytes / 2;
  if (!is_due || state_->last_was_long) return std::nullopt;
  return state_->spares.wanted(active.header.sequence + 1);
}

Status RaftLog::add_spare(const SpareAhead& spare) {
  if (const auto added = state_->spares.add(spare); !added)
    return state_->final_failure(added.error());
  return {};
}

Status RaftLog::State::retire_front() {
  if (const auto retired = spares.retire(segments.front()); !retired)
    return final_failure(retired.error());
  segments.pop_front();
  return {};
}

Status RaftLog::reset(raft::Position at, const raft::Membership& membership) {
  State& s = *state_;
  CHECK(at.index.value > 0);
  if (s.failed) return fail(Errc::io, "raft log: an earlier write failed");
  return s.begin_anew(at, encoded(membership), {});
}

// A header without a batch before it voids all older segments, which then only have to be removed.
// The entries of `write` become durable with it.
Status RaftLog::State::begin_anew(raft::Position at, std::string membership,
                                  const raft::Write& write) {
  TRY(check_room(at.index + write.entries.size()));
  if (encoded_batch_bytes(write.entries) > std::numeric_limits<std::uint32_t>::max())
    return fail(Errc::corrupt,
                "raft log: the entries after the snapshot exceed the batch limit of 4 GiB");
  SegmentHeader header;
  header.sequence = segments.back().header.sequence + 1;
  header.previous = at;
  header.salt = salt_of(header, salts.next());
  header.membership = std::move(membership);
  if (LOCKSTEP_BUG(reset_removes_log_first)) {
    TRY(sync_mark());
    while (!segments.empty()) TRY(retire_front());
    if (const auto synced = disk.sync_dir(); !synced) return final_failure(synced.error());
  }
  TRY_ASSIGN(const BatchHeader batch, start_segment(header, write.entries));
  map.start(header);
  if (!write.entries.empty()) note_batch(write, segment_header_bytes(header), batch);
  TRY(mark_end());
  while (segments.size() > 1) TRY(retire_front());
  if (const auto synced = disk.sync_dir(); !synced) return final_failure(synced.error());
  return {};
}

}  // namespace lockstep::storage
