#include "restore/archive/archive_restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <ranges>
#include <utility>

#include "base/bugs.h"
#include "node/archive/cluster_marks.h"
#include "node/common/lineage.h"
#include "restore/archive/btree.h"
#include "restore/archive/restore_log.h"
#include "sql/util/file_header.h"

namespace lockstep::restore {
namespace {

constexpr int kRelistingsMax = 2;

ClusterId cluster_id_of(std::string_view history) {
  ClusterId id;
  std::from_chars(history.data(), history.data() + 16, id.high, 16);
  std::from_chars(history.data() + 16, history.data() + 32, id.low, 16);
  return id;
}

// The highest index that the history's names mention.
LogIndex end_of(const node::ArchiveHistory& history) {
  if (const node::ObjectName* tail = history.tail())
    return std::max(node::state_index(*tail), tail->last);
  return history.parts.empty() ? LogIndex{} : history.parts.back().last;
}

bool lists_point(const node::ArchiveHistory& history, const RestorePoint& point) {
  return std::ranges::any_of(history.ranges(), [&point](const node::RestorableRange& range) {
    return point.index ? range.first <= *point.index && *point.index <= range.last
                       : range.from <= *point.time && *point.time <= range.until;
  });
}

// Whether other objects may succeed where these have not.
bool lacks_objects(const Error& error) {
  return error.code == Errc::corrupt || error.code == Errc::refused;
}

std::unexpected<Error> several_clusters() {
  return fail(Errc::refused, "the archive holds several clusters: choose one with --history");
}

class HistoryChooser {
 public:
  HistoryChooser(const ArchiveSource& source, env::File& out)
      : source_(source), hooks_(source.hooks()), read_(source.reader()), out_(out) {}

  Result<RestoredDatabase> run(const std::vector<node::ArchiveHistory>& histories,
                               const ArchiveSelection& selection) {
    auto restored = choose(group_by_cluster(histories), selection);
    // A failure of the store, such as a missing permission, must not look like missing objects.
    if (store_failure_) return std::unexpected(*store_failure_);
    return restored;
  }

  [[nodiscard]] bool has_store_failed() const { return store_failure_.has_value(); }
  [[nodiscard]] bool has_skipped_history() const { return has_skipped_history_; }

  Result<bool> is_output_empty() {
    TRY_ASSIGN(const auto schema, read_schema(out_));
    return std::ranges::all_of(schema, &SchemaRow::is_internal);
  }

 private:
  Result<RestoredDatabase> choose(const std::vector<ClusterHistories>& all,
                                  const ArchiveSelection& selection) {
    std::vector<ClusterHistories> clusters = all;
    const RestorePoint& point = selection.point;
    const bool is_latest = !point.index && !point.time;
    if (selection.follows_clusters && is_latest) return restore_last_cluster(clusters);
    if (selection.follows_clusters && clusters.size() > 1)
      std::erase_if(clusters, [&point](const ClusterHistories& cluster) {
        return std::ranges::none_of(cluster, [&](auto* each) { return lists_point(*each, point); });
      });
    if (clusters.size() != 1) return several_clusters();
    TRY(check_lineage(clusters[0], all, false));
    return is_latest ? restore_latest(clusters[0]) : restore_point(clusters[0], point);
  }

  // Remembers a failure of the store.
  ReadObject object_reader() {
    return [this](const std::string& name) -> Result<std::string> {
      if (store_failure_) return std::unexpected(*store_failure_);
      auto bytes = read_(name);
      if (!bytes && bytes.error().code != Errc::corrupt && bytes.error().code != Errc::not_found)
        store_failure_ = bytes.error();
      return bytes;
    };
  }

  Result<RestoredDatabase> restore(const node::ArchiveHistory& history, const RestorePoint& point) {
    return restore_archive(history, point, object_reader(), out_, hooks_);
  }

