#include "node/archive/history_ends.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/archive/catalog.h"
#include "node/common/lineage.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kHistoryEndsMax{"archive_history_ends_max", 8};
constexpr Tunable<int> kDamagedTailsMax{"archive_damaged_tails_max", 8};

void keep_further(std::optional<ObjectName>& best, const std::optional<ObjectName>& other) {
  if (other && (!best || state_index(*other) >= state_index(*best))) best = other;
}

// A damaged tail is passed over, so that its entries are uploaded again if the log still has them.
Result<std::optional<HistoryEnd>> find_end(ArchivePlace& place, const HistoryQuery& query,
                                           const std::string& history, LogIndex low) {
  TRY_ASSIGN(const auto base, place.newest(history, ObjectKind::base));
  std::optional<ObjectName> copy = base;
  if (!base) {
    TRY_ASSIGN(copy, place.newest(history, ObjectKind::start));
  }
  std::optional<ObjectName> log;
  if (query.search != HistorySearch::thorough) {
    if (!copy) return std::nullopt;
    TRY_ASSIGN(log, place.last_log_near(history, query.applied));
  }
  if (!log) {
    TRY_ASSIGN(log, place.last_log(history, low, query.applied));
  }
  const std::optional<ObjectName>& known = query.known_tail;
  if (known && known->history == history && known->kind == ObjectKind::log)
    keep_further(log, known);
  // A base may begin beyond the log that has been uploaded.
  if (log && !base) copy.reset();
  std::optional<HistoryEnd> end;
  for (int damaged = 0; damaged <= kDamagedTailsMax() && (log || copy);) {
    std::optional<ObjectName> tail = copy;
    keep_further(tail, log);
    end = HistoryEnd{.tail = *tail, .base = base};
    if (end->index() < query.compacted || end->index() > query.applied) break;
    TRY_ASSIGN(end->state, place.read_state(*tail));
    if (end->state) break;
    LOCKSTEP_DEFENCE(archive_damaged_tail_skipped);
    // A listing can still show a log object that retention has deleted, because the base covers it.
    const bool is_covered = tail->kind == ObjectKind::log && copy && tail->last <= copy->first;
    if (!is_covered) ++damaged;
    if (tail->kind != ObjectKind::log) {
      copy.reset();
      continue;
    }
    TRY_ASSIGN(log, place.last_log(history, low, tail->first, tail->first));
  }
  return end;
}

Result<std::vector<HistoryEnd>> find_ends(ArchivePlace& place, const HistoryQuery& query,
                                          const std::vector<std::string>& histories, LogIndex low) {
  std::vector<HistoryEnd> ends;
  for (const std::string& history : histories) {
    TRY_ASSIGN(auto end, find_end(place, query, history, low));
    if (!end) continue;
    const auto after =
        std::ranges::upper_bound(ends, end->index(), std::greater<>(), &HistoryEnd::index);
    ends.insert(after, std::move(*end));
    if (ends.size() > kHistoryEndsMax()) ends.pop_back();
  }
  return ends;
}

}  // namespace

LogIndex HistoryEnd::index() const {
  return state_index(tail);
}

Result<HistoryEnds> find_history_ends(ArchivePlace& place, const HistoryQuery& query) {
  const std::optional<ObjectName>& known = query.known_tail;
  const bool is_known = known && known->history.starts_with(to_string(query.cluster));
  std::vector<std::string> histories;
  if (query.search == HistorySearch::thorough) {
    TRY_ASSIGN(histories, place.histories(query.cluster));
  } else if (query.search == HistorySearch::quick || !is_known) {
    TRY_ASSIGN(histories, place.most_histories(query.cluster));
  }
  if (is_known && std::ranges::find(histories, known->history) == histories.end())
    histories.push_back(known->history);
  const LogIndex low = earliest_object_start(query.compacted);
  TRY_ASSIGN(auto ends, find_ends(place, query, histories, low));
  if (query.search == HistorySearch::thorough && low > LogIndex{} &&
      (ends.empty() || ends.front().index() < query.compacted)) {
    TRY_ASSIGN(ends, find_ends(place, query, histories, {}));
  }
  // This comes last, so that it finds the record if a listed history was started after it.
  TRY_ASSIGN(const bool is_cloned,
             ends.empty() ? false : place.has_mark(cloned_mark(to_string(query.cluster))));
  return HistoryEnds{.has_history = !histories.empty(),
                     .is_cloned = is_cloned && !LOCKSTEP_BUG(cloned_history_continued),
                     .ends = std::move(ends)};
}

}  // namespace lockstep::node
