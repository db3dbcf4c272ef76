#include "node/archive/context.h"

#include <algorithm>
#include <chrono>

#include "base/instruments.h"
#include "node/common/settings.h"

namespace lockstep::node {
namespace {

constexpr Tunable<int> kInspectionPeriods{"archive_inspection_periods", 300};
constexpr Tunable<int> kRetryPeriodsMax{"archive_retry_periods_max", 8};
constexpr Tunable<Duration> kDrainRetryPause{"archive_drain_retry_pause", milliseconds(200)};
constexpr Tunable<Duration> kRepairDelayMin{"archive_repair_delay_min", seconds(5)};
constexpr Tunable<Duration> kRepairDelayMax{"archive_repair_delay_max", std::chrono::hours(1)};
// Abandoned jobs may still occupy the workers. Beyond this many jobs, no further one starts.
constexpr Tunable<std::size_t> kStoreJobsMax{"archive_store_jobs_max", 3 * kArchiveWorkers};

}  // namespace

Duration ArchiveContext::period() const {
  return std::min<Duration>(target.policy.interval, seconds(1));
}

Duration ArchiveContext::inspection_period() const {
  return std::min(target.policy.retention / 4, kInspectionPeriods() * period());
}

bool ArchiveContext::has_peers() const {
  return consensus.core().membership().members.size() > 1;
}

LogIndex ArchiveContext::end_of_earlier_terms() const {
  const raft::Core& core = consensus.core();
  LogIndex low = core.first_index().prev();
  if (core.term_at(low) == core.term()) return {};
  for (LogIndex high = applier.applied(); low < high;) {
    const LogIndex middle = low + ((high - low + 1) / 2);
    if (core.term_at(middle) == core.term())
      high = middle.prev();
    else
      low = middle;
  }
  return low;
}

std::optional<bool> ArchiveContext::foreign_keys_at(LogIndex index) const {
  const auto settings = settings_of(consensus.core().membership_at(index));
  return settings ? std::optional(settings->foreign_keys) : std::nullopt;
}

CarriedSettings ArchiveContext::settings_at(LogIndex index) const {
  return CarriedSettings::of(
      settings_of(consensus.core().membership_at(index)).value_or(ClusterSettings{}));
}

HistoryQuery ArchiveContext::history_query(HistorySearch search) const {
  return {.cluster = cluster(),
          .compacted = consensus.core().first_index().prev(),
          .applied = applier.applied(),
          .known_tail = known_tail,
          .search = search};
}

const HistoryEnd* ArchiveContext::continuable(const HistoryEnds& found) const {
  const auto end = std::ranges::find_if(found.ends, [this](const HistoryEnd& each) {
    return each.state && consensus.core().term_at(each.index()) == each.state->term;
  });
  return end == found.ends.end() ? nullptr : &*end;
}

void ArchiveContext::hold_log_after(LogIndex index) {
  held = index;
  snapshotter.hold_for_archive(index, target.policy.backlog_bytes_max);
}

bool ArchiveContext::take_repair() {
  if (now() < repair_at) return false;
  if (now() - repair_at > 4 * std::max(repair_delay, inspection_period())) repair_delay = {};
  repair_delay = std::min(std::max(2 * repair_delay, kRepairDelayMin()), kRepairDelayMax());
  repair_at = now() + repair_delay;
  return true;
}

void ArchiveJob::read_pages(std::uint32_t first, std::uint32_t count, PagesFn next) {
  env::run_on(
      context_.env.lanes, {env::LaneKind::apply, 0},
      [&database = context_.database, first, count] { return database.read_pages(first, count); },
      step([this, next = std::move(next)](const Result<sql::PageRange>& range) {
        if (!range && range.error().code == Errc::needs_migration)
          return note_failure(range.error());
        if (!range) return context_.failed(range.error());
        const auto term = context_.consensus.core().term_at(range->index);
        if (!term) return next(*range, std::nullopt);
        next(*range, ArchivedState{.term = *term,
                                   .page_sum = range->page_sum,
                                   .pages = range->pages,
                                   .last_insert_id = range->last_insert_id,
                                   .rows_affected = range->rows_affected});
      }));
}

void ArchiveJob::read_log(LogIndex first, LogIndex end,
                          std::function<void(std::vector<raft::Entry>)> next) {
  const std::uint64_t bytes = context_.target.policy.log_object_bytes;
  auto cached = context_.consensus.cache().take(first, end, end - first, bytes);
  if (!cached.empty()) return next(std::move(cached));
  context_.consensus.fetch(first, end, bytes, step(std::move(next)));
}

bool ArchiveJob::is_ready() const {
  if (is_busy_ || context_.target.workers.jobs() >= kStoreJobsMax()) return false;
  if (periods_ == 0) return true;
  // Half a period less makes the tick that is due then count.
  const Duration wait = (periods_ * context_.period()) - (context_.period() / 2);
  return context_.now() >= failed_at_ + (context_.is_draining ? kDrainRetryPause() : wait);
}

void ArchiveJob::note_failure(const Error& error) {
  ++context_.target.status.failures;
  error_ = error.text;
  failed_at_ = context_.now();
  periods_ = std::clamp(2 * periods_, 1, kRetryPeriodsMax());
}

void ArchiveJob::forget_failure() {
  error_.clear();
  periods_ = 0;
}

}  // namespace lockstep::node
