// GracefulStop: what a node does between SIGTERM and its end, step after step, each for a bounded
// time only:
//   0. among other voters, it hurries its write queue and stays until nothing is written any more:
//      they may all be stopping, and their queues need a majority;
//   1. if it leads, it hands leadership on and waits for the new leader. What it had accepted is
//      settled meanwhile, and requests that still come are passed on;
//   2. its write queue takes no more, and what it holds is written;
//   3. if that is wanted, it leaves the cluster;
//   4. it accepts no more requests and finishes those in work;
//   5. it uploads what the archive lacks, unless another node will;
//   6. it makes a snapshot, so that the next start has little to replay.
// A node that is not there (not open yet, or between two lives) skips what needs one.
#pragma once

#include <functional>
#include <memory>

#include "api/request/write_queue.h"
#include "base/log.h"
#include "base/result.h"
#include "base/time.h"
#include "node/common/lifeline.h"
#include "node/node.h"

namespace lockstep::host {

class HttpServer;
class Loop;

class GracefulStop {
 public:
  struct Options {
    bool step_down = true;
    bool leave_cluster = false;
    std::string user = {};  // as whom it asks for that; "": as nobody
    Duration quiet_limit = milliseconds(500);
    Duration step_down_limit = seconds(2);
    Duration drain_limit = seconds(1);
    Duration snapshot_limit = seconds(5);
    std::shared_ptr<api::WriteQueue> write_queue = nullptr;  // null: there is none
    Duration queue_limit = seconds(5);
    node::ArchiveTarget* archive = nullptr;  // It is null without -archive.
  };
  // Strand thread. The references outlive this object. `node` says who is there at the moment, or
  // null.
  GracefulStop(Loop& loop, LogSink& log, HttpServer& http, std::function<node::Node*()> node,
               Options options);

  // `done` runs as a turn, once; a failure if the node did not get out of the cluster although it
  // should. Call once.
  void begin(std::function<void(Status)> done);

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

  Loop& loop_;
  LogSink& log_;
  HttpServer& http_;
  std::function<node::Node*()> node_;
  Options options_;
  std::function<void(Status)> done_;
  std::function<void()> go_on_;  // to the next step
  std::uint64_t step_ = 0;
  unsigned attempts_ = 0;  // to leave
  Status outcome_;
  node::Lifeline life_;
};

// Exits the process with this code if it is still running after 5 s. A worker's job cannot be
// cancelled, and a write of minutes would delay a restart; exiting during one is as safe as a
// crash.
void end_soon(int exit_code);

}  // namespace lockstep::host
