// GracefulStop is what a node does between SIGTERM and its exit. Each step has a time limit.
//   1. If there are other voters, it flushes its write queue and waits until writes pause. The
//      others may be stopping too, and their queues need a quorum.
//   2. If it leads, it transfers leadership and waits for the new leader.
//   3. It closes its write queue and waits until that is empty.
//   4. It leaves the cluster, if that is asked for.
//   5. It accepts no more requests and finishes those in progress.
//   6. It uploads what the archive lacks, unless another node will.
//   7. It takes a snapshot, so that the next start has little to replay.
// Steps that need a node are skipped while none is open, except that queued writes wait for it to
// reopen. Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "api/request/write_queue.h"
#include "base/log.h"
#include "base/result.h"
#include "base/time.h"
#include "env/clock.h"
#include "env/turns.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::api {

class GracefulStop {
 public:
  // The references outlive the stop.
  struct Parts {
    const env::Clock& clock;
    env::Turns& turns;
    LogSink& log;
    std::function<node::Node*()> node;  // Returns the node that serves at the moment, or null.
    std::function<void(std::function<void()> drained)> drain_requests;
  };
  struct Options {
    bool step_down = true;
    bool leave_cluster = false;
    std::string user = {};  // The user who asks for the removal. May be empty.
    Duration quiet_limit = milliseconds(500);
    Duration step_down_limit = seconds(2);
    Duration drain_limit = seconds(1);
    Duration snapshot_limit = seconds(5);
    std::shared_ptr<WriteQueue> write_queue = nullptr;  // May be null.
    Duration queue_limit = seconds(5);
    node::ArchiveTarget* archive = nullptr;  // It is null without -archive.
  };
  GracefulStop(Parts parts, Options options);

  // Call it once. `done` runs once, in a later task, with an error if the node should have left the
  // cluster and has not.
  void begin(std::function<void(Status)> done);
  // Whether queued writes remain that the stop will still wait for.
  [[nodiscard]] bool awaits_queued_writes() const;

 private:
  void await_quiet(LogIndex last);
  void step_down();
  void try_to_step_down();
  void await_leader();
  void empty_queue();
  void leave();
  void try_to_leave();
  void left(const Status& status);
  void drain();
  void drain_archive();
  void snapshot();
  void finish();
  std::function<void()> next(Duration limit, void (GracefulStop::*step)());
  [[nodiscard]] bool over(std::uint64_t step) const { return step != step_; }

  const env::Clock& clock_;
  env::Turns& turns_;
  LogSink& log_;
  std::function<node::Node*()> node_;
  std::function<void(std::function<void()>)> drain_requests_;
  Options options_;
  std::function<void(Status)> done_;
  std::function<void()> go_on_;  // Begins the next step.
  std::uint64_t step_ = 0;
  unsigned attempts_ = 0;  // To leave the cluster.
  bool is_past_queue_ = false;
  Status outcome_;
  node::Lifeline life_;
};

}  // namespace lockstep::api
