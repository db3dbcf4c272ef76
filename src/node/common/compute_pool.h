// Runs work that needs only a CPU, such as parsing a large request, on the compute lanes in order
// of arrival. It has lanes of its own, so it neither waits for queries nor delays them. The callers
// bound what they queue. Event loop only.
#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "env/lanes.h"
#include "node/common/lifeline.h"

namespace lockstep::node {

class ComputePool {
 public:
  explicit ComputePool(env::Lanes& lanes) : lanes_(lanes) {
    for (unsigned number = lanes.read_lanes(); number-- > 0;) idle_.push_back(number);
  }

  // Runs `work` on a lane, and then `done` on the event loop.
  void run(env::Task work, env::Task done) {
    queue_.emplace_back(std::move(work), std::move(done));
    start_next();
  }

 private:
  void start_next() {
    if (queue_.empty() || idle_.empty()) return;
    const unsigned number = idle_.back();
    idle_.pop_back();
    auto job = std::move(queue_.front());
    queue_.pop_front();
    lanes_.run({env::LaneKind::compute, number}, std::move(job.first),
               life_.guard([this, number, done = std::move(job.second)]() mutable {
                 idle_.push_back(number);
                 start_next();
                 done();
               }));
  }

  env::Lanes& lanes_;
  std::vector<unsigned> idle_;
  std::deque<std::pair<env::Task, env::Task>> queue_;
  Lifeline life_;
};

}  // namespace lockstep::node
