// Machine is one simulated computer: a disk and a clock that last, and a process that starts, is
// paused, stops, crashes and starts again. The process is the server's own api::NodeSupervisor, for
// which the Machine provides tasks, workers and a client port. When to restart a process is the
// decision of the MachineHost.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/life/node_supervisor.h"
#include "base/check.h"
#include "base/rng.h"
#include "node/node.h"
#include "sim/machine/clock.h"
#include "sim/machine/disk/disk.h"
#include "sim/machine/gate.h"
#include "sim/machine/lanes.h"
#include "sim/machine/network.h"
#include "sim/machine/scarcity.h"
#include "sim/machine/trace.h"
#include "sim/machine/trace_raft.h"
#include "sim/machine/turns.h"

namespace lockstep::sim {

class Machine;

// How a process ends. `power`: everything unsynced is at the mercy of a Loss.
struct Crash {
  bool power = false;
  Loss loss = Loss::all;
};

// What a Machine tells the world around it.
class MachineHost {
 public:
  virtual ~MachineHost() = default;
  // After every turn of the process, while it lives. `machine.node()` may be looked at.
  virtual void after_step(Machine& machine) = 0;
  // The process has exited after a graceful stop. Called as an event of its own.
  virtual void process_stopped(Machine& /*machine*/) {}
  // The process has just ended by itself: as `end` says, or (empty) because its disk died in a job.
  // Called as an event of its own; the process is gone already.
  virtual void process_ended(Machine& machine, std::optional<node::End> end) = 0;
  // The process has closed its node for this reason (api::SupervisorHost::reopening), and opens its
  // disk again in the next step. Called as an event of its own.
  virtual void reopening(Machine& /*machine*/, const node::End& /*reason*/) {}
  // It has done so, with what Machine::start() would have returned. After an error it is gone.
  virtual void reopened(Machine& machine, const Status& opened) {
    if (!opened) process_ended(machine, node::End{node::End::Kind::failed, opened.error()});
  }
  // A sync has just failed on the machine's disk, as a fault ordered.
  virtual void sync_failed(Machine& machine) = 0;
  // Likewise a write.
  virtual void write_failed(Machine& machine) = 0;
  // The process writes to a file of its Raft log. Called inside the job, before the bytes are
  // there.
  virtual void log_written(Machine& machine, std::string_view bytes) = 0;
  // The process is about to sync that file, or (empty) the folder. Likewise inside the job.
  virtual void before_sync(Machine& /*machine*/, std::string_view /*file*/) {}
  // It writes to the write-ahead file of its database. Likewise.
  virtual void wal_written(Machine& /*machine*/) {}
  // These two are called inside a step of the process, so they must not crash or start a machine.
  virtual void reached(Machine& /*machine*/, Moment /*moment*/) {}
  virtual void request_arrived(Machine& /*machine*/, const api::Request& /*request*/) {}
  // The -cdc-config of a process that starts, or null.
  virtual std::shared_ptr<api::ChangeService> change_service(const env::Clock& /*clock*/,
                                                             env::Turns& /*turns*/) {
    return nullptr;
  }
  // Completes the options of a handler that is about to be created, as flags do in the server.
  virtual void configure_handler(Machine& /*machine*/, api::HandlerOptions& /*options*/) {}
};

// What an operator can see of a machine's processes. No call may crash or start a machine.
class ProcessWatcher {
 public:
  virtual ~ProcessWatcher() = default;
  virtual void logged(Machine& machine, std::string_view module, std::string_view line) = 0;
  virtual void stop_began(Machine& machine) = 0;
  // The process exits with this status once the call returns.
  virtual void stop_finished(Machine& machine, const Status& status) = 0;
  // The process is about to be destroyed, for whatever reason.
  virtual void process_ending(Machine& machine) = 0;
  virtual void peers_file_renamed(Machine& machine) = 0;
};

struct DiskSpeed {
  Duration sync_min = microseconds(50);
  Duration sync_max = milliseconds(2);
  Duration operation_max = microseconds(5);  // of any other operation that changes something
};

class Machine final : private api::SupervisorHost {
 public:
  struct Options {
    std::size_t number = 0;
    std::string name;  // node id, and host name in addresses
    SimClock::Options clock;
    DiskSpeed disk_speed;
    SimLanes::Options lanes;
    SimTurns::Options turns;
    std::size_t answer_piece_bytes = 256u << 10;
    std::size_t staged_piece_bytes = 1u << 20;
    api::WriteQueue::Options write_queue = {};
    Scarcity::Options scarcity = {};
    std::string http_address = name + ":4001";
    api::LifeOptions life = {};
    ProcessWatcher* watcher = nullptr;  // May be null.
  };
  // Returns the options of the node for the given value of starts().
  using NodeTemplate = std::function<node::NodeOptions(std::uint64_t start)>;

