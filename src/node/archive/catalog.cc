#include "node/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

namespace lockstep::node {
namespace {

std::optional<RestorableRange> range_of(const ArchiveHistory& history, const ObjectName& base) {
  if (!history.parts_of(base)) return std::nullopt;
  RestorableRange range{
      .first = base.last, .last = base.first, .from = base.time, .until = base.time};
  for (const ObjectName& log : history.logs) {
    if (log.first > range.last.next()) break;
    if (log.last <= range.last) continue;
    range.last = log.last;
    range.until = std::max(range.until, log.time);
  }
  return range.last < range.first ? std::nullopt : std::optional(range);
}

}  // namespace

LogIndex state_index(const ObjectName& name) {
  return name.kind == ObjectKind::log ? name.last : name.first;
}

std::string_view ArchiveHistory::cluster() const {
  return std::string_view(name).substr(0, name.find('-'));
}

const ObjectName* ArchiveHistory::tail() const {
  const ObjectName* tail = bases.empty() ? nullptr : &bases.back();
  for (const ObjectName& log : logs)
    if (tail == nullptr || log.last >= state_index(*tail)) tail = &log;
  return tail;
}

WallTime ArchiveHistory::newest_time() const {
  WallTime newest;
  for (const auto* objects : {&bases, &parts, &logs})
    for (const ObjectName& object : *objects) newest = std::max(newest, object.time);
  return newest;
}

Result<std::vector<ObjectName>> ArchiveHistory::parts_of(const ObjectName& base) const {
  std::vector<ObjectName> found;
  for (const ObjectName& part : parts)
    if (part.writer == base.writer && part.first == base.first && part.part == found.size())
      found.push_back(part);
  if (found.size() == base.part) return found;
  return fail(Errc::not_found, fmt::format("part {} of the base {} is missing from the archive",
                                           found.size(), to_string(base)));
}

std::vector<RestorableRange> ArchiveHistory::ranges() const {
  std::vector<RestorableRange> all;
  for (const ObjectName& base : bases) {
    const auto range = range_of(*this, base);
    if (!range) continue;
    if (all.empty() || range->first > all.back().last) {
      all.push_back(*range);
      continue;
    }
    all.back().last = std::max(all.back().last, range->last);
    all.back().until = std::max(all.back().until, range->until);
  }
  return all;
}

bool ArchiveHistory::newest_base_reaches(LogIndex index) const {
  if (bases.empty()) return false;
  const auto range = range_of(*this, bases.back());
  return range && range->last >= index;
}

std::optional<bool> ArchiveHistory::foreign_keys_at(LogIndex index) const {
  for (const auto* objects : {&logs, &starts})
    for (const ObjectName& object : *objects)
      if (object.first <= index && index <= object.last && foreign_keys_of(object))
        return foreign_keys_of(object);
  return std::nullopt;
}

std::vector<ArchiveHistory> read_catalog(const std::vector<std::string>& names) {
  std::map<std::string, ArchiveHistory> by_name;
  for (const std::string& text : names) {
    auto name = parse_object_name(text);
    if (!name) continue;
    ArchiveHistory& history = by_name[name->history];
    history.name = name->history;
    if (name->kind == ObjectKind::base)
      history.bases.push_back(std::move(*name));
    else if (name->kind == ObjectKind::start)
      history.starts.push_back(std::move(*name));
    else
      (name->kind == ObjectKind::part ? history.parts : history.logs).push_back(std::move(*name));
  }
  std::vector<ArchiveHistory> histories;
  const auto by_position = [](const ObjectName& a, const ObjectName& b) {
    return std::tie(a.first, a.part, a.last, a.time, a.writer) <
           std::tie(b.first, b.part, b.last, b.time, b.writer);
  };
  for (auto& [name, history] : by_name) {
    if (history.tail() == nullptr && history.parts.empty()) continue;
    for (auto* objects : {&history.bases, &history.parts, &history.logs, &history.starts})
      std::ranges::sort(*objects, by_position);
    histories.push_back(std::move(history));
  }
  std::ranges::sort(histories, {}, [](const ArchiveHistory& history) {
    return std::pair(history.newest_time(), std::string_view(history.name));
  });
  return histories;
}

}  // namespace lockstep::node
