// StagingCleaner removes the files of a snapshot transfer that was never installed. They are as
// large as the database, and are kept so that an interrupted transfer can resume. A node that has
// caught up from the log instead, or has become the leader, has no use for them. Event-loop thread
// only.
#pragma once

#include <functional>

#include "env/env.h"
#include "node/common/lifeline.h"
#include "node/common/ticker.h"

namespace lockstep::node {

class StagingCleaner {
 public:
  // `is_unused`: the node leads or hears the leader, and neither fetches nor installs a snapshot.
  StagingCleaner(env::Env env, std::function<bool()> is_unused);

  // The files may exist, and may be needed soon: the node has started, or was offered a snapshot.
  void postpone();

 private:
  void check();

  env::Env env_;
  const std::function<bool()> is_unused_;
  unsigned unused_checks_ = 0;  // In a row, since postpone().
  Ticker ticker_;               // Runs while the files may exist.
  Lifeline life_;
};

}  // namespace lockstep::node