  Machine(EventQueue& queue, Trace& trace, SimNetwork& network, MachineHost& host, Rng rng,
          Options options, NodeTemplate node_template);
  ~Machine() override;

  [[nodiscard]] std::size_t number() const { return options_.number; }
  [[nodiscard]] const std::string& name() const { return options_.name; }
  [[nodiscard]] const std::string& raft_address() const { return raft_address_; }
  // The next process listens at another port, or where another machine did.
  void move() { raft_address_ = options_.name + ":" + std::to_string(++raft_port_); }
  void take_address(std::string address) { raft_address_ = std::move(address); }

  // Starts a process on what the disk holds: a node, or a repair if it is damaged and has peers.
  // An error means that it has exited at once. Precondition: there is no process.
  Status start();
  // Sends SIGTERM. `leave_cluster` is -raft-cluster-remove-shutdown.
  void stop(bool leave_cluster);
  // Ends the process (if any) at this moment, between two of its steps.
  void crash(Crash crash);
  // The process dies inside a lane job, after so many more disk operations.
  void crash_in_job(std::uint64_t operations, Crash crash);
  void pause();
  void resume();
  void stall(env::LaneKind lane, Duration span);
  // From now on, no worker of this or a later process is preempted for longer.
  void limit_worker_pauses(Duration most) {
    options_.lanes.limit_pauses(most);
    if (has_workers()) process_->runtime->sim_lanes->limit_pauses(most);
  }
  // See SimLanes::hold_applier(). It ends with the incarnation.
  void hold_applier(bool held) {
    if (has_workers()) process_->runtime->sim_lanes->hold_applier(held);
  }

  [[nodiscard]] bool alive() const { return process_ != nullptr && process_->gate->alive(); }
  // A node runs here.
  [[nodiscard]] bool running() const {
    return has_workers() && process_->supervisor->open_node() != nullptr;
  }
  // A repair does.
  [[nodiscard]] bool repairing() const {
    return has_workers() && process_->supervisor->is_repairing();
  }
  [[nodiscard]] bool stopping() const { return alive() && process_->supervisor->is_stopping(); }
  // The process accepts clients. They get 503 while no node runs.
  [[nodiscard]] bool listening() const { return alive() && !process_->is_draining; }
  // What is being repaired. Precondition: repairing().
  [[nodiscard]] std::string why_repairing() const { return process_->supervisor->damage(); }
  // The value of lockstep_repairs_total, which raises the alert about corruption.
  [[nodiscard]] std::uint64_t repairs_begun() const {
    return alive() ? process_->supervisor->repairs_begun() : 0;
  }
  [[nodiscard]] bool paused() const { return alive() && process_->gate->paused(); }
  // It has given its lanes jobs that are not done yet.
  [[nodiscard]] bool waits_for_disk() const {
    return has_workers() && process_->runtime->sim_lanes->jobs() > 0;
  }
  // How often a process was started here or has reopened its disk, counting from 1. The state of a
  // node lasts as long as this value does.
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  // The value of starts() with which the newest process began.
  [[nodiscard]] std::uint64_t process_start() const { return process_start_; }
  // Precondition: running().
  [[nodiscard]] const node::Node& node() const {
    CHECK(running());
    return *process_->supervisor->open_node();
  }
  // Precondition of these three: alive(), or a call of ProcessWatcher is in progress.
  [[nodiscard]] const api::WriteQueue& write_queue() const {
    return process_->supervisor->write_queue();
  }
  [[nodiscard]] std::size_t requests_in_progress() const { return process_->requests; }
  // The active_time() at which the process last accepted a request.
  [[nodiscard]] Duration last_request_at() const { return process_->last_request_at; }
  // The time on the machine's clock without pauses and jumps, during which no timer could fire.
  [[nodiscard]] Duration active_time() const {
    return paused_at_.value_or(clock_.now()).time_since_epoch() - frozen_time_;
  }
  // The text of raft/peers.json, which a process reads when it starts. Writing it is durable.
  [[nodiscard]] const std::optional<std::string>& peers_file() const { return peers_file_; }
  void set_peers_file(std::optional<std::string> text) { peers_file_ = std::move(text); }
  [[nodiscard]] SimDisk& disk() { return disk_; }
  [[nodiscard]] const SimDisk& disk() const { return disk_; }
  [[nodiscard]] Scarcity& scarcity() { return scarcity_; }
  [[nodiscard]] const SimClock& clock() const { return clock_; }