  // A name has only the time of the object's last entry. If a clock was set back, an earlier entry
  // can be later than every name, so this reads the log after the newest base.
  Result<bool> has_entry_after(const ClusterHistories& cluster, WallTime time) {
    const node::ArchiveHistory merged = merge_histories(cluster);
    if (merged.bases.empty()) return false;
    const LogIndex start = std::ranges::max(merged.bases, {}, &node::ObjectName::last).last;
    const LogIndex end = end_of(merged);
    ArchiveReader reader(object_reader(), hooks_);
    LogCursor log(merged, reader, start, end);
    for (LogIndex index = start; index < end; index = index.next()) {
      TRY(reader.report({.phase = "looking for that time in the log",
                         .done = index - start,
                         .total = end - start}));
      const auto entry = log.next();
      if (!entry && entry.error().code == Errc::corrupt) break;
      if (!entry) return std::unexpected(entry.error());
      if (entry->time > time) return true;
    }
    return false;
  }

  // A base of one history can go with the log of another, since each transaction names the hash of
  // the database that it changes.
  Result<RestoredDatabase> restore_merged(const ClusterHistories& cluster,
                                          const RestorePoint& point) {
    if (cluster.size() == 1) return restore(*cluster[0], point);
    return restore(merge_histories(cluster), point);
  }

  Result<RestoredDatabase> restore_point(const ClusterHistories& cluster,
                                         const RestorePoint& point) {
    std::optional<RestoredDatabase> found;
    std::optional<Error> failure;
    const node::ArchiveHistory* lost =
        nullptr;  // A later attempt has overwritten this one's result.
    const node::ArchiveHistory* used = nullptr;
    for (const node::ArchiveHistory* history : cluster) {
      if (!lists_point(*history, point)) continue;
      auto restored = restore(*history, point);
      if (!restored && !lacks_objects(restored.error())) return restored;
      if (restored && found && found->state.hash() != restored->state.hash())
        return fail(Errc::refused,
                    fmt::format("several histories hold that point, with different content: {} at "
                                "index {} and {} at index {}. Choose one with --history",
                                found->history, found->index.value, restored->history,
                                restored->index.value));
      lost = restored ? nullptr : used;
      if (restored) {
        found = std::move(*restored);
        used = history;
      } else {
        failure = restored.error();
      }
    }
    if (!found) return restore_unlisted(cluster, point, failure);
    if (lost != nullptr) TRY(restore(*lost, point));
    if (failure)
      found->notes.push_back(
          fmt::format("history {} was used. Another history lists that point too, and could not be "
                      "compared with it: {}",
                      found->history, failure->text));
    return std::move(*found);
  }

  // No history restores the point by itself. `failure` is that of one whose names promised it.
  Result<RestoredDatabase> restore_unlisted(const ClusterHistories& cluster,
                                            const RestorePoint& point,
                                            const std::optional<Error>& failure) {
    if (failure && cluster.size() == 1) return std::unexpected(*failure);
    const node::ArchiveHistory& newest = *cluster.back();
    if (point.time && *point.time > newest.newest_time()) {
      TRY_ASSIGN(const bool is_archived, has_entry_after(cluster, *point.time));
      if (!is_archived)
        return fail(Errc::refused,
                    fmt::format("the archive ends before that time, with index {} at {}. It cannot "
                                "tell an idle cluster from failed uploads: use --latest for its "
                                "last transaction",
                                end_of(newest).value, time_text(newest.newest_time())));
    }
    const auto reaches = [&](auto* history) { return end_of(*history) >= *point.index; };
    if (point.index && std::ranges::none_of(cluster, reaches))
      return fail(Errc::refused, fmt::format("that point is not in the archive, which ends with "
                                             "index {}: choose one that is listed",
                                             end_of(newest).value));
    auto restored = restore_merged(cluster, point);
    if (restored || !lacks_objects(restored.error())) return restored;
    if (failure) return std::unexpected(*failure);
    return fail(restored.error().code,
                "that point is not in the archive: " + restored.error().text);
  }

  // Whether `other`, which was written at the same time as `lead`, holds nothing that `lead` lacks.
  Result<bool> is_contained(const node::ArchiveHistory& other, const node::ArchiveHistory& lead,
                            bool is_lead_newest) {
    const RestorePoint end{.index = end_of(other)};
    if (!lists_point(lead, end)) return is_lead_newest;
    const auto theirs = restore(other, end);
    const auto ours = restore(lead, end);
    for (const auto* restored : {&theirs, &ours})
      if (!*restored && !lacks_objects(restored->error()))
        return std::unexpected(restored->error());
    if (!theirs || !ours) return is_lead_newest || other.bases.empty();
    return theirs->state.hash() == ours->state.hash();
  }

