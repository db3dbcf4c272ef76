#include "node/archive/cluster_marks.h"

#include <fmt/format.h>

#include <charconv>
#include <set>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/common/settings.h"

namespace lockstep::node {
namespace {

constexpr Tunable<int> kMarkReadPeriods{"archive_mark_read_periods", 5};
constexpr std::size_t kClusterIdLength = 32;

}  // namespace

std::string started_empty_mark(std::string_view cluster) {
  return fmt::format(".started-empty-{}", cluster);
}

std::optional<ClusterMarks::Announcement> ClusterMarks::parse(std::string_view text) {
  if (text.find_first_not_of("0123456789abcdef") != kClusterIdLength) return std::nullopt;
  Announcement found{.cluster = std::string(text.substr(0, kClusterIdLength)), .time = {}};
  text.remove_prefix(kClusterIdLength + 1);
  if (std::from_chars(text.data(), text.data() + text.size(), found.time.unix_ms).ec != std::errc())
    return std::nullopt;
  return found;
}

void ClusterMarks::tick() {
  if (!job_.is_ready()) return;
  if (unannounced_) return write_marks();
  if (!context_.is_draining && context_.now() >= read_due_) read_mark();
}

void ClusterMarks::write_marks() {
  const auto settings = settings_of(context_.consensus.committed_membership());
  const bool started_empty = context_.has_served_empty || (settings && settings->restore_failed);
  job_.run(
      [started_empty, cluster = to_string(context_.cluster()),
       time = *unannounced_](ArchivePlace& place) -> Status {
        const std::string text = fmt::format("{} {}\n", cluster, time.unix_ms);
        if (started_empty) TRY(place.put_mark(started_empty_mark(cluster), text));
        return place.put_mark(kLastClusterMark, text);
      },
      [this, time = *unannounced_](const Status&) {
        if (unannounced_ == time) unannounced_.reset();
        announced_();
      });
}

// The mark names only the last cluster, and several copies may have begun while this one was down.
Result<ClusterMarks::Neighbours> ClusterMarks::find_neighbours(ArchivePlace& place,
                                                               const std::string& cluster,
                                                               bool reads_lineage) {
  TRY_ASSIGN(const std::string text, place.read_mark(kLastClusterMark));
  Neighbours found{.announced = parse(text)};
  if (found.announced && found.announced->cluster == cluster) found.announced.reset();
  if (!found.announced && !reads_lineage) return found;
  TRY_ASSIGN(Lineage lineage, place.read_lineage());
  found.has_read_lineage = true;
  std::set<std::string> others = lineage.descendants(cluster);
  if (found.announced) others.insert(found.rival = found.announced->cluster);
  if (LOCKSTEP_BUG(staging_copy_forgotten)) others.clear();
  for (const std::string& other : others) TRY(place.record_notice(lineage, cluster, other));
  for (const std::string& other : lineage.contemporaries(cluster)) {
    if (!found.rival.empty()) break;
    TRY_ASSIGN(const bool is_present, place.has_cluster(other));
    if (is_present) found.rival = other;
  }
  return found;
}

void ClusterMarks::read_mark() {
  const bool reads_lineage = !neighbours_.rival.empty() || context_.now() >= lineage_due_;
  job_.run([cluster = to_string(context_.cluster()), reads_lineage](
               ArchivePlace& place) { return find_neighbours(place, cluster, reads_lineage); },
           [this](Result<Neighbours> found) {
             read_due_ = context_.now() + kMarkReadPeriods() * context_.period();
             if (found->has_read_lineage)
               lineage_due_ = context_.now() + context_.inspection_period();
             const bool is_news = !found->rival.empty() && found->rival != neighbours_.rival;
             neighbours_ = std::move(*found);
             if (is_news) context_.log(LogLevel::warning, warning());
           });
}

// The other cluster's clock may be ahead. A base before its time would have to be repeated.
bool ClusterMarks::is_overtaken(WallTime newest) const {
  const std::optional<Announcement>& other = neighbours_.announced;
  return other && newest < other->time && context_.env.clock.wall() >= other->time;
}

std::string ClusterMarks::warning() const {
  return fmt::format(
      "cluster {} has archived to {} too, so a restore must name the history. Give each cluster a "
      "path of its own. Then delete {} and the objects of the cluster that has moved or is no "
      "longer needed, whose names begin with its ID",
      neighbours_.rival, context_.target.workers.describe(context_.target.prefix),
      kLastClusterMark);
}

void ClusterMarks::describe(ArchiveStatus& status) const {
  if (!neighbours_.rival.empty()) add_warning(status.warning, warning());
  if (status.error.empty()) status.error = job_.error();
}

}  // namespace lockstep::node