  // A frame arrived; lost if no process runs. `id` is for the trace (TracedMessage::id).
  void receive(std::string frame, std::uint64_t id = 0);
  // A client's request arrived. False: connection refused. `answer` is called at most once, in a
  // later step or in this one; never after the process died.
  bool handle(api::Request request, api::Responder::Sink answer);
  // Adds a service to the present process. It is called with each node that starts, and with null
  // before that node is closed for a reopen.
  void add_service(std::function<void(node::Node*)> service) {
    process_->services.push_back(std::move(service));
  }
  // Runs `task` as a step of the node; dropped if there is none.
  void as_step(std::function<void(node::Node&)> task);
  // Likewise, but also while the process repairs its storage.
  void post(env::Task task) {
    if (alive()) process_->turns->post(std::move(task));
  }

  // The gate of the present process, or null if there is none.
  [[nodiscard]] std::shared_ptr<Gate> gate() const { return process_ ? process_->gate : nullptr; }

  void set_disk_speed(DiskSpeed speed);
  [[nodiscard]] const DiskSpeed& disk_speed() const { return disk_speed_; }
  // Other disk latencies from now on, and another schedule for the next process.
  void reseed(std::uint64_t salt) {
    rng_ = rng_.derive("reseed", salt);
    disk_rng_ = disk_rng_.derive("reseed", salt);
  }
  void set_drift(std::int64_t ppm);
  void jump_clock(Duration by);
  void jump_wall(std::int64_t by_ms);

 private:
  // The tasks and workers of one incarnation. They have a gate of their own, which dies with it.
  struct Runtime final : api::NodeRuntime {
    explicit Runtime(Machine& owner) : machine(owner) {}
    env::Turns& turns() override { return *sim_turns; }
    env::Lanes& lanes() override { return *sim_lanes; }
    void stop() override;

    Machine& machine;
    std::shared_ptr<Gate> gate;
    std::unique_ptr<SimTurns> sim_turns;
    std::unique_ptr<SimLanes> sim_lanes;
    RaftStateTracer tracer;
  };
  struct Process {
    std::shared_ptr<Gate> gate;
    std::unique_ptr<SimTurns> turns;
    std::unique_ptr<SimPeers> peers;
    std::unique_ptr<LogSink> log;
    std::unique_ptr<api::NodeSupervisor> supervisor;
    Runtime* runtime = nullptr;  // The supervisor owns it. It is null between two incarnations.
    std::vector<std::function<void(node::Node*)>> services;
    bool is_opening = false;  // The present step has begun an incarnation.
    Status opened;            // The error with which that step has made the process exit.
    std::size_t requests = 0;
    Duration last_request_at{};
    bool is_draining = false;
    std::function<void()> drained;
  };

  // api::SupervisorHost.
  std::unique_ptr<api::NodeRuntime> new_runtime() override;
  node::NodeOptions node_options(std::uint64_t incarnation) override;
  api::HandlerOptions handler_options() override;
  std::shared_ptr<void> resolve_join(api::JoinLookup lookup) override;
  void drain_requests(std::function<void()> drained) override;
  Status retire_recovery_file() override;
  void node_failed(const node::End& end) override;
  void stop_finished(const Status& status) override;
  void node_started(node::Node& node) override;
  void node_closing() override;
  void reopening(const node::End& reason) override;
  void stop_began() override;

  [[nodiscard]] bool has_workers() const { return alive() && process_->runtime != nullptr; }
  // The gate through which messages and requests arrive. Precondition: alive().
  [[nodiscard]] const std::shared_ptr<Gate>& inner_gate() const {
    return process_->runtime != nullptr ? process_->runtime->gate : process_->gate;
  }
  [[nodiscard]] std::unique_ptr<LogSink> new_log();
  void watch_disk();
  void trace_disk(std::string_view op, std::string_view file, std::uint64_t offset,
                  std::string_view bytes);
  void trace_power_loss(Loss loss);
  void trace_raft_state();
  void create_process();
  void after_step();
  Status finish_opening();
  void request_finished();
  void kill_gates();
  // The process is dead as of now. An event of its own destroys it and then calls `report`.
  void exit_later(std::function<void()> report);
  void exit();
  void destroy_process();
  void end_pause();
  bool check_disk_death();
  void lose_power(Loss loss);
  void clock_changed();
  Duration take_disk_time();

  EventQueue& queue_;
  Trace& trace_;
  SimNetwork& network_;
  MachineHost& host_;
  Options options_;
  NodeTemplate node_template_;
  Rng rng_;
  Rng disk_rng_;
  SimDisk disk_;
  SimClock clock_;
  Scarcity scarcity_;
  DiskSpeed disk_speed_;
  Duration disk_time_{};
  Crash death_;  // how a disk that dies in a job ends the process
  std::uint64_t starts_ = 0;
  unsigned raft_port_ = 4002;
  std::string raft_address_ = options_.name + ":" + std::to_string(raft_port_);
  std::uint64_t process_start_ = 0;
  std::optional<std::string> peers_file_;
  std::optional<TimePoint> paused_at_;
  Duration frozen_time_{};
  std::unique_ptr<Process> process_;
};

}  // namespace lockstep::sim
