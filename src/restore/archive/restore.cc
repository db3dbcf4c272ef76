#include "restore/archive/restore.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "restore/archive/restore_replay.h"
#include "restore/archive/restore_time.h"

namespace lockstep::restore {
namespace {

class Restorer {
 public:
  Restorer(const node::ArchiveHistory& history, const RestorePoint& point, ArchiveReader& reader,
           env::File& out)
      : history_(history), time_(point.time), reader_(reader), out_(out) {
    if (!time_) {
      required_ = expected_end_ = point.index.value_or(node::state_index(*history.tail()));
      return;
    }
    for (const node::ObjectName& base : history.bases)
      if (base.time <= *time_ && history.parts_of(base)) required_ = base.last;
    const auto late = std::ranges::find_if(history.logs, [this](const node::ObjectName& log) {
      return log.last > required_ && log.time > *time_;
    });
    expected_end_ = late == history.logs.end() ? node::state_index(*history.tail()) : late->last;
  }

  Result<RestoredDatabase> run() {
    for (const node::ObjectName& base : history_.bases | std::views::reverse) {
      if (!is_before_point(base)) continue;
      if (auto restored = attempt(base); restored || !may_go_on(restored.error())) return restored;
    }
    // A base that was still being copied at the point works if none of its pages is newer than
    // that, which the hash tells.
    for (const node::ObjectName& base : history_.bases) {
      if (is_before_point(base)) continue;
      TRY_ASSIGN(const bool had_begun, began_by_point(base));
      if (!had_begun) break;
      if (auto restored = attempt(base); restored || !may_go_on(restored.error())) return restored;
    }
    if (failure_) return std::unexpected(*failure_);
    return fail(Errc::refused,
                "history " + history_.name + " has no complete base as early as that");
  }

 private:
  [[nodiscard]] bool is_before_point(const node::ObjectName& base) const {
    return time_ ? base.time <= *time_ : base.last <= required_;
  }

  static bool may_go_on(const Error& error) {
    return error.code == Errc::corrupt && !LOCKSTEP_BUG(restore_gives_up_early);
  }

  Result<bool> began_by_point(const node::ObjectName& base) {
    if (!time_) return base.first <= required_;
    for (const node::ObjectName& part : history_.parts)
      if (part.writer == base.writer && part.first == base.first && part.time <= *time_)
        return true;
    for (const LogIndex after :
         {base.first, LogIndex{std::max<std::uint64_t>(base.first.value, 1) - 1}}) {
      const auto entry = LogCursor(history_, reader_, after).next();
      if (!entry && entry.error().code != Errc::corrupt) return std::unexpected(entry.error());
      if (entry && entry->time <= *time_) return true;
    }
    return false;
  }

  Result<RestoredDatabase> attempt(const node::ObjectName& base) {
    if (failure_ && base.first < unavailable_) return std::unexpected(*failure_);
    auto restored = restore_from(base);
    if (restored) {
      if (failure_ && reader_.damage().empty())
        restored->notes.push_back(failure_->text + "; another base was used");
      for (const auto& [name, why] : reader_.damage())
        restored->notes.push_back(why + "; the restore did without it");
    } else if (restored.error().code == Errc::corrupt && !is_too_new_) {
      // The first failure says why the best base is of no use, and the last may name an index.
      const std::string& last = restored.error().text;
      if (!failure_) first_failure_ = last;
      failure_ =
          Error{Errc::corrupt,
                last == first_failure_ ? last : first_failure_ + ". With another base: " + last};
    }
    return restored;
  }

  Result<RestoredDatabase> restore_from(const node::ObjectName& base) {
    is_too_new_ = false;
    Replay replay(history_, reader_, out_);
    TRY(replay.copy_base(base));
    LogCursor log(history_, reader_, base.first, expected_end_);
    std::optional<LogIndex> first_late;
    std::optional<Error> log_end;
    while (time_ || replay.at().index < required_) {
      const LogIndex index = replay.at().index.next();
      TRY(reader_.report({.phase = "replaying the log",
                          .done = replay.at().index - base.first,
                          .total = std::max(expected_end_, index) - base.first}));
      const auto entry = log.next();
      if (!entry) {
        log_end = entry.error();
        break;
      }
      if (time_ && entry->time > *time_) {
        if (index > required_) break;
        first_late = first_late.value_or(index);
      }
      TRY(replay.apply(*entry));
    }
    RestoredDatabase restored = replay.at();
    if (log_end) TRY(stop_early(*log_end, restored));
    CHECK(restored.index >= required_);
    is_too_new_ = restored.index < base.last;
    TRY(replay.verify());
    is_too_new_ = false;
    if (!time_) return restored;
    if (restored.index == base.first) restored.time = std::min(restored.time, *time_);
    TRY(find_time_doubt(history_, reader_, *time_, first_late, restored));
    return restored;
  }

  // The entry after `restored` cannot be read.
  Status stop_early(const Error& why, RestoredDatabase& restored) {
    Status stopped = std::unexpected(why);
    if (why.code == Errc::corrupt && restored.index >= required_) {
      CHECK(time_);  // A restore to an index reads nothing after it.
      stopped = check_unchanged_until(history_, reader_, *time_, why, restored);
    }
    if (!stopped) unavailable_ = restored.index.next();
    return stopped;
  }

  const node::ArchiveHistory& history_;
  const std::optional<WallTime> time_;
  ArchiveReader& reader_;
  env::File& out_;
  LogIndex required_;  // The restore must reach this index. Only one to a time may go further.
  LogIndex expected_end_;
  LogIndex unavailable_;          // An entry that no intact object has. Older bases need it too.
  bool is_too_new_ = false;       // The last attempt failed because of pages after the point.
  std::optional<Error> failure_;  // Why the attempts so far have failed.
  std::string first_failure_;
};

}  // namespace

Result<RestoredDatabase> restore_archive(const node::ArchiveHistory& history,
                                         const RestorePoint& point, const ReadObject& read,
                                         env::File& out, const RestoreHooks& hooks) {
  if (history.bases.empty())
    return fail(Errc::corrupt, "history " + history.name + " has no complete base");
  ArchiveReader reader(read, hooks);
  return Restorer(history, point, reader, out).run();
}

}  // namespace lockstep::restore
