#include "restore/archive/verify.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/duration.h"
#include "node/archive/place.h"
#include "node/common/lineage.h"
#include "restore/archive/archive_restore.h"
#include "restore/archive/restore_replay.h"

namespace lockstep::restore {
namespace {

class WindowCheck {
 public:
  WindowCheck(const ArchiveSource& source, WallTime window_start, env::File& scratch)
      : source_(source),
        window_start_(window_start),
        scratch_(scratch),
        reader_(source.reader(), source.hooks()) {}

  Result<ArchiveVerdict> run(const std::vector<node::ArchiveHistory>& histories) {
    const auto clusters = group_by_cluster(histories);
    const ClusterHistories& cluster = clusters.back();
    verdict_.cluster = cluster[0]->cluster();
    verdict_.from = verdict_.until = verdict_.last_upload = cluster.back()->newest_time();
    const node::ArchiveHistory* previous = nullptr;
    for (const node::ArchiveHistory* history : cluster) {
      if (history->bases.empty()) continue;
      if (previous != nullptr) TRY(record(check_transition(*previous, *history)));
      if (history == cluster.back() || history->newest_time() >= window_start_)
        TRY(check_history(*history));
      previous = history;
    }
    for (const auto& [name, why] : reader_.damage()) add_problem(why);
    TRY(check_other_clusters(clusters));
    if (verdict_.problems.empty() && (cluster.size() > 1 || previous == nullptr))
      TRY(record(restore_newest()));
    for (const node::ArchiveHistory* history : cluster)
      if (history->name == verdict_.newest.history) note_last_upload(*history);
    return std::move(verdict_);
  }

 private:
  void add_problem(const std::string& text) {
    if (std::ranges::count(verdict_.problems, text) == 0) verdict_.problems.push_back(text);
  }

  // Turns damage into a problem.
  Status record(Status status) {
    if (status || status.error().code != Errc::corrupt) return status;
    add_problem(status.error().text);
    return {};
  }

  Status check_history(const node::ArchiveHistory& history) {
    const std::vector<node::ObjectName>& bases = history.bases;
    // Retention may be deleting the bases before this one.
    std::size_t first = 0;
    for (std::size_t i = 0; i < bases.size(); ++i)
      if (bases[i].time <= window_start_) first = i;
    verdict_.from = std::min(verdict_.from, bases[first].time);
    for (std::size_t i = first; i < bases.size(); ++i) {
      const LogIndex end =
          i + 1 < bases.size() ? bases[i + 1].last : node::state_index(*history.tail());
      TRY(record(check_base(history, bases[i], std::max(end, bases[i].last))));
      ++verdict_.bases;
    }
    return {};
  }

  Status check_base(const node::ArchiveHistory& history, const node::ObjectName& base,
                    LogIndex end) {
    Replay replay(history, reader_, scratch_);
    TRY(replay.copy_base(base));
    LogCursor log(history, reader_, base.first, end);
    // Later transactions could overwrite a wrong page of the base.
    for (const LogIndex stop : {base.last, end}) {
      while (replay.at().index < stop) {
        TRY(reader_.report({.phase = "replaying the log",
                            .done = replay.at().index - base.first,
                            .total = end - base.first}));
        TRY_ASSIGN(const node::ArchivedEntry entry, log.next());
        TRY(replay.apply(entry));
      }
      TRY(replay.verify());
    }
    verdict_.newest = replay.at();
    return {};
  }

  Status check_transition(const node::ArchiveHistory& earlier, const node::ArchiveHistory& later) {
    const node::ObjectName& end = *earlier.tail();
    const node::ObjectName& start = later.bases.front();
    if (start.time <= window_start_ || start.last <= node::state_index(end)) return {};
    if (start.first == start.last) {
      TRY_ASSIGN(const node::ArchivedLog before, reader_.read_log(end));
      TRY_ASSIGN(const node::ArchivedLog after, reader_.read_log(start));
      if (before.state.hash() == after.state.hash()) return {};
    }
    return fail(
        Errc::corrupt,
        fmt::format("the archive has a gap from {} (index {}) to {} (index {}), between the "
                    "histories {} and {}",
                    time_text(end.time), node::state_index(end).value, time_text(start.time),
                    start.last.value, earlier.name, later.name));
  }

