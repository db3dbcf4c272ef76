// CommitMarker writes the commit mark (storage/log/commit_mark.h) half a second after a commit, or
// at once if the membership has changed. At most one write is in flight. Event-loop thread only.
#pragma once

#include <functional>
#include <utility>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "raft/core.h"
#include "storage/log/raft_log.h"

namespace lockstep::node {

class CommitMarker {
 public:
  // The references outlive this object and its jobs. A failure is final.
  CommitMarker(env::Env env, const raft::Core& core, const storage::RaftLog& log,
               std::function<void(Error)> failed)
      : env_(env), core_(core), log_(log), failed_(std::move(failed)) {}

  // Call this after each step of the core.
  void follow();

 private:
  [[nodiscard]] LogIndex safe_index() const;
  void write();

  env::Env env_;
  const raft::Core& core_;
  const storage::RaftLog& log_;
  const std::function<void(Error)> failed_;
  LogIndex marked_ = safe_index();
  bool is_waiting_ = false;
  bool is_writing_ = false;
  Lifeline life_;
};

}  // namespace lockstep::node
