#include "host/undo/archived_states.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "base/duration.h"
#include "node/recovery/first_loss.h"
#include "node/recovery/restore_log.h"

namespace lockstep::host {
namespace {

constexpr Duration kArchivePollPause = milliseconds(200);

}  // namespace

Status ArchivedStates::list() {
  TRY_ASSIGN(auto listing, node::ArchiveListing::read(archive_.source(), cluster_));
  listing_.emplace(std::move(listing));
  return {};
}

Result<bool> ArchivedStates::exist() {
  const Status listed = list();
  if (!listed && listed.error().code != Errc::not_found) return std::unexpected(listed.error());
  // The newest history may be that of a clone, and --undo-commit cannot name another.
  if (Status unique = node::check_not_cloned(archive_.source(), cluster_, ""); !unique)
    return fail(unique.error().code,
                unique.error().text +
                    ". Such an archive can be restored to a file, but not used for an undo");
  return listed.has_value();
}

Status ArchivedStates::wait_for(LogIndex index) {
  auto deadline = std::chrono::steady_clock::now() + wait_;
  for (WallTime newest;; std::this_thread::sleep_for(kArchivePollPause)) {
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
        deadline = std::chrono::steady_clock::now() + wait_;
    }
    if (std::chrono::steady_clock::now() >= deadline)
      return fail(Errc::timeout,
                  fmt::format("the archive has not reached index {} within {}{}. Check "
                              "archive.error in the leader's /status, or raise --wait",
                              index.value, to_string(wait_),
                              listed ? "" : " (" + listed.error().text + ')'));
    archive_.progress().show(fmt::format("waiting for the archive to reach index {}", index.value));
  }
}

Result<node::RestoredDatabase> ArchivedStates::restore(LogIndex index, const std::string& path) {
  RestoreOptions options;
  options.history = history();
  options.point.index = index;
  TRY_ASSIGN(auto listing, node::ArchiveListing::read(archive_.source(), options.history));
  TRY_ASSIGN(auto restored, restore_to_file(archive_, listing, options, path));
  return std::move(restored.database);
}

Result<LogIndex> ArchivedStates::index_before_loss(LogIndex after, LogIndex last,
                                                   const std::set<std::string>& tables,
                                                   env::File& scratch) {
  return node::index_before_first_loss(archive_.source(), listing_->histories().back(), after, last,
                                       tables, scratch);
}

Result<node::LaterCommits> ArchivedStates::later_commits(LogIndex after, LogIndex last,
                                                         const std::set<std::string>& watched,
                                                         env::File& scratch) {
  return node::examine_later_commits(archive_.source(), listing_->histories().back(), after, last,
                                     watched, scratch);
}

bool ArchivedStates::may_have_changes(LogIndex after, LogIndex last) {
  const node::ArchiveSource& source = archive_.source();
  node::ArchiveReader reader(source.reader(), source.hooks());
  node::LogCursor cursor(listing_->histories().back(), reader, after, last);
  for (LogIndex index = after; index < last; index = index.next()) {
    archive_.progress().show("looking for later writes", index - after, last - after);
    const auto entry = cursor.next();
    if (!entry) return true;
    if (entry->pages.view().empty()) continue;
    const auto pages = wire::decode_page_entry(entry->pages.view());
    if (!pages || !pages->changes.empty()) return true;
  }
  return false;
}

}  // namespace lockstep::host
