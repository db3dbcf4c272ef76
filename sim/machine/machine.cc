#include "sim/machine/machine.h"

#include <utility>

#include "base/check.h"
#include "sim/machine/cause_ledger.h"
#include "sim/machine/outlet.h"
#include "sim/machine/util/turn_watch.h"

namespace lockstep::sim {

Machine::Machine(EventQueue& queue, Trace& trace, SimNetwork& network, MachineHost& host, Rng rng,
                 Options options, NodeTemplate node_template)
    : queue_(queue),
      trace_(trace),
      network_(network),
      host_(host),
      options_(std::move(options)),
      node_template_(std::move(node_template)),
      rng_(rng.derive("machine")),
      disk_rng_(rng.derive("disk speed")),
      disk_(rng.derive("disk")),
      clock_(queue, options_.clock),
      scarcity_(queue, trace, rng.derive("scarcity"), options_.scarcity, options_.number),
      disk_speed_(options_.disk_speed) {
  trace_.name_node(options_.number, options_.name);
  trace_.causes().begin(CauseKind::node_down, {options_.number});
  watch_disk();
}

Machine::~Machine() {
  destroy_process();
}

void Machine::create_process() {
  process_ = std::make_unique<Process>();
  process_start_ = starts_ + 1;
  Process& p = *process_;
  p.gate = std::make_shared<Gate>(queue_, [this] { after_step(); });
  p.turns = std::make_unique<SimTurns>(queue_, clock_, p.gate,
                                       rng_.derive("supervisor", process_start_), options_.turns);
  p.peers = std::make_unique<SimPeers>(network_, options_.number);
  p.log = new_log();
  api::NodeSupervisor::Options options{.self = NodeId{options_.name},
                                       .raft_addr = raft_address_,
                                       .life = options_.life,
                                       .write_queue = options_.write_queue,
                                       .changes = host_.change_service(clock_, *p.turns)};
  options.write_queue.name = options_.name + " " + std::to_string(process_start_);
  p.supervisor = std::make_unique<api::NodeSupervisor>(
      api::NodeSupervisor::Process{clock_, *p.turns, disk_, *p.peers, *p.log, *this},
      std::move(options));
}

Status Machine::start() {
  CHECK(process_ == nullptr);
  host_.reached(*this, Moment::start);
  create_process();
  if (peers_file_) process_->opened = process_->supervisor->recover_with(*peers_file_);
  if (process_->opened) process_->supervisor->start();
  Status opened = finish_opening();
  if (!opened) exit();
  return opened;
}

// Opening a disk takes no virtual time, and the server does not count it as a long task either.
Status Machine::finish_opening() {
  process_->is_opening = false;
  take_disk_time();
  const TurnWatch restart_the_watch(false);
  if (disk_.dead()) return fail(Errc::io, "crashed during disk I/O");
  if (trace_.enabled()) trace_raft_state();
  if (process_->opened && repairing()) host_.reached(*this, Moment::repair);
  if (process_->opened && running() && peers_file_) host_.reached(*this, Moment::forced_recovery);
  return process_->opened;
}

void Machine::after_step() {
  if (!process_->is_opening) {
    if (trace_.enabled()) trace_raft_state();
    if (running()) host_.after_step(*this);
    return;
  }
  const Status opened = finish_opening();
  if (opened) return host_.reopened(*this, opened);
  exit_later([this, opened] { host_.reopened(*this, opened); });
}

std::unique_ptr<api::NodeRuntime> Machine::new_runtime() {
  ++starts_;
  trace_.add("start", options_.number, starts_);
  trace_.emit(EventKind::node, "start", options_.number, {{"incarnation", starts_}});
  const Rng rng = rng_.derive("process", starts_);
  auto runtime = std::make_unique<Runtime>(*this);
  runtime->gate = std::make_shared<Gate>(queue_, [this] { after_step(); });
  runtime->sim_turns = std::make_unique<SimTurns>(queue_, clock_, runtime->gate,
                                                  rng.derive("turns"), options_.turns);
  SimLanes::Options lanes = options_.lanes;
  lanes.node = options_.number;
  lanes.take_disk_time = [this] { return take_disk_time(); };
  lanes.died = [this] { return check_disk_death(); };
  runtime->sim_lanes =
      std::make_unique<SimLanes>(queue_, trace_, runtime->gate, rng.derive("lanes"), lanes);
  process_->runtime = runtime.get();
  process_->is_opening = true;
  return runtime;
}

// Unless the process has crashed, the jobs that are in progress still reach the disk.
void Machine::Runtime::stop() {
  machine.process_->runtime = nullptr;
  gate->kill();
  sim_lanes->end_jobs();
  sim_turns.reset();
  sim_lanes.reset();
  for (const CauseKind cause :
       {CauseKind::stalled_worker, CauseKind::slow_job, CauseKind::slow_statement})
    machine.trace_.causes().end(cause, {machine.number()});
}

node::NodeOptions Machine::node_options(std::uint64_t /*incarnation*/) {
  node::NodeOptions options = node_template_(starts_);
  options.database.yield_in_write = &SimLanes::pause_in_statement;
  scarcity_.govern(options);
  return options;
}

api::HandlerOptions Machine::handler_options() {
  api::HandlerOptions options{.version = "sim",
                              .http_adv_addr = options_.http_address,
                              .http_allow_origin = "",
                              .host_status = {},
                              .piece_bytes = options_.answer_piece_bytes,
                              .staged_from = options_.staged_piece_bytes,
                              .staged_piece_bytes = options_.staged_piece_bytes,
                              .sqlite = {"sim", 0, "", "", "", {}}};
  scarcity_.govern(options);
  host_.configure_handler(*this, options);
  return options;
}

// Simulated join lists hold Raft addresses.
std::shared_ptr<void> Machine::resolve_join(api::JoinLookup lookup) {
  lookup.done(std::move(lookup.targets));
  return nullptr;
}

void Machine::drain_requests(std::function<void()> drained) {
  process_->is_draining = true;
  if (process_->requests == 0) return drained();
  process_->drained = std::move(drained);
}

void Machine::request_finished() {
  if (--process_->requests == 0 && process_->drained) std::exchange(process_->drained, nullptr)();
}

Status Machine::retire_recovery_file() {
  if (!peers_file_) return fail(Errc::io, "raft/peers.json cannot be renamed: there is no file");
  peers_file_.reset();
  trace_.count(Sign::recovered);
  if (options_.watcher != nullptr) options_.watcher->peers_file_renamed(*this);
  return {};
}

void Machine::node_failed(const node::End& end) {
  if (process_->is_opening)
    process_->opened = std::unexpected(end.error);
  else
    exit_later([this, end] { host_.process_ended(*this, end); });
}

void Machine::stop(bool leave_cluster) {
  if (!alive()) return;
  trace_.causes().begin(CauseKind::node_down, {options_.number});
  if (leave_cluster) trace_.causes().note(CauseKind::membership_change);
  process_->gate->pass(Wake::message, [this, leave_cluster] {
    process_->supervisor->stop("stopping on SIGTERM", leave_cluster);
  });
}

void Machine::stop_began() {
  if (options_.watcher != nullptr) options_.watcher->stop_began(*this);
  host_.reached(*this, Moment::stop);
}

void Machine::stop_finished(const Status& status) {
  if (options_.watcher != nullptr) options_.watcher->stop_finished(*this, status);
  trace_.emit(EventKind::node, "stopped", options_.number,
              {{"text", status ? "graceful stop" : status.error().text}});
  exit_later([this] { host_.process_stopped(*this); });
}

void Machine::node_started(node::Node& node) {
  if (!stopping()) trace_.causes().end(CauseKind::node_down, {options_.number});
  for (const auto& service : process_->services) service(&node);
}

void Machine::node_closing() {
  for (const auto& service : process_->services) service(nullptr);
}

void Machine::reopening(const node::End& reason) {
  const TurnWatch restart_the_watch(false);
  scarcity_.process_ended();
  queue_.at(queue_.now(), [this, gate = process_->gate, reason] {
    if (gate->alive()) host_.reopening(*this, reason);
  });
}

// A process that ends without a fault, or without its removal, violates an invariant of its own.
void Machine::kill_gates() {
  trace_.causes().begin(CauseKind::node_down, {options_.number});
  end_pause();
  process_->gate->kill();
  if (process_->runtime != nullptr) process_->runtime->gate->kill();
}

void Machine::exit_later(std::function<void()> report) {
  if (!alive()) return;
  kill_gates();
  queue_.at(queue_.now(), [this, gate = process_->gate, report = std::move(report)] {
    if (this->gate() != gate) return;  // A crash came first.
    exit();
    report();
  });
}

// The process closes its files, unless it has died with its disk.
void Machine::exit() {
  kill_gates();
  if (!disk_.dead()) process_->supervisor->shut_down();
  take_disk_time();
  crash(disk_.dead() ? death_ : Crash{});
}

bool Machine::check_disk_death() {
  if (!disk_.dead()) return false;
  trace_.count(Sign::died_in_job);
  exit_later([this] { host_.process_ended(*this, std::nullopt); });
  return true;
}

void Machine::lose_power(Loss loss) {
  if (trace_.enabled()) trace_power_loss(loss);
  const std::uint64_t garbled = disk_.garbled();
  if (disk_.lose_power(loss)) trace_.count(Sign::lost_write);
  if (disk_.garbled() > garbled) trace_.count(Sign::garbled_sector);
}

void Machine::crash(Crash crash) {
  if (process_ == nullptr) {
    if (crash.power) lose_power(crash.loss);
    return;
  }
  if (alive()) trace_.count(Sign::killed);
  trace_.add("crash", options_.number,
             crash.power ? 1 + static_cast<std::uint64_t>(crash.loss) : 0);
  if (options_.watcher != nullptr) options_.watcher->process_ending(*this);
  kill_gates();
  // First the disk: what the node's destructors still try must not reach it.
  if (crash.power) {
    lose_power(crash.loss);
  } else {
    disk_.kill_process();
  }
  destroy_process();
  trace_.emit(EventKind::node, "exit", options_.number);
}

void Machine::destroy_process() {
  if (process_ == nullptr) return;
  kill_gates();
  process_->peers->close();
  disk_.kill_process();
  disk_.crash_after(0);
  process_->supervisor->shut_down();
  disk_.crash_after(std::nullopt);
  process_.reset();
  scarcity_.process_ended();
}

void Machine::crash_in_job(std::uint64_t operations, Crash crash) {
  death_ = crash;
  trace_.emit(EventKind::fault, "crash_in_io", options_.number, {{"after_operations", operations}});
  disk_.crash_after(operations);
}

void Machine::receive(std::string frame, std::uint64_t id) {
  if (!alive() && trace_.enabled()) trace_drop(trace_, options_.number, {frame, id}, "node_down");
  if (!alive()) return;
  inner_gate()->pass(Wake::message, [this, id, frame = std::move(frame)] {
    if (trace_.enabled()) trace_receive(trace_, options_.number, {frame, id});
    process_->supervisor->receive(frame);
  });
}

bool Machine::handle(api::Request request, api::Responder::Sink answer) {
  if (!listening()) return false;
  host_.request_arrived(*this, request);
  ++process_->requests;
  process_->last_request_at = active_time();
  const auto outlet =
      std::make_shared<SimOutlet>(request, inner_gate(), scarcity_.request_arrives());
  auto sink = [this, gate = process_->gate, outlet,
               answer = std::move(answer)](api::Response response) mutable {
    if (!gate->alive()) return;
    request_finished();
    answer(outlet->complete(std::move(response)));
  };
  inner_gate()->pass(Wake::message,
                     [this, request = std::move(request),
                      responder = api::Responder(std::move(sink), outlet)]() mutable {
                       process_->supervisor->handle(std::move(request), std::move(responder));
                     });
  return true;
}

void Machine::as_step(std::function<void(node::Node&)> task) {
  if (!running()) return;
  inner_gate()->pass(Wake::message,
                     [this, task = std::move(task)] { task(*process_->supervisor->open_node()); });
}

}  // namespace lockstep::sim
