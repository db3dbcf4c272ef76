// ArchiveSession is the archiver's work during one term as leader. It finds the history to continue
// or starts a new one, and then drives the LogShipper and a HistoryKeeper. Event-loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "node/archive/clone_watch.h"
#include "node/archive/history_keeper.h"

namespace lockstep::node {

class ArchiveSession {
 public:
  // The session replaces `shipper` when it has chosen a history. The shipper outlives the session,
  // so that a deposed leader still uploads its entries, whose exact times only it knows.
  ArchiveSession(ArchiveContext& context, std::unique_ptr<LogShipper>& shipper);

  void tick();
  // The term has ended, or the cluster has got another ID.
  [[nodiscard]] bool is_over() const;
  // The archive can restore every applied entry.
  [[nodiscard]] bool has_caught_up() const;
  // Sets the leader's fields of `status`, and its error if that is empty.
  void describe(ArchiveStatus& status) const;
  void check_invariants() const;

 private:
  // A series of searches that found no history to continue, and the same furthest end.
  struct Wait {
    TimePoint since;
    LogIndex end;
    int searches = 0;
  };
  void find_history();
  void choose_history(const HistoryEnds& found);
  [[nodiscard]] bool is_first_leader() const;
  [[nodiscard]] Duration patience_with(const HistoryEnd* end) const;
  void abandon_history(const std::string& history, const std::string& why);
  void start_history();
  void use_history(const std::string& history, LogIndex index, const ArchivedState& state,
                   const HistoryEnd* end);

  ArchiveContext& context_;
  std::unique_ptr<LogShipper>& shipper_;
  const Term term_;
  const ClusterId cluster_;
  const TimePoint began_;
  WallTime searching_since_;
  TimePoint search_due_;
  std::optional<Wait> wait_;
  bool needs_new_history_ = false;
  std::string gap_;  // Why a new history is needed, while its start is delayed.
  TimePoint upload_due_;
  std::unique_ptr<HistoryKeeper> keeper_;  // It is null until the history is known.
  CloneWatch clones_{context_};
  ArchiveJob job_;
};

}  // namespace lockstep::node
