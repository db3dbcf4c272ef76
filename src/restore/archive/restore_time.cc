#include "restore/archive/restore_time.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string_view>
#include <vector>

#include "base/bugs.h"

namespace lockstep::restore {
namespace {

// A name has only the time of the object's last entry, so a step of the clock can hide inside an
// object of release 0.7.0 or earlier. These bound the search for such steps.
constexpr std::size_t kNeighbours = 4;
constexpr std::uint64_t kClockErrorMaxMs = 600'000;

constexpr std::string_view kCheckingTimes = "checking the times of nearby entries";

// Damage becomes nullopt.
Result<std::optional<node::ArchivedEntry>> next_if_intact(LogCursor& log) {
  auto entry = log.next();
  if (entry) return std::move(*entry);
  if (entry.error().code == Errc::corrupt) return std::nullopt;
  return std::unexpected(entry.error());
}

std::uint64_t distance_ms(WallTime a, WallTime b) {
  return static_cast<std::uint64_t>(std::max(a, b).unix_ms) -
         static_cast<std::uint64_t>(std::min(a, b).unix_ms);
}

// Whether an earlier entry is known to have a later time than the end of `object`.
bool follows_step_back(const node::ArchiveHistory& history, const node::ObjectName& object) {
  return std::ranges::any_of(history.logs, [&object](const node::ObjectName& log) {
    return log.last < object.last && log.time > object.time &&
           distance_ms(log.time, object.time) > node::slack_ms(log);
  });
}

// The log objects that may have an entry on the wrong side of `time`, in the order of the log.
std::vector<const node::ObjectName*> suspects_of(const node::ArchiveHistory& history, WallTime time,
                                                 LogIndex stop) {
  const std::vector<node::ObjectName>& logs = history.logs;
  const auto here = static_cast<std::size_t>(
      std::ranges::upper_bound(logs, stop, {}, &node::ObjectName::first) - logs.begin());
  std::vector<const node::ObjectName*> suspects;
  LogIndex early_through = logs.empty() ? LogIndex{} : logs[0].first;
  for (std::size_t i = 0; i < logs.size(); ++i) {
    const node::ObjectName& log = logs[i];
    const node::ObjectName& previous = logs[i == 0 ? 0 : i - 1];
    const bool is_late = log.time > time;
    // Objects overlap, so the one before this may be a late copy of early entries.
    const bool crosses =
        is_late ? log.first <= early_through.next() || previous.time <= time : previous.time > time;
    // The late object before this one may have been deleted by retention, or never been written.
    const bool follows_gap =
        i == 0 || (log.first > previous.last.next() && !LOCKSTEP_BUG(late_entries_hidden_by_gap));
    if (!is_late) early_through = std::max(early_through, log.last);
    const bool may_step = log.time < previous.time || log.writer != previous.writer;
    const bool is_near =
        std::min(distance_ms(log.time, time), distance_ms(previous.time, time)) <= kClockErrorMaxMs;
    const bool is_neighbour = i + kNeighbours >= here && i < here + kNeighbours;
    // An entry can be older than its time by the slack. Earlier late entries usually rule that out,
    // but not after a clock was set back.
    const bool may_be_early = is_late && distance_ms(log.time, time) <= node::slack_ms(log) &&
                              follows_step_back(history, log);
    if (crosses || follows_gap || is_neighbour || (may_step && is_near) || may_be_early)
      suspects.push_back(&log);
  }
  return suspects;
}

// Widens `doubt` to the entries whose times contradict their order.
Status find_clock_steps(const node::ArchiveHistory& history, ArchiveReader& reader, WallTime time,
                        LogIndex stop, TimeDoubt& doubt) {
  for (const node::ObjectName& log : history.logs)
    if (log.time <= time) doubt.latest = std::max(doubt.latest, log.last);
  for (const node::ObjectName* object : suspects_of(history, time, stop)) {
    // An object that lies inside the range cannot widen it.
    if (object->first > doubt.earliest && object->last <= doubt.latest) continue;
    TRY(reader.report({.phase = kCheckingTimes}));
    // Usually an entry that is certainly late shows that all entries after it are late too.
    const bool is_set_back = follows_step_back(history, *object);
    LogCursor log(history, reader, object->first.prev());
    for (LogIndex index = object->first; index <= object->last; index = index.next()) {
      TRY_ASSIGN(const auto entry, next_if_intact(log));
      // The name of a damaged object still tells that some of its entries are late.
      if ((entry ? entry->time : object->time) <= time)
        doubt.latest = std::max(doubt.latest, index);
      else
        doubt.earliest = std::min(doubt.earliest, index.prev());
      if (!entry) break;
      if (is_set_back && entry->earliest <= time) doubt.latest = std::max(doubt.latest, index);
    }
  }
  return {};
}

// The last of the entries after `index` that may have been committed by `time`.
Result<LogIndex> end_of_inexact(const node::ArchiveHistory& history, ArchiveReader& reader,
                                WallTime time, LogIndex index) {
  LogIndex last = index;
  while (true) {
    for (LogCursor log(history, reader, index);; last = index) {
      index = index.next();
      TRY(reader.report({.phase = kCheckingTimes}));
      TRY_ASSIGN(const auto entry, next_if_intact(log));
      if (!entry) break;
      if (entry->earliest > time) return last;
    }
    const auto next = std::ranges::upper_bound(history.logs, index, {}, &node::ObjectName::first);
    if (next == history.logs.end()) return last;
    index = next->first.prev();
  }
}

Result<bool> may_commit_within(const node::ArchiveHistory& history, ArchiveReader& reader,
                               const TimeDoubt& doubt) {
  LogCursor log(history, reader, doubt.earliest);
  for (LogIndex index = doubt.earliest; index < doubt.latest; index = index.next()) {
    TRY_ASSIGN(const auto entry, next_if_intact(log));
    if (!entry || commits_transaction(*entry)) return true;
  }
  return false;
}

// Whether `base` begins with the restored state, and nothing was committed in it until `time`.
Result<bool> begins_unchanged(const node::ArchiveHistory& history, ArchiveReader& reader,
                              const node::ObjectName& base, WallTime time,
                              const node::ArchivedState& state) {
  const auto start = reader.read_log(base);
  if (!start && start.error().code != Errc::corrupt) return std::unexpected(start.error());
  if (!start || start->state.hash() != state.hash()) return false;
  if (base.first == base.last) return true;
  LogCursor log(history, reader, base.first);
  TRY_ASSIGN(const auto entry, next_if_intact(log));
  return entry && entry->time > time;
}

}  // namespace

Status check_unchanged_until(const node::ArchiveHistory& history, ArchiveReader& reader,
                             WallTime time, const Error& why, RestoredDatabase& restored) {
  if (restored.time >= time) return {};
  const bool is_end = restored.index >= node::state_index(*history.tail());
  for (const auto* objects : {&history.bases, &history.parts, &history.logs})
    for (const node::ObjectName& object : *objects)
      if (object.history == restored.history && object.time >= time &&
          (object.last == restored.index || (is_end && object.last < restored.index)))
        return {};
  const auto next = std::ranges::find_if(history.bases, [&](const node::ObjectName& base) {
    return base.first >= restored.index && base.time >= time;
  });
  if (next != history.bases.end()) {
    TRY_ASSIGN(const bool same, begins_unchanged(history, reader, *next, time, restored.state));
    if (same && next->first > restored.index)
      restored.notes.push_back(
          fmt::format("the log between index {} and index {} is incomplete, but the database is "
                      "the same at both. Only a change that was reverted in between can be missing",
                      restored.index.value, next->first.value));
    if (same) return {};
  }
  std::string choices =
      fmt::format("Restore index {} ({})", restored.index.value, time_text(restored.time));
  if (next != history.bases.end())
    choices += fmt::format(" or index {} ({})", next->last.value, time_text(next->time));
  if (is_end && next == history.bases.end())
    return fail(Errc::refused,
                fmt::format("{} is not in the archive. {}", time_text(time), choices));
  return fail(Errc::corrupt, fmt::format("{}, so the commits up to {} are not known. {}", why.text,
                                         time_text(time), choices));
}

Status find_time_doubt(const node::ArchiveHistory& history, ArchiveReader& reader, WallTime time,
                       std::optional<LogIndex> first_late, RestoredDatabase& restored) {
  if (LOCKSTEP_BUG(restore_time_guessed)) return {};
  const LogIndex stop = restored.index;
  TimeDoubt doubt{.earliest = first_late ? first_late->prev() : stop, .latest = stop};
  TRY(find_clock_steps(history, reader, time, stop, doubt));
  const bool goes_back = doubt.earliest < doubt.latest;
  TRY_ASSIGN(doubt.latest, end_of_inexact(history, reader, time, doubt.latest));
  TRY_ASSIGN(const bool matters, may_commit_within(history, reader, doubt));
  if (!matters) return {};
  restored.doubt = doubt;
  restored.notes.push_back(fmt::format(
      "the time {} is ambiguous, because {}. The database was then at an index from {} to {}, and "
      "index {} was restored. Choose another with --to-index",
      time_text(time),
      goes_back ? "the archived times go backwards around it (a clock was set back, or the "
                  "leaders' clocks differ)"
                : "the next entries were archived after a change of leader or a restart, and may "
                  "have been committed before their archived times",
      doubt.earliest.value, doubt.latest.value, stop.value));
  return {};
}

std::string time_text(WallTime time) {
  constexpr std::int64_t kDayMs = 86'400'000;
  const std::int64_t ms = (time.unix_ms % kDayMs + kDayMs) % kDayMs;
  const std::int64_t days = time.unix_ms / kDayMs - (time.unix_ms % kDayMs < 0 ? 1 : 0);
  // A damaged name can have any time, and the calendar has a limited range.
  const std::chrono::year_month_day date{std::chrono::sys_days{
      std::chrono::days{std::clamp<std::int64_t>(days, -719'528, 2'932'896)}}};
  std::string text = fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}", int{date.year()},
                                 unsigned{date.month()}, unsigned{date.day()}, ms / 3'600'000,
                                 ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text + 'Z';
}

}  // namespace lockstep::restore
