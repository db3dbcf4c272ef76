// HistoryKeeper is the leader's care for the history that it appends to. It adds a base when one is
// due, an object is damaged or the encryption key has changed, inspects the newest objects, and
// deletes expired ones. Event-loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/archive/base_copier.h"
#include "node/archive/cluster_marks.h"
#include "node/archive/inspection.h"
#include "node/archive/retention.h"

namespace lockstep::node {

class HistoryKeeper {
 public:
  // `end` is null for a new history. `shipper` outlives this object.
  HistoryKeeper(ArchiveContext& context, const LogShipper& shipper, const HistoryEnd* end);

  void tick();
  // Whether there is a base, which may not have been inspected yet.
  [[nodiscard]] bool has_base() const { return base_.has_value(); }
  // Sets the times, used keys and warning of `status`, and its error if that is empty.
  void describe(ArchiveStatus& status) const;
  void check_invariants() const;

 private:
  [[nodiscard]] bool is_base_due() const;
  [[nodiscard]] std::optional<ObjectName> tail() const;
  void finish_base(ObjectName base);
  // Returns whether any of them is new.
  bool add_corrupt(CorruptObjects found);
  void inspect();
  void note_damage(const Inspection& found);
  void note_listing(const Inspection& found);
  void plan_deletions();
  void delete_more();
  void follow_key_file();
  void search_keys();
  void search_keys_again();
  [[nodiscard]] Duration retention_period() const;

  ArchiveContext& context_;
  const LogShipper& shipper_;
  std::optional<ObjectName> base_;  // The newest one, unless it needs to be replaced.
  bool is_base_usable_ = false;     // This leader wrote or inspected it.
  bool has_old_key_ = false;        // A new base lets the operator retire that encryption key.
  bool may_resume_;                 // An earlier leader may have left an unfinished base.
  std::unique_ptr<BaseCopier> copier_;
  std::optional<WallTime> restorable_from_;

  TimePoint inspection_due_;
  ReadBackCursor cursor_;
  TimePoint read_back_due_;  // The next pass over objects that have been read already.
  CorruptObjects corrupt_;
  bool suspects_damage_ = false;  // The last inspection found some.
  std::string damage_;            // It is confirmed, and no new base has made up for it yet.
  // Since when listings have not shown the base, or the log up to `unlisted_index_`.
  std::optional<TimePoint> unlisted_since_;
  LogIndex unlisted_index_;
  std::string listing_error_;

  TimePoint retention_due_;
  std::vector<Expiry> expired_;

  std::uint64_t key_file_changes_;
  std::string key_;               // The ID of the key that encrypts.
  bool is_key_replaced_ = false;  // That has changed since the last base began.
  ObjectKeys key_witnesses_;
  KeyReport keys_;  // Its `file` is not used.
  TimePoint key_search_due_;
  std::uint64_t key_events_ = 0;  // Each one makes the result of a running search outdated.

  bool owes_first_base_;
  ClusterMarks marks_;
  ArchiveJob inspection_;
  ArchiveJob retention_;
  ArchiveJob key_search_;
};

}  // namespace lockstep::node
