#include "node/archive/session.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// A leader without a quorum steps down within this many election timeouts.
constexpr int kDeposedWithin = 3;
// Listings may be late or incomplete, so a history is given up only after several searches.
constexpr Tunable<int> kSearchesBeforeGap{"archive_searches_before_gap", 3};
constexpr Tunable<Duration> kSearchPause{"archive_search_pause", milliseconds(500)};
constexpr Tunable<Duration> kListingPatience{"archive_listing_timeout", seconds(3)};
// Another node notices within this time that it has to upload entries which this leader lacks.
constexpr Tunable<Duration> kPeerPatience{"archive_peer_upload_timeout", seconds(12)};
constexpr const char* kOtherDatabase = "it ends with another database than this cluster had";
constexpr const char* kSharedWithClone = "a copy of this cluster has used the same archive";

}  // namespace

ArchiveSession::ArchiveSession(ArchiveContext& context, std::unique_ptr<LogShipper>& shipper)
    : context_(context),
      shipper_(shipper),
      term_(context.consensus.core().term()),
      cluster_(context.cluster()),
      began_(context.now()),
      searching_since_(context.env.clock.wall()),
      job_(context) {}

bool ArchiveSession::is_over() const {
  const raft::Core& core = context_.consensus.core();
  return core.role() != raft::Role::leader || core.term() != term_ ||
         context_.cluster() != cluster_;
}

bool ArchiveSession::has_caught_up() const {
  return keeper_ && keeper_->has_base() && shipper_->archived() >= context_.applier.applied();
}

void ArchiveSession::tick() {
  if (!is_over()) clones_.tick();
  context_.is_cloned = clones_.is_cloned();
  if (keeper_ && clones_.take_need_for_history()) {
    keeper_.reset();
    searching_since_ = context_.env.clock.wall();
    abandon_history(std::exchange(shipper_, nullptr)->history(), kSharedWithClone);
  }
  if (keeper_ && shipper_->broken() != LogShipper::Break::none) {
    const auto broken = std::exchange(shipper_, nullptr);
    keeper_.reset();
    searching_since_ = context_.times.of(broken->archived().next(), context_.env.clock.wall());
    // After a compaction, another node may still have the entries.
    if (broken->broken() == LogShipper::Break::other_database)
      abandon_history(broken->history(), kOtherDatabase);
  }
  if (!keeper_) {
    if (job_.is_ready()) needs_new_history_ ? start_history() : find_history();
    return;
  }
  LogIndex goal = shipper_->goal();
  if (context_.now() >= upload_due_ || context_.is_draining) {
    upload_due_ = context_.now() + context_.target.policy.interval - context_.period() / 2;
    goal = LOCKSTEP_BUG(archive_uncommitted) ? context_.consensus.core().durable_index()
                                             : context_.applier.applied();
  }
  shipper_->ship_through(goal);
  keeper_->tick();
}

void ArchiveSession::find_history() {
  if (context_.now() < search_due_) return;
  const HistoryQuery query =
      context_.history_query(wait_ ? HistorySearch::thorough : HistorySearch::quick);
  job_.run([query](ArchivePlace& place) { return find_history_ends(place, query); },
           [this, query](const Result<HistoryEnds>& found) {
             search_due_ = context_.now() + kSearchPause();
             if (is_over()) return;
             // Another node has uploaded entries that were applied here during the search.
             const bool is_outdated = std::ranges::any_of(found->ends, [&](const HistoryEnd& end) {
               return query.applied < end.index() && end.index() <= context_.applier.applied();
             });
             if (!is_outdated) choose_history(*found);
           });
}

