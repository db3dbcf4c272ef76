#include "node/archive/retention.h"

#include <algorithm>
#include <deque>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/archive/inspection.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kDeletionBatch{"archive_deletion_batch", 1000};
// If this many bases in a row are damaged, the search for an intact one ends.
constexpr Tunable<std::size_t> kBaseCandidatesMax{"archive_base_candidates_max", 4};
constexpr LogIndex kKeepNothing{UINT64_MAX};

struct HistoryOutline {
  std::string name;
  std::deque<ObjectName> old_bases = {};  // The last ones before the cutoff, the newest first.
  LogIndex kept = {};
  std::optional<ObjectName> kept_base = {};
};

Result<std::vector<ObjectName>> list_expired(ArchivePlace& place, const Expiry& expiry,
                                             std::size_t limit) {
  std::vector<ObjectName> names;
  const auto collect = [&](const ObjectName& name) {
    if (name.kind != ObjectKind::log) {
      const bool is_earlier_copy = expiry.base && name.first == expiry.kept &&
                                   name.writer != expiry.base->writer &&
                                   name.time < expiry.base->time;
      if (name.first < expiry.kept || is_earlier_copy) names.push_back(name);
    } else if ((LOCKSTEP_BUG(archive_pruned_too_far) ? name.first.prev() : name.last) <=
               expiry.kept) {
      names.push_back(name);
    }
    return name.first <= expiry.kept && names.size() < limit;
  };
  // This is the order of their names.
  for (const auto kind : {ObjectKind::base, ObjectKind::log, ObjectKind::part, ObjectKind::start})
    if (names.size() < limit)
      TRY(place.visit_after(expiry.history, kind, expiry.deleted_through, collect));
  return names;
}

Result<HistoryOutline> outline_history(ArchivePlace& place, const std::string& name,
                                       WallTime cutoff) {
  HistoryOutline outline{.name = name};
  TRY(place.visit(name, ObjectKind::base, {}, [&](const ObjectName& base) {
    if (base.time <= cutoff) outline.old_bases.push_front(base);
    if (outline.old_bases.size() > kBaseCandidatesMax()) outline.old_bases.pop_back();
    return true;
  }));
  return outline;
}

// Whether all objects of a history lie before `base` and before the cutoff. A history that is
// further on may be a newer leader's, whatever the clocks say.
Result<bool> ends_before(ArchivePlace& place, const std::string& history, const ObjectName& base,
                         WallTime cutoff) {
  bool is_before = true;
  const auto check = [&](const ObjectName& name) {
    is_before = is_before && name.last < base.first && name.time < cutoff;
    return is_before;
  };
  for (int attempt = 0; attempt < kListingAttempts && is_before; ++attempt) {
    TRY_ASSIGN(const auto log, place.last_log(history, {}, base.first));
    if (log) check(*log);
    for (const auto kind : {ObjectKind::base, ObjectKind::start})
      if (is_before) TRY(place.visit(history, kind, {}, check));
    if (is_before && !log) TRY(place.visit(history, ObjectKind::part, {}, check));
  }
  return is_before;
}

// Returns the histories that have objects which `base` makes unnecessary.
Result<std::vector<HistoryOutline*>> superseded_by(ArchivePlace& place, const ObjectName& base,
                                                   std::vector<HistoryOutline>& outlines,
                                                   const std::string& current, WallTime cutoff) {
  std::vector<HistoryOutline*> superseded;
  for (HistoryOutline& outline : outlines) {
    if (outline.kept == kKeepNothing) continue;
    if (outline.name == base.history) {
      TRY_ASSIGN(const auto some, list_expired(place, {outline.name, base.first, base}, 1));
      if (!some.empty()) superseded.push_back(&outline);
    } else if (outline.name != current) {
      TRY_ASSIGN(const bool is_over, ends_before(place, outline.name, base, cutoff));
      if (is_over) superseded.push_back(&outline);
    }
  }
  return superseded;
}

