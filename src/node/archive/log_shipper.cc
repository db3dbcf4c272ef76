#include "node/archive/log_shipper.h"

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kEncodedObjectsMax{"archive_encoded_objects_max", 2};
// Readers rely on the limit of the format, so a seed may only lower this.
constexpr Tunable<std::uint64_t> kEntriesPerObject{"archive_entries_per_object",
                                                   kLogObjectEntriesMax};

// The search for a history's last page entry reads at most this many objects.
constexpr int kTailObjectsMax = 16;

// Whether the page entry `next` can follow the history that ends at `end`, if it is in the middle
// of a transaction. ArchivedState cannot tell, because it leaves an unfinished transaction out.
// Returns true if the history's last page entry is not found.
Result<bool> continues_transaction(ArchivePlace& place, const std::string& history, LogIndex end,
                                   const Blob& next) {
  TRY_ASSIGN(const wire::PageEntry after, wire::decode_page_entry(next.view()));
  if (after.header.begins || LOCKSTEP_BUG(archive_gap_ignored)) return true;
  for (int objects = 0; objects < kTailObjectsMax; ++objects) {
    TRY_ASSIGN(const auto name,
               place.last_log(history, earliest_object_start(end), end, end.next()));
    if (!name || name->last < end) break;
    TRY_ASSIGN(auto body, place.read(*name));
    if (!body) break;
    const auto log = decode_archived_log(*name, std::move(*body));
    if (!log) break;
    for (; end >= name->first; end = end.prev()) {
      const Blob& pages = log->entries.at(end - name->first).pages;
      if (pages.size() == 0) continue;
      TRY_ASSIGN(const wire::PageEntry before, wire::decode_page_entry(pages.view()));
      return !before.header.commits && before.header.hash_after == after.header.hash_before;
    }
  }
  return true;
}

}  // namespace

LogShipper::LogShipper(ArchiveContext& context, std::string history, LogIndex archived,
                       ArchivedState state, std::optional<WallTime> tail_time)
    : context_(context),
      history_(std::move(history)),
      writer_(context.rng.next()),
      unchecked_end_(archived),
      goal_(archived),
      archived_(archived),
      encoded_through_(archived),
      state_(state),
      time_(tail_time),
      encoding_(context),
      upload_(context) {
  context_.hold_log_after(archived);
}

void LogShipper::ship_through(LogIndex index) {
  goal_ = std::max(goal_, index);
  // A cluster that was started from an old copy of its disks can reach the same index and term.
  const sql::DatabaseStatus database = context_.database.status();
  if (database.applied == encoded_through_ && database.hash != state_.hash() &&
      !LOCKSTEP_BUG(archive_gap_ignored))
    break_ = Break::other_database;
  advance();
}

void LogShipper::advance() {
  if (!encoded_.empty() && upload_.is_ready()) upload_next();
  if (encoded_.size() < kEncodedObjectsMax() && encoded_through_ < goal_ && break_ == Break::none &&
      encoding_.is_ready())
    encode_next();
}

void LogShipper::encode_next() {
  const raft::Core& core = context_.consensus.core();
  if (encoded_through_.next() < core.first_index()) {
    if (!LOCKSTEP_BUG(archive_gap_ignored)) {
      break_ = Break::compacted;
      return;
    }
    encoded_through_ = core.first_index().prev();
    if (encoded_through_ >= goal_) return;
  }
  const LogIndex first = encoded_through_.next();
  LogIndex end = std::min({goal_.next(), core.durable_index().next(), first + kEntriesPerObject()});
  if (end <= first) return;
  // The name states one setting and one slack for all entries of the object.
  while (core.membership_index_at(end.prev()) > first) end = core.membership_index_at(end.prev());
  // A restore finds the steps of a clock by the names, which have the time of the last entry.
  ApplyTimes::Span span = context_.times.span(first, end, context_.env.clock.wall(), time_);
  end = first + span.times.size();
  follow_settings(first);
  ObjectName name{.history = history_,
                  .kind = ObjectKind::log,
                  .first = first,
                  .last = first,
                  .part = log_part(span.slack_ms, context_.foreign_keys_at(first)),
                  .time = {},
                  .writer = writer_};
  encoding_.read_log(first, end, [this, name, span](std::vector<raft::Entry> entries) {
    start_encoding(name, std::move(entries), span.times);
  });
}

