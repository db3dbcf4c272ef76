#include "sim/features/archive/restore_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <iterator>
#include <set>
#include <utility>

#include "base/hash.h"
#include "sim/features/archive/inspection_oracle.h"
#include "sim/features/archive/late_appends.h"
#include "sim/machine/machine.h"
#include "sim/machine/store/memory_store.h"
#include "sim/machine/util/excluded.h"

namespace lockstep::sim {
namespace {

constexpr Rule kWrongRestore = "archive restores the wrong state";

template <class Map>
auto draw_element(Rng& rng, Map& map) {
  return std::next(map.begin(), static_cast<std::ptrdiff_t>(rng.below(map.size())));
}

}  // namespace

std::uint64_t hash_of_restored(const std::string& file, node::ArchivedState state) {
  state.page_sum = 0;
  for (std::size_t at = 0; at < file.size(); at += wire::kPageSize)
    state.page_sum +=
        hash64(std::string_view(file).substr(at, wire::kPageSize), at / wire::kPageSize + 1);
  return state.hash();
}

void RestoreOracle::after_step(const Machine& machine, const std::vector<const Machine*>& all) {
  const node::Node& node = machine.node();
  const raft::Core& core = node.core();
  const SimClock& clock = machine.clock();
  const Observed now{
      .applied = node.applied(),
      .wall = clock.wall(),
      .offset_ms = clock.wall().unix_ms - (clock.now().time_since_epoch() / milliseconds(1))};
  const Observed before = std::exchange(machines_[machine.number()], now);
  if (now.wall < before.wall)
    for (auto& [cluster, commits] : commits_)
      for (auto& [index, commit] : commits) commit.lowest = std::min(commit.lowest, now.wall);
  if (before.offset_ms && now.offset_ms > before.offset_ms)
    for (auto& [cluster, commits] : commits_)
      for (auto& [index, commit] : commits)
        if (index > before.applied && commit.highest < now.wall &&
            excluded("entries dated by a clock that was set forward"))
          commit.highest = now.wall;
  if (now.applied <= before.applied || !core.term_at(now.applied)) return;
  Commit first{.lowest = now.wall, .highest = now.wall};
  for (const Machine* each : all) {
    first.lowest = std::min(first.lowest, each->clock().wall());
    first.highest = std::max(first.highest, each->clock().wall());
  }
  auto& commits = commits_[to_string(core.membership_at(now.applied).cluster)];
  for (LogIndex index = before.applied.next(); index <= now.applied; index = index.next()) {
    Commit& commit = commits.try_emplace(index, first).first->second;
    commit.lowest = std::min(commit.lowest, now.wall);
    if (core.role() == raft::Role::leader && core.term_at(index) == core.term())
      commit.on_leader = now.wall;
  }
  const wire::HashPoint point = node.newest_hash();
  if (point.index == now.applied && !commits[point.index].hash)
    commits[point.index].hash = point.hash;
}

RestoreOracle::Content RestoreOracle::read_content(const std::string& history,
                                                   const Objects& objects) {
  Content content{.history = history, .entries = {}, .bases = {}, .listed_bases = {}};
  std::vector<node::ObjectName> parts;
  for (const auto& [text, bytes] : objects) {
    const auto name = node::parse_object_name(text);
    if (!name) continue;
    if (name->kind == node::ObjectKind::base) content.listed_bases.push_back(*name);
    auto body = node::decode_object(text, bytes);
    if (!body && name->kind == node::ObjectKind::log) content.corrupt_logs.push_back(*name);
    if (!body) continue;
    if (name->kind == node::ObjectKind::base) content.bases.push_back(*name);
    if (name->kind == node::ObjectKind::part) parts.push_back(*name);
    if (name->kind != node::ObjectKind::log) continue;
    LogIndex index = name->first;
    const node::ArchivedLog log = node::decode_archived_log(*name, std::move(*body)).value();
    for (const node::ArchivedEntry& archived : log.entries) {
      Content::Entry& entry = content.entries[std::exchange(index, index.next())];
      const std::string_view pages = archived.pages.view();
      entry.commits = !pages.empty() && wire::decode_page_entry(pages).value().header.commits;
      entry.earliest =
          entry.times.empty() ? archived.earliest : std::min(entry.earliest, archived.earliest);
      entry.times.push_back(archived.time);
      if (archived.earliest == archived.time) entry.exact = archived.time;
    }
  }
  std::erase_if(content.bases, [&parts](const node::ObjectName& base) {
    std::set<std::uint64_t> numbers;
    for (const node::ObjectName& part : parts)
      if (part.writer == base.writer && part.first == base.first && part.last <= base.last)
        numbers.insert(part.part);
    return numbers.size() < base.part;
  });
  return content;
}

// Whether a base that ends by `index` and `time`, and all entries after its start, are intact.
bool RestoreOracle::Content::restores(LogIndex index, std::optional<WallTime> time) const {
  return std::ranges::any_of(bases, [&](const node::ObjectName& base) {
    if (base.last > index || (time && base.time > *time)) return false;
    const auto count = std::distance(entries.upper_bound(base.first), entries.upper_bound(index));
    return static_cast<std::uint64_t>(count) == index - base.first;
  });
}

// For a time, the first later entry must be intact too, to show that nothing else is missing.
bool RestoreOracle::Content::suffices_for(const restore::RestorePoint& point) const {
  if (point.index) return restores(*point.index, std::nullopt);
  LogIndex reached;
  for (const node::ObjectName& base : listed_bases)
    if (base.time <= *point.time) reached = std::max(reached, base.last);
  const auto later = std::find_if(entries.upper_bound(reached), entries.end(), [&](auto& entry) {
    return std::ranges::min(entry.second.times) > *point.time;
  });
  return later != entries.end() && restores(later->first, point.time) &&
         restores(later->first.prev(), point.time);
}

restore::RestorePoint RestoreOracle::draw_point(const Content& content, bool is_time) {
  const auto drawn = draw_element(rng_, content.entries);
  if (!is_time) return {.index = drawn->first};
  // Mistakes are likely right at an archived time, and in a long pause such as an election.
  const std::int64_t time = drawn->second.times[0].unix_ms;
  if (rng_.chance(1, 2)) return {.time = WallTime{time - static_cast<std::int64_t>(rng_.below(2))}};
  const auto [low, high] =
      std::minmax({time, draw_element(rng_, content.entries)->second.times[0].unix_ms});
  const std::uint64_t offset = rng_.below(static_cast<std::uint64_t>(high - low) + 1);
  return {.time = WallTime{low + static_cast<std::int64_t>(offset)}};
}

void RestoreOracle::check(TimePoint now, const Objects& objects) {
  if (objects.empty()) return;
  const std::string& name = draw_element(rng_, objects)->first;
  const std::string history = name.substr(0, name.find('/'));
  Objects own(objects.lower_bound(history + '/'), objects.lower_bound(history + '0'));
  const Content whole = read_content(history, own);
  if (whole.entries.empty()) return;
  check_restore(now, own, whole, draw_point(whole, true));
  if (rng_.chance(1, 25)) check_inspection(violations_, now, own, Rng(rng_.next()));

  if (rng_.chance(1, 10)) check_wrong_page(now, own, whole);
  std::deque<std::string> corrupted;
  for (std::uint64_t count = rng_.between(1, 3); count > 0 && own.size() > 1; --count) {
    const auto victim = draw_element(rng_, own);
    if (rng_.chance(1, 2) || victim->second.empty()) {
      own.erase(victim);
      continue;
    }
    std::string& bytes = corrupted.emplace_back(victim->second);
    bytes[rng_.below(bytes.size())] ^= 1;
    victim->second = bytes;
  }
  check_restore(now, own, read_content(history, own), draw_point(whole, rng_.chance(1, 2)));
}

// This stands for a page that was damaged in the leader's memory.
void RestoreOracle::check_wrong_page(TimePoint now, Objects objects, Content content) {
  std::vector<std::string> parts;
  for (const auto& [name, bytes] : objects)
    if (name.contains("/part-")) parts.push_back(name);
  if (parts.empty()) return;
  const std::string& name = parts.back();
  auto pages = node::decode_object(name, objects.at(name));
  if (!pages || pages->empty()) return;
  (*pages)[rng_.below(pages->size())] ^= 1;
  const std::string bytes = node::encode_object(name, *pages);
  objects[name] = bytes;
  // No base is known to be intact now, so the restore may fail.
  content.bases.clear();
  check_restore(now, objects, content, {.index = content.entries.rbegin()->first});
}

void RestoreOracle::check_restore(TimePoint now, const Objects& objects, const Content& content,
                                  const restore::RestorePoint& point) {
  MemoryStore store;
  for (const auto& [name, bytes] : objects) store.objects["a/" + name] = bytes;
  if (rng_.chance(1, 4)) store.unlisted["a/" + draw_element(rng_, objects)->first] = 1;
  MemoryFile file;
  const auto restored =
      restore::restore_from_archive({.store = store, .prefix = "a/"}, {.point = point}, file);
  std::string wrong;
  if (!restored) {
    if (content.suffices_for(point))
      wrong = "the intact objects suffice, but it failed: " + restored.error().text;
  } else if (const restore::RestoredDatabase& database = restored->database;
             point.index && database.index != *point.index) {
    wrong = fmt::format("it ended at index {}", database.index.value);
  } else if (const Commit* commit = find_commit(content, database.index);
             commit != nullptr && commit->hash &&
             *commit->hash != hash_of_restored(file.bytes, database.state)) {
    wrong = fmt::format("its hash differs from a replica's at index {}", database.index.value);
  } else if (point.time) {
    wrong = check_time(content, *point.time, database);
  }
  violations_.judged(kWrongRestore);
  if (wrong.empty()) return;
  const std::string goal =
      point.index ? "index " + to_string(*point.index) : restore::time_text(*point.time);
  violations_.report(
      now, kWrongRestore,
      fmt::format("a restore of history {} to {}: {}", content.history, goal, wrong));
}

const RestoreOracle::Commit* RestoreOracle::find_commit(const Content& content,
                                                        LogIndex index) const {
  const auto cluster = commits_.find(content.history.substr(0, content.history.find('-')));
  if (cluster == commits_.end()) return nullptr;
  const auto commit = cluster->second.find(index);
  return commit == cluster->second.end() ? nullptr : &commit->second;
}

std::string RestoreOracle::check_time(const Content& content, WallTime time,
                                      const restore::RestoredDatabase& restored) const {
  // A restore by time may name a range of indexes. The range must contain the right index, and the
  // archived times must justify both of its ends. The ageing mode checks only the first.
  static_assert(excluded("doubtful restore times"));
  const restore::TimeDoubt range =
      restored.doubt.value_or(restore::TimeDoubt{restored.index, restored.index});
  const std::string result =
      fmt::format("it gave index {} and allows {} to {}", restored.index.value,
                  range.earliest.value, range.latest.value);
  // After a clock is set back, a base can have an earlier time than the entries that it includes.
  // The name of a corrupt log object has the time that another leader's clock gave its last entry.
  const auto is_early_end = [&](const node::ObjectName& name) {
    return name.last == range.latest && name.time <= time;
  };
  const bool ends_at_name = std::ranges::any_of(content.listed_bases, is_early_end) ||
                            std::ranges::any_of(content.corrupt_logs, is_early_end);
  // A leader's clock can be set back across `time` just before another leader takes over. If the
  // archived times then only rise, no restore can tell that `time` has occurred twice.
  const auto is_step_hidden = [&](LogIndex index) {
    bool had_passed = false;
    WallTime newest = time;
    for (const auto& [earlier, entry] : content.entries) {
      if (earlier <= range.latest || earlier > index) continue;
      if (std::ranges::min(entry.times) < newest) return false;
      newest = std::ranges::min(entry.times);
      const Commit* commit = find_commit(content, earlier);
      if (commit != nullptr && commit->highest > time && entry.earliest > time) had_passed = true;
    }
    return had_passed && excluded("doubtful restore times");
  };
  // The range ends before an entry that a late message has caused to be dated after `time`.
  const auto ends_at_misdated_entry = [&] {
    const auto next = content.entries.find(range.latest.next());
    return next != content.entries.end() && next->second.earliest > time &&
           late_appends_.explain(next->first, next->second.earliest) &&
           excluded("archive times after a late message");
  };
  // An entry's time is when its leader applied it, which can be after a follower did. If that
  // leader is then deposed, the next entries have no such time, but cannot be due before this one.
  bool follows_slow_leader = false;
  for (const auto& [index, entry] : content.entries) {
    // A doubt must begin with an entry that may be later, and end with one that may be earlier.
    if (restored.doubt &&
        ((index == range.earliest.next() && std::ranges::max(entry.times) <= time) ||
         (index == range.latest && entry.earliest > time && !ends_at_name)))
      return fmt::format("{}, but the time of entry {} is no reason for that", result, index.value);
    const Commit* commit = find_commit(content, index);
    if (!entry.commits || commit == nullptr) continue;
    const bool is_own = commit->on_leader && entry.exact == commit->on_leader;
    // Other nodes may have archived the entry too, by their own clocks. A restore reads one copy.
    const WallTime lowest = is_own ? std::ranges::min(entry.times) : commit->lowest;
    const WallTime highest = is_own ? std::ranges::max(entry.times) : commit->highest;
    if (is_own)
      follows_slow_leader = index > range.latest && commit->highest <= time && lowest > time;
    if (index > range.latest && highest <= time && !is_step_hidden(index) &&
        !(follows_slow_leader && excluded("doubtful restore times")) && !ends_at_misdated_entry())
      return fmt::format("{}, but entry {} was committed by {}", result, index.value,
                         restore::time_text(highest));
    if (index <= range.earliest && lowest > time)
      return fmt::format("{}, but entry {} was not committed before {}", result, index.value,
                         restore::time_text(lowest));
  }
  return {};
}

}  // namespace lockstep::sim
