#include "node/consensus/commit_marker.h"

#include <algorithm>

#include "storage/log/commit_mark.h"

namespace lockstep::node {
namespace {

constexpr Duration kCommitMarkDelay = milliseconds(500);

}  // namespace

LogIndex CommitMarker::safe_index() const {
  return std::min(core_.commit(), core_.durable_index());
}

void CommitMarker::follow() {
  const LogIndex index = safe_index();
  if (index <= marked_ || is_writing_) return;
  if (core_.membership_index_at(index) > marked_) return write();
  if (std::exchange(is_waiting_, true)) return;
  env_.turns.at(env_.clock.now() + kCommitMarkDelay, life_.guard([this] {
    is_waiting_ = false;
    if (!is_writing_ && safe_index() > marked_) write();
  }));
}

void CommitMarker::write() {
  is_writing_ = true;
  marked_ = safe_index();
  storage::CommitMark mark{.index = marked_,
                           .membership_index = core_.membership_index_at(marked_)};
  if (const raft::Membership& members = core_.membership_at(marked_); members.members.size() == 1)
    mark.sole_membership = raft::encode(members);
  env::run_on(
      env_.lanes, {env::LaneKind::log, 0},
      [&disk = env_.disk, &log = log_, mark = std::move(mark)]() mutable {
        mark.salt = log.newest().salt;
        return storage::write_commit_mark(disk, mark);
      },
      life_.guard([this](const Status& written) {
        if (!written) return failed_({Errc::io, "commit mark: " + written.error().text});
        is_writing_ = false;
        follow();
      }));
}

}  // namespace lockstep::node