void LogShipper::follow_settings(LogIndex first) {
  const CarriedSettings settings = context_.settings_at(first);
  if (record_) {
    if (record_->settings() == settings || LOCKSTEP_BUG(archive_misses_changed_setting)) return;
    writer_ = context_.rng.next();
  }
  record_ = {.history = history_, .first = first, .writer = writer_, .bits = settings.bits()};
}

void LogShipper::start_encoding(const ObjectName& name, std::vector<raft::Entry> entries,
                                const std::vector<WallTime>& times) {
  const auto pages = std::ranges::find(entries, raft::EntryKind::pages, &raft::Entry::kind);
  const bool checks_end = unchecked_end_ && pages != entries.end();
  const Blob next = checks_end ? pages->payload : Blob();
  auto work = [name, state = state_, entries = std::move(entries), times, checks_end, next,
               end = unchecked_end_.value_or(LogIndex{})](ArchivePlace& place) -> Result<Encoded> {
    if (checks_end) {
      TRY_ASSIGN(const bool fits, continues_transaction(place, name.history, end, next));
      if (!fits) return Encoded{.name = name, .bytes = nullptr, .state = state};
    }
    return encode(name, state, entries, times);
  };
  encoding_.run(std::move(work), [this, checks_end](Result<Encoded> object) {
    if (object->bytes == nullptr) {
      break_ = Break::other_database;
      return;
    }
    if (checks_end) unchecked_end_.reset();
    encoded_through_ = object->name.last;
    state_ = object->state;
    time_ = object->name.time;
    CHECK(record_ && record_->writer == object->name.writer);
    object->record = *record_;
    encoded_.push_back(std::move(*object));
    advance();
  });
}

Result<LogShipper::Encoded> LogShipper::encode(ObjectName name, ArchivedState state,
                                               const std::vector<raft::Entry>& entries,
                                               const std::vector<WallTime>& times) {
  ArchivedLog log{.state = state, .entries = {}};
  for (const raft::Entry& entry : entries) {
    log.state.term = entry.term;
    name.last = entry.index;
    name.time = times[entry.index - name.first];
    log.entries.push_back({.term = entry.term, .time = name.time, .pages = {}});
    if (entry.kind != raft::EntryKind::pages) continue;
    TRY_ASSIGN(const wire::PageEntry decoded, wire::decode_page_entry(entry.payload.view()));
    if (!log.state.admits(decoded.header) && !LOCKSTEP_BUG(archive_gap_ignored))
      return Encoded{.name = name, .bytes = nullptr, .state = state};
    log.state.advance(decoded.header);
    log.entries.back().pages = entry.payload;
  }
  auto bytes =
      std::make_shared<const std::string>(encode_object(to_string(name), encode_archived_log(log)));
  return Encoded{.name = std::move(name), .bytes = std::move(bytes), .state = log.state};
}

void LogShipper::upload_next() {
  // The record comes first, so that a crash leaves no entry whose settings are unknown.
  const auto upload = [object = encoded_.front(),
                       stored = stored_record_](ArchivePlace& place) -> Status {
    if (stored != object.record) TRY(place.put(object.record));
    return place.put(object.name, *object.bytes);
  };
  upload_.run(upload, [this](const Status&) {
    stored_record_ = std::move(encoded_.front().record);
    archived_ = encoded_.front().name.last;
    context_.known_tail = std::move(encoded_.front().name);
    encoded_.pop_front();
    context_.hold_log_after(archived_);
    advance();
  });
}

void LogShipper::check_invariants() const {
  // The log keeps every entry that the history lacks.
  CHECK(context_.held == archived_);
  CHECK(encoded_.size() <= kEncodedObjectsMax());
  if (LOCKSTEP_BUG(archive_gap_ignored)) return;
  // The waiting objects continue the history without a hole.
  LogIndex end = archived_;
  for (const Encoded& object : encoded_) {
    CHECK(object.name.first == end.next() && object.name.last > end);
    end = object.name.last;
  }
  CHECK(end == encoded_through_);
  CHECK(encoded_through_ <= goal_);
}

}  // namespace lockstep::node
