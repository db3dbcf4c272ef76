#include "node/archive/cluster_marks.h"

#include <fmt/format.h>

#include <charconv>
#include <utility>

#include "node/common/settings.h"

namespace lockstep::node {
namespace {

constexpr int kMarkReadPeriods = 5;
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

void ClusterMarks::read_mark() {
  job_.run([](ArchivePlace& place) { return place.read_mark(kLastClusterMark); },
           [this](const Result<std::string>& text) {
             read_due_ = context_.now() + kMarkReadPeriods * context_.period();
             auto found = parse(*text);
             if (found && found->cluster == to_string(context_.cluster())) found.reset();
             const bool is_news = found && (!other_ || other_->cluster != found->cluster);
             other_ = std::move(found);
             if (is_news) context_.log(LogLevel::warning, warning());
           });
}

// The other cluster's clock may be ahead. A base before its time would have to be repeated.
bool ClusterMarks::is_overtaken(WallTime newest) const {
  return other_ && newest < other_->time && context_.env.clock.wall() >= other_->time;
}

std::string ClusterMarks::warning() const {
  return fmt::format(
      "cluster {} has archived to {} too, so a restore must name the history. Give each cluster a "
      "path of its own, and then delete that cluster's objects and {}",
      other_->cluster, context_.target.workers.describe(context_.target.prefix), kLastClusterMark);
}

void ClusterMarks::describe(ArchiveStatus& status) const {
  if (other_) status.warning = warning();
  if (status.error.empty()) status.error = job_.error();
}

}  // namespace lockstep::node
