// NodeSupervisor runs the life cycle of a process's node, in the server and in the simulator.
//
// It opens the data directory, has peers repair it if it is damaged (node/health/repair.h), finds
// the cluster to join, and starts the node. When a snapshot is to replace the database, or the
// database turns out to be damaged, it destroys the node and begins a new incarnation. The write
// queue and the knowledge that the node was a member last as long as the process. While no node
// serves, requests get 503 and peer messages are lost. It also completes a forced recovery and runs
// the graceful stop.
//
// Event-loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/handler.h"
#include "api/life/life_options.h"
#include "api/life/supervisor_host.h"
#include "api/request/write_queue.h"
#include "node/common/lifeline.h"
#include "node/health/repair_pace.h"
#include "node/node.h"

namespace lockstep::node {
class Repair;
}

namespace lockstep::api {

class Caretaker;
class GracefulStop;
class NotOpenHandler;

class NodeSupervisor {
 public:
  // All of it outlives the supervisor. `turns` lasts as long as the process.
  struct Process {
    env::Clock& clock;
    env::Turns& turns;
    env::Disk& disk;
    env::Peers& peers;
    LogSink& log;
    SupervisorHost& host;
  };
  struct Options {
    NodeId self;
    std::string raft_addr;  // The advertised "host:port".
    LifeOptions life = {};
    WriteQueue::Options write_queue = {};
    std::shared_ptr<ChangeService> changes = nullptr;  // It is null without -cdc-config.
  };

  NodeSupervisor(Process process, Options options);
  ~NodeSupervisor();
  NodeSupervisor(const NodeSupervisor&) = delete;
  NodeSupervisor& operator=(const NodeSupervisor&) = delete;

  // Forces a recovery with this text of raft/peers.json. Call it before start(). Errc::invalid: the
  // text is malformed, or does not list this node at its address.
  Status recover_with(std::string_view peers_json);
  // Begins the first incarnation, unless a stop has begun. It blocks while the storage is read.
  void start();
  // Begins the graceful stop (api/life/graceful_stop.h), unless it has begun, and logs `reason`.
  // From then on the node is reopened only during the delay, or to write its queue.
  void stop(std::string_view reason, bool leave_cluster);
  // Waits for running jobs and destroys the node. The host is not called afterwards.
  void shut_down();

  // See node::Node::receive().
  bool receive(std::string_view frame);
  void handle(Request&& request, Responder&& responder);

  // The node that serves, or null.
  [[nodiscard]] node::Node* node() const { return handler_ ? node_.get() : nullptr; }
  // Like node(), but it also returns a node that is open and starts in the next task.
  [[nodiscard]] node::Node* open_node() const { return node_.get(); }
  [[nodiscard]] bool is_repairing() const { return repair_ != nullptr; }
  [[nodiscard]] bool is_stopping() const { return stop_ != nullptr; }
  // What is being repaired or migrated. It is empty if nothing is.
  [[nodiscard]] std::string damage() const { return repair_ ? repair_reason_ : std::string(); }
  [[nodiscard]] const WriteQueue& write_queue() const { return *write_queue_; }
  // The ID of the member with this Raft address. It is empty if there is none, or no node serves.
  [[nodiscard]] std::string member_at(const std::string& address) const;
  [[nodiscard]] std::uint64_t snapshots_installed() const { return snapshots_installed_; }
  // A migration does not count, nor does the replacement of a database that is only stale.
  [[nodiscard]] std::uint64_t repairs_begun() const { return repairs_begun_; }

 private:
  void begin_incarnation();
  void end_incarnation();
  void reopen(const node::End& reason);
  void configure_node();
  [[nodiscard]] env::Env node_env() const;
  [[nodiscard]] Duration time_to_bootstrap() const;
  Status open_storage(std::vector<std::string> join);
  void open();
  void join_cluster();
  void find_moved_members();
  void open_failed(const Error& error);
  void repair(const Error& damage);
  void reuse_database(const node::End& end);
  void start_repair(bool migrates, Duration pause);
  void repair_finished(const Status& status, bool was_migration);
  void start_soon();
  void start_node();
  void serve_forwarded(wire::Forward request, std::shared_ptr<sql::Demand> demand,
                       std::move_only_function<void(wire::ForwardReply)> done);
  void node_ended(const node::End& end);
  void finish_recovery();
  void exit_with(const Error& error);

  const Process process_;
  const Options options_;

  // These last as long as the process.
  std::shared_ptr<WriteQueue> write_queue_;
  std::optional<raft::Membership> recovery_;  // From raft/peers.json, until that is renamed.
  std::optional<Error> damage_;  // What a running node found in its database, until it is repaired.
  std::optional<node::End> reuse_;  // From a node that has ended so, until the next incarnation.
  bool was_member_ = false;
  node::LeaderChanges leader_changes_;
  node::PreferencePause preference_pause_;
  node::RepairPace repair_pace_;
  TimePoint started_at_{};
  std::uint64_t incarnations_ = 0;
  std::uint64_t snapshots_installed_ = 0;
  std::uint64_t repairs_begun_ = 0;
  std::unique_ptr<NotOpenHandler> not_open_;  // It is created on demand.
  std::unique_ptr<GracefulStop> stop_;
  // Each request that a peer has forwarded holds a copy until it is answered or dropped.
  std::shared_ptr<const void> forwarded_ = std::make_shared<char>();

  // These belong to the present incarnation, which has a node, a repair or neither.
  std::unique_ptr<NodeRuntime> runtime_;
  node::NodeOptions node_options_;  // Its `join` is empty.
  std::vector<std::string> join_list_;
  std::shared_ptr<void> join_lookup_;
  bool is_joining_ = false;
  std::unique_ptr<node::Repair> repair_;
  std::string repair_reason_;
  std::unique_ptr<node::Node> node_;
  std::unique_ptr<Handler> handler_;
  std::unique_ptr<Caretaker> caretaker_;
  // It is renewed when an incarnation ends, which cancels that incarnation's callbacks.
  std::optional<node::Lifeline> incarnation_{std::in_place};
};

}  // namespace lockstep::api
