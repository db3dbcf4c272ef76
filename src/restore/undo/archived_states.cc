#include "restore/undo/archived_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "restore/archive/first_loss.h"
#include "restore/archive/restore_log.h"

namespace lockstep::restore {
namespace {

constexpr Duration kArchivePollPause = milliseconds(200);

}  // namespace

Result<ArchiveRestore> restore_to_scratch(const ArchiveSource& archive, const UndoHost& host,
                                          const ArchiveSelection& selection,
                                          const std::string& name) {
  TRY_ASSIGN(const auto file, host.files.open(name));
  TRY_ASSIGN(auto restored, restore_from_archive(archive, selection, *file));
  for (const std::string& note : restored.database.notes) host.terminal.warn("warning: " + note);
  return restored;
}

Status ArchivedStates::list() {
  TRY_ASSIGN(auto listing, ArchiveListing::read(archive_, cluster_));
  listing_.emplace(std::move(listing));
  return {};
}

Result<bool> ArchivedStates::exist() {
  const Status listed = list();
  if (!listed && listed.error().code != Errc::not_found) return std::unexpected(listed.error());
  // The newest history may be that of a clone, and --undo-commit cannot name another.
  if (Status unique = check_not_cloned(archive_, cluster_, ""); !unique)
    return fail(unique.error().code,
                unique.error().text +
                    ". Such an archive can be restored to a file, but not used for an undo");
  return listed.has_value();
}

Status ArchivedStates::wait_for(LogIndex index) {
  auto deadline = host_.elapsed() + wait_;
  for (WallTime newest;; host_.pause(kArchivePollPause)) {
    const Status listed = list();
    if (listed) {
      const node::ArchiveHistory& history = listing_->histories().back();
      if (std::ranges::any_of(history.ranges(), [index](const node::RestorableRange& range) {
            return range.first <= index && index <= range.last;
          }))
        return {};
      if (std::ranges::any_of(history.ranges(),
                              [index](auto& range) { return range.first > index; }))
        return fail(Errc::not_found, fmt::format("the archive has a gap at index {}", index.value));
      if (std::exchange(newest, history.newest_time()) != history.newest_time())
        deadline = host_.elapsed() + wait_;
    }
    if (host_.elapsed() >= deadline)
      return fail(Errc::timeout,
                  fmt::format("the archive has not reached index {} within {}{}. Check "
                              "archive.error in the leader's /status, or raise --wait",
                              index.value, lockstep::to_string(wait_),
                              listed ? "" : " (" + listed.error().text + ')'));
    host_.terminal.show(
        {.phase = fmt::format("waiting for the archive to reach index {}", index.value)});
  }
}

Result<RestoredDatabase> ArchivedStates::restore(LogIndex index, const std::string& name) {
  const ArchiveSelection selection{.point = {.index = index}, .history = history()};
  TRY_ASSIGN(auto restored, restore_to_scratch(archive_, host_, selection, name));
  return std::move(restored.database);
}

Result<LogIndex> ArchivedStates::index_before_loss(LogIndex after, LogIndex last,
                                                   const std::set<std::string>& tables,
                                                   env::File& scratch) {
  return index_before_first_loss(archive_, listing_->histories().back(), after, last, tables,
                                 scratch);
}

Result<LaterCommits> ArchivedStates::later_commits(LogIndex after, LogIndex last,
                                                   const std::set<std::string>& watched,
                                                   env::File& scratch) {
  return examine_later_commits(archive_, listing_->histories().back(), after, last, watched,
                               scratch);
}

bool ArchivedStates::may_have_changes(LogIndex after, LogIndex last) {
  ArchiveReader reader(archive_.reader(), archive_.hooks());
  LogCursor cursor(listing_->histories().back(), reader, after, last);
  for (LogIndex index = after; index < last; index = index.next()) {
    host_.terminal.show(
        {.phase = "looking for later writes", .done = index - after, .total = last - after});
    const auto entry = cursor.next();
    if (!entry) return true;
    if (entry->pages.view().empty()) continue;
    const auto pages = wire::decode_page_entry(entry->pages.view());
    if (!pages || !pages->changes.empty()) return true;
  }
  return false;
}

}  // namespace lockstep::restore
