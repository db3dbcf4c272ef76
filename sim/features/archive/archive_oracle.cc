#include "sim/features/archive/archive_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "node/common/settings.h"
#include "restore/archive/archived_settings.h"
#include "sim/features/archive/archive.h"
#include "sim/features/archive/restore_oracle.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

std::string settings_in_force(const raft::Membership& membership) {
  const auto settings = node::settings_of(membership).value_or(node::ClusterSettings{});
  std::string names;
  if (settings.stream_foreign_keys) names += ", stream_foreign_keys";
  if (settings.concurrent_transactions) names += ", concurrent_transactions";
  if (settings.check_vectors) names += ", check_vectors";
  return names.empty() ? "none" : names.substr(2);
}

}  // namespace

Result<std::string> ArchiveOracle::get(const std::string& name) const {
  const auto found = store_.objects().find(kArchivePrefix + name);
  if (found == store_.objects().end()) return fail(Errc::not_found, name + " does not exist");
  return found->second.bytes;
}

std::vector<std::string> ArchiveOracle::list(const std::string& prefix) const {
  const std::string_view folder = kArchivePrefix;
  std::vector<std::string> names;
  for (auto each = store_.objects().lower_bound(kArchivePrefix + prefix);
       each != store_.objects().end() && each->first.starts_with(kArchivePrefix + prefix); ++each)
    names.push_back(each->first.substr(folder.size()));
  return names;
}

// ArchiveWriterOracle checks whether the deletion is allowed.
void ArchiveOracle::deleted(const node::ObjectName& name) {
  const auto bases = list(node::name_prefix(name.history, node::ObjectKind::base));
  const LogIndex end = name.kind == node::ObjectKind::log ? name.last : name.first;
  if (bases.empty() || bases.back() == to_string(name) ||
      node::parse_object_name(bases.back())->first < end)
    retired_.insert(name.history);
}

void ArchiveOracle::deleted(const node::SettingsRecord& record) {
  const auto bases = list(node::name_prefix(record.history, node::ObjectKind::base));
  LogIndex& kept = settings_kept_from_[record.history];
  kept = std::max(
      kept, bases.empty() ? LogIndex{UINT64_MAX} : node::parse_object_name(bases.back())->first);
}

void ArchiveOracle::after_step(const node::Node& node) {
  // A restored archive must have the hash that a replica reported. The oracle computes the first
  // from the restored pages, and checks samples of the second against the replica's pages.
  static_assert(excluded("the hashes of replicas"));
  const wire::HashPoint point = node.newest_hash();
  if (point.index == LogIndex{} || !node.core().term_at(point.index)) return;
  const raft::Membership& membership = node.core().membership_at(point.index);
  if (hashes_[membership.cluster].try_emplace(point.index, point.hash).second)
    settings_[{to_string(membership.cluster), point.index}] = settings_in_force(membership);
}

bool ArchiveOracle::is_newest_state_damaged(const std::string& history) const {
  const auto bases = list(node::name_prefix(history, node::ObjectKind::base));
  return damage_.touches(history,
                         bases.empty() ? LogIndex{} : node::parse_object_name(bases.back())->first);
}

// A restore to an index needs only the newest base before it, and the log from there. A restore to
// a time may look at any object.
bool ArchiveOracle::needs_damaged_object(const node::ArchiveHistory& history,
                                         const restore::RestorePoint& point) const {
  LogIndex first = history.bases.front().first;
  if (!point.index)
    return damage_.touches(history.name,
                           history.logs.empty() ? first : std::min(first, history.logs[0].first));
  for (const node::ObjectName& base : history.bases)
    if (base.last <= *point.index && history.parts_of(base)) first = base.first;
  return damage_.touches(history.name, first, *point.index);
}

void ArchiveOracle::check(TimePoint now) {
  auto histories = node::read_catalog(list(""));
  std::erase_if(histories, [this](const node::ArchiveHistory& history) {
    // A history that retention deletes may have gaps, because a deposed leader may still add to it.
    return history.bases.empty() ||
           (retired_.contains(history.name) && excluded("histories that retention deletes")) ||
           (is_newest_state_damaged(history.name) && history.ranges().empty()) ||
           std::ranges::none_of(hashes_, [&history](const auto& known) {
             return to_string(known.first) == history.cluster();
           });
  });
  if (histories.empty()) return;
  for (const node::ArchiveHistory& history : histories) {
    // The gap that damage leaves must end with the next base.
    if (is_newest_state_damaged(history.name) && excluded("damaged archives")) continue;
    violations_.judged("archive has a gap");
    const LogIndex end = node::state_index(*history.tail());
    if (!history.newest_base_reaches(end))
      return violations_.report(now, "archive has a gap",
                                fmt::format("{} and the log after it do not reach index {}",
                                            to_string(history.bases.back()), end.value));
  }
  const node::ArchiveHistory& history = histories[rng_.below(histories.size())];
  const auto ranges = history.ranges();
  const node::RestorableRange& range = ranges[rng_.below(ranges.size())];
  const LogIndex index{rng_.between(range.first.value, range.last.value)};
  const auto span = static_cast<std::uint64_t>(range.until.unix_ms - range.from.unix_ms);
  switch (rng_.below(4)) {
    case 0:
      check_restore(
          now, history,
          {.index = std::max(range.first, std::min(range.last, history.bases.back().last))});
      break;
    case 1:
      check_restore(now, history, {.index = range.last});
      break;
    case 2:
      // A stale base of a deposed leader may have any time, and no log.
      if (ranges.size() == 1 && history.bases.front().last == range.first)
        check_restore(now, history,
                      {.time = WallTime{range.from.unix_ms +
                                        static_cast<std::int64_t>(rng_.below(span + 1))}});
      break;
    default:
      check_damaged(now, history, index);
  }
  check_restore(now, history, {.index = index});
}