  // An earlier object may have a later time, from a clock that ran ahead.
  void note_last_upload(const node::ArchiveHistory& history) {
    const node::ObjectName* last = history.tail();
    if (last == nullptr) return;
    if (!history.bases.empty() && history.bases.back().first >= node::state_index(*last))
      last = &history.bases.back();
    verdict_.last_upload = last->time;
  }

  Status check_other_clusters(const std::vector<ClusterHistories>& clusters) {
    if (clusters.size() == 1) return {};
    TRY_ASSIGN(const node::Lineage lineage,
               node::Lineage::read(source_.store, source_.prefix, node::kListingAttempts));
    const auto has_base = [](const node::ArchiveHistory* history) {
      return !history->bases.empty();
    };
    for (const ClusterHistories& other : clusters) {
      if (&other == &clusters.back()) continue;
      const auto objection =
          lineage.objection(verdict_.cluster, std::string(other[0]->cluster()), true);
      if (objection && std::ranges::any_of(other, has_base) &&
          !LOCKSTEP_BUG(verify_checks_the_copy))
        add_problem(*objection +
                    ": choose a cluster with --history, or delete the objects of the one that you "
                    "do not need");
      else
        check_other_cluster(*other.back());
    }
    return {};
  }

  void check_other_cluster(const node::ArchiveHistory& newest) {
    const std::string text =
        fmt::format("cluster {} also wrote to the archive, until {}, and was not checked",
                    newest.cluster(), time_text(newest.newest_time()));
    if (newest.newest_time() < verdict_.from)
      verdict_.notes.push_back(text);
    else
      add_problem(text + ": choose a cluster with --history");
  }

  Status restore_newest() {
    TRY_ASSIGN(const ArchiveRestore restored,
               restore_from_archive(source_, {.history = verdict_.cluster}, scratch_));
    verdict_.newest = restored.database;
    std::ranges::copy(restored.database.notes, std::back_inserter(verdict_.notes));
    return {};
  }

  const ArchiveSource& source_;
  const WallTime window_start_;
  env::File& scratch_;
  ArchiveReader reader_;
  ArchiveVerdict verdict_;
};

// Whether retention has deleted a base of `before`.
bool has_lost_base(const std::vector<node::ArchiveHistory>& before,
                   const std::vector<node::ArchiveHistory>& after) {
  return std::ranges::any_of(before, [&after](const node::ArchiveHistory& old) {
    const auto now = std::ranges::find(after, old.name, &node::ArchiveHistory::name);
    return !old.bases.empty() && (now == after.end() || now->bases.empty() ||
                                  now->bases.front().first > old.bases.front().first);
  });
}

}  // namespace

Status check_age(std::string_view what, WallTime time, WallTime now, Duration max_age) {
  const std::int64_t tolerance_ms = std::min(max_age, kClockTolerance) / milliseconds(1);
  if (time.unix_ms > now.unix_ms + tolerance_ms && !LOCKSTEP_BUG(future_backup_is_fresh))
    return fail(Errc::stale,
                fmt::format("{} is dated {}, which is in the future, so --max-age cannot be "
                            "checked. Correct the clock of the leader or of this machine",
                            what, time_text(time)));
  if (time.unix_ms >= now.unix_ms - (max_age / milliseconds(1))) return {};
  return fail(Errc::stale,
              fmt::format("{} is from {}, more than --max-age ({}) ago. Uploads are failing, or "
                          "nothing was written since",
                          what, time_text(time), lockstep::to_string(max_age)));
}

Result<ArchiveVerdict> verify_archive(const ArchiveSource& source, const std::string& history,
                                      WallTime window_start, env::File& scratch) {
  TRY_ASSIGN(ArchiveListing listing, ArchiveListing::read(source, history));
  TRY(check_not_cloned(source, listing.histories().back().cluster(), history));
  auto verdict = WindowCheck(source, window_start, scratch).run(listing.histories());
  if (!verdict || verdict->problems.empty()) return verdict;
  // The problem may be an incomplete listing, or objects that expired during the check.
  TRY_ASSIGN(const bool has_grown, listing.complete());
  TRY_ASSIGN(const ArchiveListing fresh, ArchiveListing::read(source, history));
  if (has_lost_base(listing.histories(), fresh.histories()))
    return WindowCheck(source, window_start, scratch).run(fresh.histories());
  return has_grown ? WindowCheck(source, window_start, scratch).run(listing.histories()) : verdict;
}

}  // namespace lockstep::restore
