// ArchiveStandby is the archiver's work while this node does not lead. The log keeps every entry
// until the target is seen to have it, so the node asks the target when it wants to compact, and
// after an election. It uploads entries itself if the leader may lack them and the archive makes no
// progress. It never starts a history. Event-loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/archive/log_shipper.h"

namespace lockstep::node {

class ArchiveStandby {
 public:
  // This node applied the entries up to `led_through` as the leader, and uploads them in any case.
  ArchiveStandby(ArchiveContext& context, std::unique_ptr<LogShipper>& shipper,
                 LogIndex led_through);

  void tick();
  // Whether another node leads.
  [[nodiscard]] bool has_successor() const;
  // Whether this node has nothing to upload before it stops.
  [[nodiscard]] bool has_caught_up() const;
  [[nodiscard]] const std::string& error() const { return job_.error(); }

 private:
  struct Sighting {
    TimePoint at;
    LogIndex index;
  };
  // The last entry that the leader, if there is one, may lack.
  [[nodiscard]] LogIndex orphaned_through() const;
  [[nodiscard]] LogIndex urgent_through() const;
  void search();
  void note(const HistoryEnds& found, const HistoryQuery& query);

  ArchiveContext& context_;
  std::unique_ptr<LogShipper>& shipper_;
  LogIndex led_through_;
  Term term_;
  int searches_ = 0;  // In `term_`.
  TimePoint search_due_;
  HistorySearch next_search_ = HistorySearch::known;
  std::optional<TimePoint> fruitless_at_;  // When a search last found no history to continue.
  std::optional<LogIndex> last_end_;       // Where the last search in `term_` found the end.
  std::optional<Sighting> no_history_;     // The applied index when the archive was seen empty.
  ArchiveJob job_;
};

}  // namespace lockstep::node