  // A deposed leader may still add to the old history after its successor has started a new one.
  Result<const node::ArchiveHistory*> find_lead(const ClusterHistories& cluster) {
    const node::ArchiveHistory* newest = cluster.back();
    const auto ranges = newest->ranges();
    const WallTime start = ranges.empty() ? oldest_time(*newest) : ranges.front().from;
    ClusterHistories rivals = cluster;
    std::erase_if(rivals, [start](auto* history) { return history->newest_time() < start; });
    const node::ArchiveHistory* lead = newest;
    for (const node::ArchiveHistory* rival : rivals)
      if (end_of(*rival) > end_of(*lead)) lead = rival;
    for (const node::ArchiveHistory* rival : rivals) {
      if (rival == lead) continue;
      TRY_ASSIGN(const bool contained, is_contained(*rival, *lead, lead == newest));
      if (!contained)
        return fail(Errc::refused,
                    fmt::format("several histories were written at the same time, {} and {}: "
                                "choose one with --history",
                                rival->name, lead->name));
    }
    return lead;
  }

  Result<RestoredDatabase> restore_latest(const ClusterHistories& cluster) {
    TRY_ASSIGN(const node::ArchiveHistory* lead, find_lead(cluster));
    const RestorePoint end{.index = end_of(*lead)};
    auto restored = restore(*lead, end);
    if (!restored && lacks_objects(restored.error()) && cluster.size() > 1)
      if (auto merged = restore_merged(cluster, end); merged || !lacks_objects(merged.error()))
        restored = std::move(merged);
    if (!restored && lacks_objects(restored.error()))
      return fail(Errc::corrupt,
                  "the end of the newest history cannot be restored: " + restored.error().text +
                      ". Choose an earlier point with --to-time or --to-index");
    for (const node::ArchiveHistory* other : cluster)
      if (restored && end_of(*other) > restored->index)
        restored->notes.push_back(fmt::format(
            "history {} has older times but reaches the higher index {}, so the cluster was "
            "started "
            "from an old copy of its disks, or a clock was wrong. Select it with --history",
            other->name, end_of(*other).value));
    return restored;
  }

  // As restore_latest(), but leaves out histories at the end whose first base was never finished.
  // Returns nullopt if all are of that kind.
  Result<std::optional<RestoredDatabase>> restore_finished(ClusterHistories cluster,
                                                           std::vector<std::string>& notes) {
    for (; !cluster.empty(); cluster.pop_back()) {
      auto restored = restore_latest(cluster);
      if (restored) return std::move(*restored);
      if (restored.error().code != Errc::corrupt || !cluster.back()->bases.empty())
        return std::unexpected(restored.error());
      has_skipped_history_ = true;
      notes.push_back(
          fmt::format("history {} has no complete base, so its entries up to index {} "
                      "({}) were not restored",
                      cluster.back()->name, end_of(*cluster.back()).value,
                      time_text(cluster.back()->newest_time())));
    }
    return std::nullopt;
  }

  Result<bool> has_started_empty(std::string_view cluster) {
    const auto mark = source_.store.stat(source_.prefix + node::started_empty_mark(cluster));
    if (mark || mark.error().code == Errc::not_found) return mark.has_value();
    store_failure_ = mark.error();
    return std::unexpected(mark.error());
  }

  // Returns whether it has used the output. It does so to find out if a rival has any data.
  Result<bool> check_lineage(const ClusterHistories& chosen,
                             const std::vector<ClusterHistories>& clusters, bool wants_latest) {
    if (clusters.size() == 1) return false;
    const auto lineage = node::Lineage::read(source_.store, source_.prefix, node::kListingAttempts);
    if (!lineage) return std::unexpected(*(store_failure_ = lineage.error()));
    bool has_used_output = false;
    for (const ClusterHistories& other : clusters) {
      if (other == chosen) continue;
      const auto objection = lineage->objection(std::string(chosen[0]->cluster()),
                                                std::string(other[0]->cluster()), wants_latest);
      if (!objection) continue;
      has_used_output = true;
      std::vector<std::string> notes;
      const auto restored = restore_finished(other, notes);
      if (restored && (!*restored || is_output_empty().value_or(false))) continue;
      // The objection also stands if the rival cannot be read.
      store_failure_.reset();
      return fail(Errc::refused, *objection + ": choose one with --history");
    }
    return has_used_output;
  }

