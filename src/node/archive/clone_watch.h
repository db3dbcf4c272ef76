// CloneWatch notices a second running cluster with this cluster's ID, as after a disk snapshot.
//
// Each leader writes its term and a random number to one object, and writes them again whenever it
// finds others there. A lower term may be the late upload of a deposed leader, so it proves
// nothing. But suppose that the leader of term 5 finds term 5 or 6, and then commits an entry. No
// node of its own cluster can have led in that term, so it records a clone. If two clusters run,
// the one with the lower term does so. The record stays, because a history may now mix both.
// Event-loop thread only.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "node/archive/context.h"

namespace lockstep::node {

class CloneWatch {
 public:
  // It serves one term of a leader, and tick() must not be called after that.
  explicit CloneWatch(ArchiveContext& context);

  void tick();
  // Whether the archive has the record.
  [[nodiscard]] bool is_cloned() const { return is_cloned_; }
  // Reports what a request for the record has found.
  void note_record(bool exists);
  // True once after the record was seen, and once after it was deleted. The clone may have
  // appended to this leader's history, or have written a newer one.
  bool take_need_for_history() { return std::exchange(needs_history_, false); }
  [[nodiscard]] std::string warning() const;

 private:
  void write();
  void read();

  ArchiveContext& context_;
  const std::string cluster_;
  const Term term_;
  const std::string token_;
  std::optional<std::string> written_with_;  // The encryption key of the token, if it is in place.
  TimePoint read_due_;
  bool is_suspicious_ = false;
  std::optional<LogIndex> proof_;  // The commit of this entry confirms the suspicion.
  bool is_cloned_ = false;
  bool needs_history_ = false;
  ArchiveJob job_;
};

}  // namespace lockstep::node
