#include "restore/archive/archive_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/instruments.h"

namespace lockstep::restore {
namespace {

// A remote store needs 50 requests to list this many.
constexpr Tunable<std::size_t> kRelistedNamesMax{"restore_relisted_names_max", 50'000};

}  // namespace

ReadObject ArchiveSource::reader() const {
  return [this](const std::string& name) {
    return store.get_bytes(prefix + name, node::kObjectBytesMax);
  };
}

RestoreHooks ArchiveSource::hooks() const {
  RestoreHooks hooks{.progress = progress};
  if (prefetch) hooks.expect = [this](const std::string& name) { prefetch(prefix + name); };
  return hooks;
}

Result<ArchiveListing> ArchiveListing::read(const ArchiveSource& source, std::string history) {
  ArchiveListing listing(source, std::move(history));
  TRY(listing.add_listing(listing.history_, ""));
  if (listing.histories_.empty() || listing.names_.size() <= kRelistedNamesMax()) {
    TRY(listing.complete());
  } else if (const node::ArchiveHistory& newest = listing.histories_.back(); !newest.logs.empty()) {
    TRY(listing.add_listing(newest.name + "/log-", to_string(newest.logs.back())));
  }
  if (!listing.histories_.empty()) return listing;
  return fail(Errc::not_found, fmt::format("found no history{}{} in {}",
                                           listing.history_.empty() ? "" : " that begins with ",
                                           listing.history_, source.store.describe(source.prefix)));
}

Result<bool> ArchiveListing::complete() {
  const auto count_through = [this](const node::ObjectName* end) {
    std::size_t count = names_.size();
    for (const node::ArchiveHistory& history : histories_)
      if (end != nullptr && history.name == end->history)
        for (const node::ObjectName& log : history.logs) count -= log.first > end->last ? 1 : 0;
    return count;
  };
  std::optional<node::ObjectName> end;
  if (!histories_.empty() && histories_.back().tail() != nullptr) end = *histories_.back().tail();
  const std::size_t before = count_through(end ? &*end : nullptr);
  for (int left = std::exchange(listings_due_, 1); left > 0; --left) TRY(add_listing(history_, ""));
  return count_through(end ? &*end : nullptr) > before;
}

Status ArchiveListing::add_listing(const std::string& prefix, const std::string& after) {
  std::vector<std::string> added;
  std::uint64_t listed = 0;
  Status going;
  const auto visit = [&](std::string_view key) {
    key.remove_prefix(source_.prefix.size());
    if (!std::ranges::binary_search(names_, key)) added.emplace_back(key);
    if (source_.progress) going = source_.progress({.phase = "listing objects", .done = ++listed});
    return going.has_value();
  };
  Status status = source_.store.list(source_.prefix + prefix,
                                     after.empty() ? "" : source_.prefix + after, visit);
  // An absent bucket is a wrong configuration, and does not show that there is no archive.
  if (!status && status.error().code == Errc::not_found) status.error().code = Errc::io;
  TRY(status);
  TRY(going);
  if (added.empty()) return {};
  names_.insert(names_.end(), std::make_move_iterator(added.begin()),
                std::make_move_iterator(added.end()));
  if (!std::ranges::is_sorted(names_)) std::ranges::sort(names_);
  added = std::vector<std::string>();
  histories_.clear();
  histories_ = node::read_catalog(names_);
  return {};
}

std::vector<ClusterHistories> group_by_cluster(const std::vector<node::ArchiveHistory>& histories) {
  std::vector<ClusterHistories> clusters;
  for (const node::ArchiveHistory& history : histories | std::views::reverse) {
    auto own = std::ranges::find(clusters, history.cluster(),
                                 [](const ClusterHistories& each) { return each[0]->cluster(); });
    if (own == clusters.end()) own = clusters.emplace(own);
    own->insert(own->begin(), &history);
  }
  std::ranges::reverse(clusters);
  return clusters;
}

node::ArchiveHistory merge_histories(const ClusterHistories& histories) {
  CHECK(!histories.empty());
  node::ArchiveHistory merged;
  merged.name = histories.back()->name;
  for (auto list :
       {&node::ArchiveHistory::bases, &node::ArchiveHistory::parts, &node::ArchiveHistory::logs}) {
    for (const node::ArchiveHistory* history : histories)
      std::ranges::copy(history->*list, std::back_inserter(merged.*list));
    std::ranges::sort(merged.*list, {}, [](const node::ObjectName& object) {
      return std::tie(object.first, object.part, object.last, object.time, object.history,
                      object.writer);
    });
  }
  return merged;
}

WallTime oldest_time(const node::ArchiveHistory& history) {
  WallTime oldest = history.newest_time();
  for (const auto* objects : {&history.bases, &history.parts, &history.logs})
    for (const node::ObjectName& object : *objects) oldest = std::min(oldest, object.time);
  return oldest;
}

Result<bool> records_clone(const ArchiveSource& source, std::string_view cluster) {
  const auto record = source.store.stat(source.prefix + node::cloned_mark(cluster));
  if (record || record.error().code == Errc::not_found) return record.has_value();
  return std::unexpected(record.error());
}

Status check_not_cloned(const ArchiveSource& source, std::string_view cluster,
                        std::string_view history) {
  if (history.size() > cluster.size() + 1) return {};
  TRY_ASSIGN(const bool is_cloned, records_clone(source, cluster));
  if (!is_cloned) return {};
  return fail(
      Errc::refused,
      fmt::format("two clusters with the ID {} ran at the same time, one on a copy of the other's "
                  "disks, so the newest data may be the copy's. Stop the copy. Then give the whole "
                  "name of the history that the real cluster began last with --history. The "
                  "history from before that may end with the copy's first writes",
                  cluster));
}

}  // namespace lockstep::restore