  // The refusal stands even if the lineage cannot be read.
  std::unexpected<Error> refuse_contemporaries(const std::string& first, const std::string& last) {
    const node::Lineage lineage =
        node::Lineage::read(source_.store, source_.prefix, node::kListingAttempts)
            .value_or(node::Lineage{});
    std::string text =
        fmt::format("the clusters {} and {} wrote to the archive at the same time", first, last);
    for (const auto& [cluster, other] : {std::pair(first, last), std::pair(last, first)}) {
      const std::string facts = lineage.describe(cluster);
      if (!facts.empty()) text += fmt::format(". Cluster {} was {}", cluster, facts);
      if (!facts.empty() && lineage.objection(cluster, other, false))
        text += ", so it may be a staging copy";
    }
    return fail(Errc::refused, text + ". Choose a cluster with --history");
  }

  Result<RestoredDatabase> restore_last_cluster(const std::vector<ClusterHistories>& clusters) {
    std::vector<std::string> notes;
    const ClusterHistories* chosen = nullptr;  // The last with a schema.
    const ClusterHistories* empty = nullptr;   // The last without one.
    WallTime chosen_start;
    std::optional<RestoredDatabase> restored;
    const ClusterHistories* in_output = nullptr;
    for (const ClusterHistories& cluster : clusters | std::views::reverse) {
      const bool is_earlier = chosen != nullptr && cluster.back()->newest_time() < chosen_start;
      if (is_earlier) {
        TRY_ASSIGN(const bool is_unrelated, has_started_empty((*chosen)[0]->cluster()));
        if (!is_unrelated) break;
      }
      TRY_ASSIGN(restored, restore_finished(cluster, notes));
      in_output = &cluster;
      if (!restored) continue;
      TRY_ASSIGN(const bool is_empty, is_output_empty());
      if (is_empty) {
        if (empty == nullptr) empty = &cluster;
        notes.push_back(fmt::format("cluster {} left an empty database", cluster[0]->cluster()));
        continue;
      }
      if (is_earlier)
        return fail(Errc::refused,
                    fmt::format("cluster {} wrote last, but it started with an empty database and "
                                "not with the data of cluster {}: choose one with --history",
                                (*chosen)[0]->cluster(), cluster[0]->cluster()));
      if (chosen != nullptr)
        return refuse_contemporaries(std::string(cluster[0]->cluster()),
                                     std::string((*chosen)[0]->cluster()));
      chosen = &cluster;
      chosen_start = cluster.back()->newest_time();
      for (const auto* each : cluster) chosen_start = std::min(chosen_start, oldest_time(*each));
    }
    if (chosen != nullptr) {
      TRY_ASSIGN(const bool has_used_output, check_lineage(*chosen, clusters, true));
      if (has_used_output) in_output = nullptr;
    }
    if (chosen == nullptr) chosen = empty;
    if (chosen == nullptr)
      return fail(Errc::corrupt, "no history of the archive has a complete base");
    if (in_output != chosen) {
      std::vector<std::string> repeated;
      TRY_ASSIGN(restored, restore_finished(*chosen, repeated));
    }
    if (!restored) return fail(Errc::corrupt, "the archive has changed during the restore");
    restored->notes.insert(restored->notes.begin(), notes.begin(), notes.end());
    return std::move(*restored);
  }

