#include "node/archive/standby.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::node {
namespace {

// The first searches of a term come quickly, because a leader that lacks entries is waiting.
constexpr Tunable<int> kQuickSearches{"archive_quick_searches", 4};
constexpr Tunable<Duration> kQuickSearchPause{"archive_quick_search_pause", seconds(2)};
constexpr Tunable<int> kSearchPeriods{"archive_search_periods", 15};
// Later searches take at most this share of the time.
constexpr Tunable<int> kSearchTimeShare{"archive_search_time_share", 20};
// If the cluster has had no history for this long, there is none that needs the older entries.
constexpr Tunable<Duration> kNoHistoryPatience{"archive_no_history_timeout", seconds(30)};

}  // namespace

ArchiveStandby::ArchiveStandby(ArchiveContext& context, std::unique_ptr<LogShipper>& shipper,
                               LogIndex led_through)
    : context_(context), shipper_(shipper), led_through_(led_through), job_(context) {}

bool ArchiveStandby::has_successor() const {
  const raft::Core& core = context_.consensus.core();
  return core.leader() && core.role() != raft::Role::leader;
}

LogIndex ArchiveStandby::orphaned_through() const {
  return has_successor() ? context_.end_of_earlier_terms() : context_.applier.applied();
}

LogIndex ArchiveStandby::urgent_through() const {
  return context_.is_draining && !has_successor() ? context_.applier.applied() : led_through_;
}

bool ArchiveStandby::has_caught_up() const {
  if (context_.held >= urgent_through()) return true;
  return !shipper_ && fruitless_at_ && context_.now() < *fruitless_at_ + kQuickSearchPause();
}

void ArchiveStandby::tick() {
  if (LOCKSTEP_BUG(archive_follower_forgets) && !shipper_)
    return context_.hold_log_after(context_.applier.applied());
  if (shipper_) {
    shipper_->ship_through(urgent_through());
    if (shipper_->broken() == LogShipper::Break::none && shipper_->archived() < shipper_->goal())
      return;
    if (shipper_->broken() != LogShipper::Break::none) fruitless_at_ = context_.now();
    shipper_.reset();
    led_through_ = {};
  }
  if (const Term term = context_.consensus.core().term(); term != term_) {
    term_ = term;
    searches_ = 0;
    last_end_.reset();
    search_due_ = context_.now() + kQuickSearchPause();
  }
  const bool is_urgent = !has_caught_up();
  if (!is_urgent && !context_.snapshotter.waits_for_archive() &&
      context_.held >= orphaned_through())
    return job_.forget_failure();
  if (job_.is_ready() && (is_urgent || context_.now() >= search_due_)) search();
}

void ArchiveStandby::search() {
  const HistoryQuery query = context_.history_query(next_search_);
  job_.run([query](ArchivePlace& place) { return find_history_ends(place, query); },
           [this, query, began = context_.now()](const Result<HistoryEnds>& found) {
             const TimePoint now = context_.now();
             const bool is_quick = ++searches_ < kQuickSearches();
             search_due_ = now + (is_quick ? kQuickSearchPause()
                                           : std::max(kSearchPeriods() * context_.period(),
                                                      kSearchTimeShare() * (now - began)));
             if (query.cluster == context_.cluster()) note(*found, query);
           });
}

void ArchiveStandby::note(const HistoryEnds& found, const HistoryQuery& query) {
  const TimePoint now = context_.now();
  if (found.has_history) no_history_.reset();
  if (found.is_cloned) return context_.hold_log_after(query.applied);
  const HistoryEnd* end = context_.continuable(found);
  if (end == nullptr) {
    if (!found.ends.empty() && found.ends.front().index() > query.applied)
      return context_.hold_log_after(query.applied);
    if (std::exchange(next_search_, HistorySearch::thorough) != HistorySearch::thorough) return;
    fruitless_at_ = now;
    led_through_ = {};
    if (found.has_history || (no_history_ && now < no_history_->at + kNoHistoryPatience())) return;
    if (no_history_) context_.hold_log_after(no_history_->index);
    no_history_ = Sighting{.at = now, .index = query.applied};
    return;
  }
  context_.known_tail = end->tail;
  const bool has_stalled = std::exchange(last_end_, end->index()) == end->index();
  // The leader may have gone on to another history.
  next_search_ = has_stalled ? HistorySearch::thorough : HistorySearch::known;
  const LogIndex goal = std::max(urgent_through(), has_stalled ? orphaned_through() : LogIndex{});
  if (goal <= end->index()) return context_.hold_log_after(end->index());
  context_.log(LogLevel::info,
               fmt::format("uploading the entries {} to {}, which history {} lacks",
                           end->index().next().value, goal.value, end->tail.history));
  CHECK(!shipper_);
  LOCKSTEP_DEFENCE(archive_follower_uploads);
  shipper_ = std::make_unique<LogShipper>(context_, end->tail.history, end->index(), *end->state,
                                          end->tail.time);
  shipper_->ship_through(goal);
}

}  // namespace lockstep::node