void ArchiveSession::choose_history(const HistoryEnds& found) {
  const HistoryEnd* furthest = found.ends.empty() ? nullptr : &found.ends.front();
  const bool is_ahead = furthest != nullptr && furthest->index() > context_.applier.applied();
  // Either a newer leader wrote that, or this cluster was started from an old copy of its disks.
  if (is_ahead && context_.now() < began_ + kDeposedWithin * context_.election_timeout) return;
  if (found.is_cloned && furthest != nullptr) {
    clones_.note_record(true);
    clones_.take_need_for_history();
    abandon_history(furthest->tail.history, kSharedWithClone);
    return start_history();
  }
  if (const HistoryEnd* end = context_.continuable(found)) {
    context_.log(LogLevel::info, fmt::format("continuing history {} after index {}",
                                             end->tail.history, end->index().value));
    context_.known_tail = end->tail;
    return use_history(end->tail.history, end->index(), *end->state, end);
  }
  const LogIndex index = furthest != nullptr ? furthest->index() : LogIndex{};
  if (!wait_ || index > wait_->end) wait_ = Wait{.since = context_.now(), .end = index};
  const Duration patience =
      found.has_history || !is_first_leader() ? patience_with(furthest) : Duration::zero();
  if (patience > Duration::zero() &&
      (++wait_->searches < kSearchesBeforeGap() || context_.now() < wait_->since + patience))
    return;
  needs_new_history_ = true;
  if (furthest != nullptr) {
    std::string why = furthest->state ? "it ends with another entry than this log"
                                      : "its last objects are corrupt";
    if (const auto& keys = context_.keys.file(); !furthest->state && keys && !keys->lost.empty())
      why = fmt::format("its last objects need the lost key {}, or are damaged",
                        fmt::join(keys->lost, " or "));
    if (is_ahead) why = "it is ahead of this cluster's log";
    if (index.next() < context_.consensus.core().first_index())
      why = fmt::format("the entries after index {} were compacted before they could be archived",
                        index.value);
    abandon_history(furthest->tail.history, why);
  }
  start_history();
}

// Entry 1 bootstraps a cluster, so the leader of entry 2 had no predecessor.
bool ArchiveSession::is_first_leader() const {
  return context_.consensus.core().term_at(LogIndex{2}) == term_;
}

Duration ArchiveSession::patience_with(const HistoryEnd* end) const {
  const raft::Core& core = context_.consensus.core();
  const bool lacks_entries = end != nullptr && end->index().next() < core.first_index();
  return lacks_entries && context_.has_peers() ? kPeerPatience() : kListingPatience();
}

void ArchiveSession::abandon_history(const std::string& history, const std::string& why) {
  LOCKSTEP_DEFENCE(archive_history_abandoned);
  ++context_.target.status.gaps;
  gap_ = fmt::format("history {} cannot be continued: {}", history, why);
  context_.log(LogLevel::warning,
               gap_ + ". Starting a new history; the time between the two cannot be restored");
  needs_new_history_ = true;
}

void ArchiveSession::start_history() {
  if (!gap_.empty() && !context_.take_repair()) return;
  gap_.clear();
  job_.read_pages(1, 0, [this](const sql::PageRange& range, std::optional<ArchivedState> state) {
    if (!state || is_over()) return;
    job_.forget_failure();
    const std::string history =
        fmt::format("{}-{:08x}", to_string(cluster_), context_.rng.next() >> 32U);
    context_.log(LogLevel::info,
                 fmt::format("starting history {} at index {}", history, range.index.value));
    use_history(history, range.index, *state, nullptr);
  });
}

void ArchiveSession::use_history(const std::string& history, LogIndex index,
                                 const ArchivedState& state, const HistoryEnd* end) {
  CHECK(!keeper_);  // It would refer to the shipper that is replaced here.
  needs_new_history_ = false;
  wait_.reset();
  upload_due_ = {};
  const auto tail_time = end != nullptr ? std::optional(end->tail.time) : std::nullopt;
  shipper_ = std::make_unique<LogShipper>(context_, history, index, state, tail_time);
  keeper_ = std::make_unique<HistoryKeeper>(context_, *shipper_, end);
  tick();
}

void ArchiveSession::describe(ArchiveStatus& status) const {
  status.active = true;
  if (clones_.is_cloned()) add_warning(status.warning, clones_.warning());
  if (status.error.empty()) status.error = job_.error().empty() ? gap_ : job_.error();
  if (context_.held < context_.applier.applied())
    status.backlog_bytes = context_.snapshotter.archive_backlog_bytes();
  if (!keeper_) {
    status.pending_since = searching_since_;
    return;
  }
  status.history = shipper_->history();
  status.archived = shipper_->archived();
  if (status.archived < context_.applier.applied())
    status.pending_since = context_.times.of(status.archived.next(), context_.env.clock.wall());
  keeper_->describe(status);
}

void ArchiveSession::check_invariants() const {
  CHECK((keeper_ != nullptr) == (shipper_ != nullptr));
  if (!keeper_) return;
  CHECK(!needs_new_history_ && !wait_);
  keeper_->check_invariants();
}

}  // namespace lockstep::node