  const ArchiveSource& source_;
  const RestoreHooks hooks_;
  const ReadObject read_;
  env::File& out_;
  std::optional<Error> store_failure_;
  bool has_skipped_history_ = false;  // No base of it was listed.
};

// A configuration that has named a history or a point once still does so at the next recovery.
Status check_successors(const ArchiveSource& source, const ArchiveSelection& selection,
                        RestoredDatabase& restored) {
  const bool has_point = selection.point.index || selection.point.time;
  if (!selection.follows_clusters || (selection.history.empty() && !has_point) ||
      LOCKSTEP_BUG(history_key_drops_successor))
    return {};
  const std::string cluster = to_string(cluster_id_of(restored.history));
  TRY_ASSIGN(const node::Lineage lineage,
             node::Lineage::read(source.store, source.prefix, node::kListingAttempts));
  for (const std::string& later : lineage.descendants(cluster)) {
    const auto listing = ArchiveListing::read(source, later);
    if (!listing && listing.error().code == Errc::not_found) continue;
    if (!listing) return std::unexpected(listing.error());
    const std::string fact =
        fmt::format("cluster {} was restored from the chosen cluster {} and wrote until {}", later,
                    cluster, time_text(listing->histories().back().newest_time()));
    const auto has_base = [](const node::ArchiveHistory& each) { return !each.bases.empty(); };
    if (!has_point && lineage.successors(cluster).contains(later) &&
        std::ranges::any_of(listing->histories(), has_base))
      return fail(Errc::refused, fmt::format("{}. To get its data, remove or change --history. To "
                                             "discard its data, add --to-index with the value {}",
                                             fact, restored.index.value));
    restored.notes.push_back(fact + ". Its writes were not restored");
  }
  return {};
}

// A restore that names no history of a cloned cluster has been refused already.
void note_clone(const ArchiveSource& source, const ArchiveSelection& selection,
                RestoredDatabase& restored) {
  const std::string cluster = to_string(cluster_id_of(restored.history));
  if (selection.history.size() <= cluster.size()) return;
  const auto is_cloned = records_clone(source, cluster);
  if (!is_cloned)
    restored.notes.push_back("cannot look for the record of a clone: " + is_cloned.error().text);
  else if (*is_cloned)
    restored.notes.emplace_back(kCloneWarning);
}

}  // namespace

Result<ArchiveRestore> restore_from_archive(const ArchiveSource& source,
                                            const ArchiveSelection& selection, env::File& out) {
  TRY_ASSIGN(ArchiveListing listing, ArchiveListing::read(source, selection.history));
  return restore_from_archive(source, listing, selection, out);
}

Result<ArchiveRestore> restore_from_archive(const ArchiveSource& source, ArchiveListing& listing,
                                            const ArchiveSelection& selection, env::File& out) {
  HistoryChooser chooser(source, out);
  auto restored = chooser.run(listing.histories(), selection);
  for (int i = 0; i < kRelistingsMax; ++i) {
    const bool may_lack_objects =
        restored ? chooser.has_skipped_history() : lacks_objects(restored.error());
    if (chooser.has_store_failed() || !may_lack_objects) break;
    TRY_ASSIGN(const bool has_grown, listing.complete());
    if (!has_grown) break;
    restored = chooser.run(listing.histories(), selection);
  }
  // A clone is also the likely cause if the histories contradict each other.
  if (restored || (lacks_objects(restored.error()) && !chooser.has_store_failed())) {
    const std::string& history = restored ? restored->history : listing.histories().back().name;
    TRY(check_not_cloned(source, to_string(cluster_id_of(history)), selection.history));
  }
  if (!restored) return std::unexpected(restored.error());
  TRY(check_successors(source, selection, *restored));
  note_clone(source, selection, *restored);
  // A file whose schema cannot be read is not known to be empty.
  ArchiveRestore result{.database = *restored,
                        .history = restored->history,
                        .origin = {.cluster = cluster_id_of(restored->history), .foreign_keys = {}},
                        .is_empty = chooser.is_output_empty().value_or(false)};
  // The log may have come from another history than the base.
  std::optional<bool>& foreign_keys = result.origin.foreign_keys;
  for (const node::ArchiveHistory& history : listing.histories()) {
    if (cluster_id_of(history.name) != result.origin.cluster) continue;
    const auto recorded = history.foreign_keys_at(restored->index);
    if (recorded && (!foreign_keys || history.name == result.history)) foreign_keys = recorded;
  }
  return result;
}

Status stamp_origin(env::File& file, const sql::Origin& origin) {
  std::array<char, sql::kHeaderBytes> header{};
  TRY_ASSIGN(const std::size_t got, file.read(0, header));
  if (got < header.size()) return {};  // A database without pages has no header.
  sql::write_origin(header, origin);
  return file.write(0, {header.data(), header.size()});
}

}  // namespace lockstep::restore
