// What a NodeSupervisor (api/life/node_supervisor.h) needs from the process that it runs in. The
// server and the simulator each implement it, and neither decides anything in it.
//
// Event-loop thread only. No call may destroy the supervisor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/http/options.h"
#include "base/result.h"
#include "base/time.h"
#include "env/lanes.h"
#include "env/turns.h"
#include "node/node.h"

namespace lockstep::api {

// The task queue and the workers of one incarnation.
class NodeRuntime {
 public:
  virtual ~NodeRuntime() = default;
  virtual env::Turns& turns() = 0;
  virtual env::Lanes& lanes() = 0;
  // Waits for the jobs that are running, and destroys all other jobs and all tasks.
  virtual void stop() = 0;
};

struct JoinLookup {
  std::vector<std::string> targets;  // The -join list, as the operator wrote it.
  bool expects_all = false;          // The nodes bootstrap together, so every address is needed.
  Duration give_up_after{};
  std::function<void(Result<std::vector<std::string>> raft_addresses)> done;
};

class SupervisorHost {
 public:
  virtual ~SupervisorHost() = default;

  virtual std::unique_ptr<NodeRuntime> new_runtime() = 0;
  // Called once for each incarnation, counting from 1, after new_runtime(). `join` is the -join
  // list as written. The seeds must differ between incarnations, or request IDs would be reused.
  virtual node::NodeOptions node_options(std::uint64_t incarnation) = 0;
  // The supervisor adds the write queue, the change service and the task queue. It calls this only
  // while no handler exists.
  virtual HandlerOptions handler_options() = 0;
  // Calls `lookup.done` once, in this call or a later task, unless the result is destroyed first.
  virtual std::shared_ptr<void> resolve_join(JoinLookup lookup) = 0;
  // Accepts no more clients, and calls `drained` once no request is in progress.
  virtual void drain_requests(std::function<void()> drained) = 0;
  // Renames raft/peers.json to raft/peers.info, durably.
  virtual Status retire_recovery_file() = 0;
  // The process must exit with an error, because its node cannot be opened or cannot go on.
  virtual void node_failed(const node::End& end) = 0;
  // The process must exit, because its graceful stop is over. An error means that the node is still
  // a member although it should have left the cluster.
  virtual void stop_finished(const Status& status) = 0;

  // The present task has read the data directory, which may have taken long.
  virtual void storage_opened() {}
  // Clients should wait until then, because this start may still turn out to be a mistake.
  virtual void delay_clients(TimePoint /*until*/) {}
  // Services such as automatic backup may use `node` until node_closing() or shut_down().
  virtual void node_started(node::Node& /*node*/) {}
  virtual void node_closing() {}
  // An incarnation was destroyed for this reason, and the next one begins in a later task. The kind
  // `reopen` includes a finished repair, and `failed` means that the disk was full.
  virtual void reopening(const node::End& /*reason*/) {}
  virtual void stop_began() {}
};

}  // namespace lockstep::api
