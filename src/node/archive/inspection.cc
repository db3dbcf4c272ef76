#include "node/archive/inspection.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <set>
#include <utility>
#include <vector>

#include "base/instruments.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kReadBackObjectsMax{"archive_read_back_objects", 500};
constexpr Tunable<std::uint64_t> kReadBackBytesMax{"archive_read_back_bytes", 64U << 20U};
constexpr Tunable<std::size_t> kKeyWitnessLogsMax{"archive_key_witness_logs", 256};

// Returns the size of the body, or nullopt if the object is damaged.
Result<std::optional<std::size_t>> read_back(ArchivePlace& place, const ObjectName& name,
                                             CorruptObjects& corrupt) {
  TRY_ASSIGN(const auto body, place.read(name));
  if (body) return body->size();
  corrupt.insert(to_string(name));
  return std::nullopt;
}

// Another leader may have finished a later base.
Status find_base_in_listing(ArchivePlace& place, Inspection& inspection) {
  const ObjectName known = inspection.base;
  for (int attempt = 0; attempt < kListingAttempts && !inspection.is_base_listed; ++attempt)
    TRY(place.visit(known.history, ObjectKind::base, known.first, [&](const ObjectName& base) {
      if (base.first > known.first) {
        inspection.base = base;
        inspection.cursor = {};
      }
      if (base.writer == inspection.base.writer) inspection.is_base_listed = true;
      return true;
    }));
  return {};
}

Status read_back_more(ArchivePlace& place, Inspection& inspection,
                      const std::vector<ObjectName>& parts) {
  ReadBackCursor& cursor = inspection.cursor;
  const ObjectName& base = inspection.base;
  std::vector<ObjectName> due;
  for (std::size_t i = cursor.parts; i < parts.size() && due.size() < kReadBackObjectsMax(); ++i)
    due.push_back(parts[i]);
  const auto collect = [&](const ObjectName& log) {
    if (due.size() == kReadBackObjectsMax()) return false;
    if (log.last > base.first) due.push_back(log);
    return true;
  };
  TRY(cursor.log.empty() ? place.visit(base.history, ObjectKind::log,
                                       earliest_object_start(base.first.next()), collect)
                         : place.visit_after(base.history, ObjectKind::log, cursor.log, collect));
  cursor.is_at_end = false;
  std::uint64_t bytes = 0;
  for (const ObjectName& name : due) {
    if (bytes >= kReadBackBytesMax()) return {};
    TRY_ASSIGN(const auto size, read_back(place, name, inspection.corrupt));
    bytes += size.value_or(0);
    if (name.kind == ObjectKind::log)
      cursor.log = to_string(name);
    else
      ++cursor.parts;
  }
  cursor.is_at_end = due.size() < kReadBackObjectsMax();
  return {};
}

Status inspect_log(ArchivePlace& place, Inspection& inspection) {
  const ObjectName& base = inspection.base;
  TRY_ASSIGN(LogWalk walk, walk_log(place, base.history, base.first, inspection.corrupt));
  inspection.listed_through = walk.reached;
  if (const auto& tail = inspection.tail; !walk.missing && tail && tail->last > walk.reached) {
    TRY_ASSIGN(const auto size, read_back(place, *tail, inspection.corrupt));
    if (!size) walk.missing = tail->last;
  }
  if (!walk.missing) return {};
  inspection.is_gap = true;
  inspection.damage =
      fmt::format("the log object with entry {} is missing or corrupt", walk.missing->value);
  return {};
}

Result<std::vector<ObjectName>> list_key_witnesses(ArchivePlace& place,
                                                   const std::string& history) {
  std::vector<ObjectName> witnesses;
  for (const auto kind : {ObjectKind::base, ObjectKind::start})
    TRY(place.visit(history, kind, {}, [&](const ObjectName& name) {
      witnesses.push_back(name);
      return true;
    }));
  std::deque<ObjectName> borders;
  std::optional<ObjectName> previous;
  TRY(place.visit(history, ObjectKind::log, {}, [&](const ObjectName& log) {
    if (!previous)
      witnesses.push_back(log);
    else if (previous->writer != log.writer)
      borders.insert(borders.end(), {*previous, log});
    while (borders.size() > kKeyWitnessLogsMax()) borders.pop_front();
    previous = log;
    return true;
  }));
  if (previous) witnesses.push_back(*previous);
  witnesses.insert(witnesses.end(), borders.begin(), borders.end());
  return witnesses;
}

}  // namespace