bool ArchiveOracle::check_index(TimePoint now, const node::Node& node, LogIndex index) {
  for (const auto& history : node::read_catalog(list(to_string(node.core().membership().cluster))))
    for (const node::RestorableRange& range : history.ranges()) {
      if (index < range.first || index > range.last) continue;
      if (check_restore(now, history, {.index = index})) return true;
    }
  return false;
}

bool ArchiveOracle::check_restore(TimePoint now, const node::ArchiveHistory& history,
                                  const restore::RestorePoint& point) {
  MemoryFile file;
  const auto restored = restore::restore_archive(
      history, point, [this](const std::string& name) { return get(name); }, file);
  if (!restored) {
    if (!needs_damaged_object(history, point) || !excluded("damaged archives"))
      violations_.report(now, "archive restores the wrong state", restored.error().text);
    return false;
  }
  if (point.index && restored->index != *point.index)
    violations_.report(now, "archive restores the wrong state",
                       fmt::format("a restore to index {} ended at {}", point.index->value,
                                   restored->index.value));
  check_hash(now, history, restored->index, hash_of_restored(file.bytes, restored->state));
  check_settings(now, history, restored->index);
  return true;
}

void ArchiveOracle::check_settings(TimePoint now, const node::ArchiveHistory& history,
                                   LogIndex index) {
  const auto known = settings_.find({std::string(history.cluster()), index});
  if (known == settings_.end()) return;
  MemoryStore records;
  for (const std::string& name : list("settings/")) records.objects["a/" + name] = "";
  const restore::ArchivedSettings found =
      restore::find_archived_settings({.store = records, .prefix = "a/"}, {history}, history.name,
                                      index)
          .value();
  // Settings that come without a warning must always be right.
  if (!found.settings || !found.warning.empty()) {
    // The record of an index is found by the names of the objects that hold it.
    if ((damage_.has_settings_of(history.name) || damage_.touches(history.name, index, index)) &&
        excluded("damaged archives"))
      return;
    if ((index < settings_kept_from_[history.name] || retired_.contains(history.name)) &&
        excluded("histories that retention deletes"))
      return;
  }
  violations_.judged("archive restores the wrong state");
  const std::string names = found.settings ? found.settings->names() : "no record";
  if (names == known->second) return;
  violations_.report(now, "archive restores the wrong state",
                     fmt::format("history {} gives the settings '{}' at index {}, where a replica "
                                 "had '{}'",
                                 history.name, names, index.value, known->second));
}

void ArchiveOracle::check_damaged(TimePoint now, node::ArchiveHistory history, LogIndex index) {
  auto& objects = rng_.chance(1, 2) ? history.logs : history.parts;
  if (objects.empty()) return;
  const auto victim = objects.begin() + static_cast<std::ptrdiff_t>(rng_.below(objects.size()));
  const std::string damaged = to_string(*victim);
  if (rng_.chance(1, 2)) objects.erase(victim);
  const auto read = [this, &damaged](const std::string& name) {
    auto bytes = get(name);
    if (bytes && name == damaged) (*bytes)[rng_.below(bytes->size())] ^= 1;
    return bytes;
  };
  MemoryFile file;
  if (const auto restored = restore::restore_archive(history, {.index = index}, read, file))
    check_hash(now, history, index, hash_of_restored(file.bytes, restored->state));
}

void ArchiveOracle::check_hash(TimePoint now, const node::ArchiveHistory& history, LogIndex index,
                               std::uint64_t hash) {
  for (const auto& [cluster, hashes] : hashes_) {
    const auto known = hashes.find(index);
    if (to_string(cluster) != history.cluster() || known == hashes.end()) continue;
    violations_.judged("archive restores the wrong state");
    if (known->second == hash) continue;
    violations_.report(now, "archive restores the wrong state",
                       fmt::format("history {} gives the hash {:016x} at index {}, where a replica "
                                   "had {:016x}",
                                   history.name, hash, index.value, known->second));
  }
}

}  // namespace lockstep::sim
