#include "host/server/node_runtime.h"

#include <cstdio>
#include <cstdlib>
#include <thread>
#include <utility>
#include <vector>

#include "host/os/client_memory.h"
#include "host/os/resources.h"
#include "host/runtime/loop.h"
#include "host/runtime/out_of_memory.h"
#include "host/runtime/thread_lanes.h"
#include "host/runtime/turn_queue.h"

namespace lockstep::host {
namespace {

// Long reads may wait for the disk or a client, so their pool has more workers than there are CPUs.
constexpr unsigned kExtraLongReaders = 4;
constexpr Duration kLastJobsTimeout = seconds(5);

class ThreadRuntime final : public api::NodeRuntime {
 public:
  ThreadRuntime(Loop& loop, unsigned readers, unsigned overflow_readers)
      : turns_(loop), lanes_(loop, readers, readers + kExtraLongReaders, overflow_readers) {}

  env::Turns& turns() override { return turns_; }
  env::Lanes& lanes() override { return lanes_; }
  void stop() override {
    lanes_.stop();
    turns_.drop();
  }

 private:
  TurnQueue turns_;
  ThreadLanes lanes_;
};

}  // namespace

std::unique_ptr<api::NodeRuntime> new_thread_runtime(Loop& loop) {
  const Resources& resources = process_resources();
  // Under `ulimit -v` or `-d`, each thread's stack would take 32 MiB from the memory for writes.
  const unsigned overflow_readers = address_limit() == UINT64_MAX ? resources.overflow_reads() : 0;
  return std::make_unique<ThreadRuntime>(loop, resources.concurrent_reads(), overflow_readers);
}

std::shared_ptr<void> resolve_join_over_http(Loop& loop, LogSink& log, api::JoinLookup lookup,
                                             JoinOptions options) {
  std::vector<JoinTarget> targets;
  for (const std::string& each : lookup.targets) {
    auto target = parse_join_target(each);
    if (!target) {
      lookup.done(std::unexpected(std::move(target).error()));
      return nullptr;
    }
    targets.push_back(std::move(*target));
  }
  options.expects_all = lookup.expects_all;
  options.give_up_after = lookup.give_up_after;
  return std::make_shared<JoinResolver>(loop, log, std::move(targets), std::move(options),
                                        std::move(lookup.done));
}

void end_soon(int exit_code) {
  start_thread_or_exit([exit_code] {
    std::this_thread::sleep_for(kLastJobsTimeout);
    std::fputs(
        "shutdown timed out after 5 s with a worker still busy; exiting now. Committed entries are "
        "replayed from the Raft log at the next start\n",
        stderr);
    std::_Exit(exit_code);
  }).detach();
}

}  // namespace lockstep::host