Result<LogWalk> walk_log(ArchivePlace& place, const std::string& history, LogIndex index,
                         const CorruptObjects& corrupt) {
  LogWalk walk{.reached = index, .missing = {}};
  std::optional<LogIndex> resumes_at;  // The first entry that is listed after a hole.
  for (int attempts = 0;;) {
    const LogIndex before = walk.reached;
    TRY(place.visit(history, ObjectKind::log, earliest_object_start(before.next()),
                    [&](const ObjectName& log) {
                      if (!corrupt.empty() && corrupt.contains(to_string(log))) return true;
                      if (log.first <= walk.reached.next()) {
                        walk.reached = std::max(walk.reached, log.last);
                        return true;
                      }
                      if (!resumes_at || *resumes_at <= walk.reached.next()) resumes_at = log.first;
                      resumes_at = std::min(*resumes_at, log.first);
                      return false;
                    }));
    if (!resumes_at || *resumes_at <= walk.reached) return walk;
    attempts = walk.reached > before ? 1 : attempts + 1;
    if (attempts <= kListingAttempts) continue;
    if (*resumes_at == walk.reached.next()) return walk;
    walk.missing = walk.reached = resumes_at->prev();
    attempts = 0;
  }
}

Result<Inspection> inspect_history(ArchivePlace& place, Inspection inspection) {
  TRY(find_base_in_listing(place, inspection));
  const ObjectName& base = inspection.base;
  TRY_ASSIGN(const auto base_size, read_back(place, base, inspection.corrupt));
  if (base_size) {
    TRY_ASSIGN(const auto info, place.stat(base));
    inspection.has_old_key = info && !info->has_current_key;
  }
  if (base_size && !inspection.is_base_listed) return inspection;
  TRY_ASSIGN(const auto parts, place.parts_of(base, inspection.corrupt));
  // The key may have changed while the base was copied.
  if (!inspection.has_old_key && !parts.empty()) {
    TRY_ASSIGN(const auto info, place.stat(parts.front()));
    inspection.has_old_key = info && !info->has_current_key;
  }
  TRY(read_back_more(place, inspection, parts));
  TRY(inspect_log(place, inspection));
  const bool is_whole = base_size && parts.size() == base.part &&
                        std::ranges::none_of(parts, [&](const ObjectName& part) {
                          return inspection.corrupt.contains(to_string(part));
                        });
  if (is_whole || inspection.is_gap) return inspection;
  inspection.damage = fmt::format("the base {} is incomplete or corrupt", to_string(base));
  inspection.is_gap = true;
  TRY(place.visit(base.history, ObjectKind::base, {}, [&](const ObjectName& oldest) {
    inspection.is_gap = oldest.first >= base.first;
    return false;
  }));
  return inspection;
}

Result<bool> is_base_intact(ArchivePlace& place, const ObjectName& base, CorruptObjects& corrupt) {
  TRY_ASSIGN(auto objects, place.parts_of(base, corrupt));
  if (objects.size() < base.part) return false;
  objects.insert(objects.begin(), base);
  for (const ObjectName& object : objects) {
    TRY_ASSIGN(const auto size, read_back(place, object, corrupt));
    if (!size) return false;
  }
  return true;
}

Result<ObjectKeys> find_used_keys(ArchivePlace& place, ClusterId cluster, const ObjectKeys& known) {
  ObjectKeys found;
  TRY_ASSIGN(const auto histories, place.histories(cluster));
  for (const std::string& history : histories) {
    TRY_ASSIGN(const auto witnesses, list_key_witnesses(place, history));
    for (const ObjectName& witness : witnesses) {
      const std::string name = to_string(witness);
      if (const auto old = known.find(name); old != known.end()) found.insert(*old);
      if (found.contains(name)) continue;
      TRY_ASSIGN(const auto info, place.stat(witness));
      if (info) found.emplace(name, info->key_id);
    }
  }
  // A listing may lack objects, so a key is dropped only if its objects are certainly gone.
  std::set<std::string> ids;
  for (const auto& [name, id] : found) ids.insert(id);
  for (const auto& [name, id] : known) {
    if (ids.contains(id)) continue;
    TRY_ASSIGN(const auto info, place.stat(parse_object_name(name).value()));
    if (!info) continue;
    found.emplace(name, id);
    ids.insert(id);
  }
  return found;
}

}  // namespace lockstep::node
