// Two small objects keep an automatic restore from taking the wrong cluster for the successor of
// another one (docs/reference/formats.md#archive):
// - A cluster that started with an empty database says so, because it continues no other's data.
// - Each cluster announces the start of a history. An idle cluster uploads nothing and looks like a
//   lost one, so its leader watches for that announcement and then shows that it still runs,
//   with a lineage record (node/common/lineage.h) and, for release 0.3.0, with a base.
// ClusterMarks is the leader's part in this. Event-loop thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "node/archive/context.h"

namespace lockstep::node {

// Both are names below the archive's prefix.
inline constexpr std::string_view kLastClusterMark = ".last-cluster";
std::string started_empty_mark(std::string_view cluster);

class ClusterMarks {
 public:
  // `announced` is called each time that the marks have been written.
  ClusterMarks(ArchiveContext& context, std::function<void()> announced)
      : context_(context), announced_(std::move(announced)), job_(context) {}

  // Writes this cluster's marks. Its history began no later than `time`.
  void announce(WallTime time) { unannounced_ = time; }
  [[nodiscard]] bool is_announcing() const { return unannounced_.has_value(); }
  void tick();
  // Whether another cluster began after `newest`, which is the time of this cluster's last object.
  [[nodiscard]] bool is_overtaken(WallTime newest) const;
  // Sets the warning of `status`, and its error if that is empty.
  void describe(ArchiveStatus& status) const;

 private:
  struct Announcement {
    std::string cluster;
    WallTime time;
  };

  struct Neighbours {
    std::optional<Announcement> announced = {};  // It is another cluster's.
    std::string rival = {};                      // A cluster to warn about.
    bool has_read_lineage = false;
  };

  static std::optional<Announcement> parse(std::string_view text);
  static Result<Neighbours> find_neighbours(ArchivePlace& place, const std::string& cluster,
                                            bool reads_lineage);
  void write_marks();
  void read_mark();
  [[nodiscard]] std::string warning() const;

  ArchiveContext& context_;
  const std::function<void()> announced_;
  std::optional<WallTime> unannounced_;
  Neighbours neighbours_;
  TimePoint read_due_;
  TimePoint lineage_due_;
  ArchiveJob job_;
};

}  // namespace lockstep::node