Result<std::optional<WallTime>> find_restorable_from(ArchivePlace& place,
                                                     const HistoryOutline& history,
                                                     const CorruptObjects& corrupt) {
  std::vector<ObjectName> bases;
  const auto list_bases_from = [&](LogIndex first) {
    bases.clear();
    return place.visit(history.name, ObjectKind::base, first, [&](const ObjectName& base) {
      const auto& kept = history.kept_base;
      const bool has_expired = kept && base.first == kept->first && base.time < kept->time;
      if (!has_expired && !corrupt.contains(to_string(base))) bases.push_back(base);
      return bases.size() < kBaseCandidatesMax();
    });
  };
  TRY(list_bases_from(history.kept));
  if (bases.empty()) return std::nullopt;
  TRY_ASSIGN(const LogWalk walk, walk_log(place, history.name, bases.front().first, corrupt));
  if (walk.missing) TRY(list_bases_from(*walk.missing));
  for (const ObjectName& base : bases) {
    TRY_ASSIGN(const auto parts, place.parts_of(base, corrupt));
    if (parts.size() == base.part) return base.time;
  }
  return std::nullopt;
}

// The objects of one writer have no holes, so no other writer has entries on both sides of `index`.
Result<std::set<std::uint64_t>> writers_of_entry(ArchivePlace& place, const std::string& history,
                                                 LogIndex index) {
  std::set<std::uint64_t> writers;
  for (int attempt = 0; attempt < kListingAttempts; ++attempt)
    TRY(place.visit(history, ObjectKind::log, earliest_object_start(index),
                    [&](const ObjectName& log) {
                      if (log.first > index) return false;
                      if (log.last >= index) writers.insert(log.writer);
                      return true;
                    }));
  return writers;
}

}  // namespace

Result<RetentionPlan> plan_retention(ArchivePlace& place, ClusterId cluster,
                                     const std::string& current, WallTime cutoff,
                                     CorruptObjects corrupt) {
  TRY_ASSIGN(auto names, place.histories(cluster));
  // The current history comes first, because its base usually supersedes all others.
  std::erase(names, current);
  names.insert(names.begin(), current);
  std::vector<HistoryOutline> outlines;
  for (const std::string& name : names) {
    TRY_ASSIGN(auto outline, outline_history(place, name, cutoff));
    if (LOCKSTEP_BUG(archive_gap_expires_history) && name != current) outline.kept = kKeepNothing;
    outlines.push_back(std::move(outline));
  }
  for (const HistoryOutline& outline : outlines) {
    for (const ObjectName& base : outline.old_bases) {
      if (outline.kept != LogIndex{}) break;
      TRY_ASSIGN(const auto superseded, superseded_by(place, base, outlines, current, cutoff));
      if (superseded.empty()) break;
      TRY_ASSIGN(const bool is_intact, is_base_intact(place, base, corrupt));
      if (!is_intact) {
        LOCKSTEP_DEFENCE(archive_damaged_base_expires_nothing);
        continue;
      }
      for (HistoryOutline* each : superseded) {
        each->kept = each == &outline ? base.first : kKeepNothing;
        if (each == &outline) each->kept_base = base;
      }
      break;
    }
  }
  RetentionPlan plan;
  for (const HistoryOutline& outline : outlines)
    if (outline.kept != LogIndex{})
      plan.expired.push_back({outline.name, outline.kept, outline.kept_base});
  TRY_ASSIGN(plan.restorable_from, find_restorable_from(place, outlines.front(), corrupt));
  plan.corrupt = std::move(corrupt);
  return plan;
}

Result<std::optional<Expiry>> delete_expired(ArchivePlace& place, Expiry expiry) {
  TRY_ASSIGN(const auto names, list_expired(place, expiry, kDeletionBatch()));
  for (const ObjectName& name : names) TRY(place.remove(name));
  if (names.size() < kDeletionBatch()) return std::nullopt;
  expiry.deleted_through = to_string(names.back());
  return expiry;
}

Status delete_expired_settings(ArchivePlace& place, const Expiry& expiry,
                               std::optional<std::uint64_t> last_writer) {
  TRY_ASSIGN(auto records, place.settings_records(expiry.history));
  std::erase_if(records, [&](const SettingsRecord& record) { return record.first > expiry.kept; });
  if (expiry.kept != kKeepNothing && !records.empty()) {
    // The last ones stay. They describe the kept base, or stand in if an older release wrote it.
    const LogIndex last = records.back().first;
    std::erase_if(records, [&](const SettingsRecord& record) {
      return record.first == last || record.writer == last_writer;
    });
    if (records.empty()) return {};
    TRY_ASSIGN(const auto writers, writers_of_entry(place, expiry.history, expiry.kept.next()));
    std::erase_if(records,
                  [&](const SettingsRecord& record) { return writers.contains(record.writer); });
  }
  for (const SettingsRecord& record : records) TRY(place.remove(record));
  return {};
}

}  // namespace lockstep::node
