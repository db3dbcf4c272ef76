#include "sim/features/backup/side_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace lockstep::sim {
namespace {

std::uint64_t vacuums_of(const std::unique_ptr<BackupProcess>& process) {
  return process ? process->vacuum().runs().succeeded + process->vacuum().runs().failed : 0;
}

}  // namespace

SideCluster::SideCluster(const BackupSite& site, Shape shape, Rng rng)
    : site_(site),
      shape_(std::move(shape)),
      rng_(rng),
      network_(site.queue, own_trace_, rng.derive("network"), {.straggler_per_10k = 0}) {
  const std::size_t count = shape_.voters + (shape_.has_replica ? 1 : 0);
  for (std::size_t i = 0; i < count; ++i) {
    const Duration offset =
        site.queue.now().time_since_epoch() + shape_.wall_offset + milliseconds(rng_.below(200));
    Machine::Options options{
        .number = i,
        .name = fmt::format("s{}", i + 1),
        .clock = {.wall_start = {kWallStart.unix_ms + (offset / milliseconds(1))}},
        .disk_speed = {},
        .lanes = {},
        .turns = {}};
    machines_.push_back(std::make_unique<Machine>(
        site.queue, own_trace_, network_, *this, rng.derive("machine", i), std::move(options),
        [this, i](std::uint64_t start) { return node_options(i, start); }));
    network_.add_machine(machines_.back()->raft_address());
    key_files_.push_back(std::make_shared<std::string>(shape_.key_file));
    stores_.push_back(&connect(i, 1));
    archives_.push_back(shape_.archive
                            ? std::make_unique<node::ArchiveTarget>(
                                  connect(i, node::kArchiveWorkers), kArchive, *shape_.archive)
                            : nullptr);
  }
  processes_.resize(count);
  ready_starts_.resize(count);
  network_.on_deliver([this](std::size_t, std::size_t to, std::string frame, std::uint64_t id) {
    machines_[to]->receive(std::move(frame), id);
  });
}

env::StoreWorkers& SideCluster::connect(std::size_t index, std::size_t threads) {
  env::StoreWorkers& plain = site_.store.connect(
      store_client(index), threads, [this, index] { return machines_[index]->gate(); });
  const Rng salts = rng_.derive("salts", connections_.size());
  return *connections_.emplace_back(
      std::make_unique<EncryptedWorkers>(plain, simulated_encryption(key_files_[index], salts)));
}

node::NodeOptions SideCluster::node_options(std::size_t index, std::uint64_t start) {
  Machine& machine = *machines_[index];
  node::NodeOptions options = site_.node;
  options.self = NodeId{machine.name()};
  options.raft_addr = machine.raft_address();
  options.api_addr = "http://" + machine.name() + ":4001";
  options.voter = index < shape_.voters;
  options.archive = archives_[index].get();
  options.database.foreign_keys = shape_.foreign_keys;
  options.versions.max = shape_.version_max.value_or(options.versions.max);
  const bool is_together = shape_.bootstraps_together && shape_.voters > 1 && options.voter;
  if (is_together) options.expect.members = shape_.voters;
  for (std::size_t i = 0; i < shape_.voters; ++i)
    if ((index > 0 || is_together) && i != index)
      options.join.push_back(machines_[i]->raft_address());
  Rng seeds = rng_.derive("node " + machine.name(), start);
  options.seed = seeds.next();
  options.log.seed = seeds.next();
  options.database.seed = seeds.next();
  options.new_cluster = {.high = seeds.next(), .low = seeds.next()};

  if (start != machine.process_start()) {
    options.restore = processes_[index]->restore_gate();
    return options;
  }
  BackupFlags flags = shape_.flags;
  if (index > 0 && !is_together) flags.restore.reset();
  const auto exit = [this, index, start](const Error& error) {
    last_exit_ = error.text;
    site_.queue.after({}, [this, index, start] {
      if (machines_[index]->process_start() == start) crash(index, {}, milliseconds(300));
    });
  };
  earlier_vacuums_ += vacuums_of(processes_[index]);
  processes_[index] = std::make_unique<BackupProcess>(
      BackupProcess::Wiring{site_.queue, site_.trace, Trace::kCluster, *stores_[index], exit,
                            options.archive},
      machine, flags, options);
  return options;
}

void SideCluster::start() {
  is_stopped_ = false;
  for (std::size_t i = 0; i < size(); ++i) start_machine(i);
}

void SideCluster::stop() {
  is_stopped_ = true;
  for (const auto& machine : machines_) machine->crash({});
}

void SideCluster::start_machine(std::size_t index) {
  Machine& machine = *machines_[index];
  if (is_stopped_ || machine.gate() != nullptr) return;
  const Status started = machine.start();
  if (started && machine.running()) return;
  site_.violations.report(
      site_.queue.now(), "node failed to start",
      machine.name() + ": " + (started ? machine.why_repairing() : started.error().text));
}

void SideCluster::crash(std::size_t index, Crash how, Duration restart_after) {
  machines_[index]->crash(how);
  site_.queue.after(restart_after, [this, index] { start_machine(index); });
}

void SideCluster::step_down(std::size_t index, std::optional<std::size_t> successor) {
  std::optional<NodeId> target;
  if (successor) target = NodeId{machines_[*successor]->name()};
  machines_[index]->as_step(
      [target](node::Node& node) { node.transfer_leadership(target, [](const Status&) {}); });
}

void SideCluster::restore_disks(const SideCluster& source) {
  CHECK(is_stopped_);
  for (std::size_t i = 0; i < size(); ++i) {
    machines_[i]->disk().wipe();
    machines_[i]->disk().copy_from(*source.saved_disks_.at(i));
  }
}

void SideCluster::save_disks() {
  CHECK(is_stopped_);
  saved_disks_.clear();
  for (const auto& machine : machines_)
    saved_disks_.emplace_back(std::make_unique<SimDisk>(Rng(1)))->copy_from(machine->disk());
}

void SideCluster::set_keys(const std::string& text) {
  for (std::size_t i = 0; i < size(); ++i) set_keys(i, text);
}

void SideCluster::jump_wall(Duration by) {
  for (const auto& machine : machines_) machine->jump_wall(by / milliseconds(1));
}

api::Request SideCluster::statement(const std::string& path, const std::string& sql) {
  return {.method = "POST",
          .target = path,
          .headers = {{"content-type", "application/json"}},
          .body = fmt::format(R"(["{}"])", sql)};
}

void SideCluster::send(std::size_t index, const std::string& path, const std::string& sql,
                       std::function<void(const std::string&)> done) {
  send(index, statement(path, sql), [done = std::move(done)](std::optional<std::string> body) {
    if (body) done(*body);
  });
}

void SideCluster::send(std::size_t index, api::Request request,
                       std::function<void(std::optional<std::string>)> done) {
  machines_[index]->handle(
      std::move(request), [done = std::move(done)](const api::Response& response) {
        const bool is_done = response.status / 100 == 2 && !response.body.contains("\"error\"");
        done(is_done ? std::optional(response.body) : std::nullopt);
      });
}

bool SideCluster::is_ready() const {
  for (std::size_t i = 0; i < size(); ++i)
    if (!machines_[i]->running() || ready_starts_[i] != machines_[i]->starts()) return false;
  return leader().has_value();
}

std::optional<std::size_t> SideCluster::leader() const {
  for (std::size_t i = 0; i < size(); ++i)
    if (machines_[i]->running() && machines_[i]->node().core().role() == raft::Role::leader)
      return i;
  return std::nullopt;
}

std::uint64_t SideCluster::vacuums() const {
  std::uint64_t count = earlier_vacuums_;
  for (const auto& process : processes_) count += vacuums_of(process);
  return count;
}

void SideCluster::after_step(Machine& machine) {
  const std::size_t index = machine.number();
  if (ready_starts_[index] == machine.starts() || !machine.node().is_ready()) return;
  ready_starts_[index] = machine.starts();
  site_.queue.after({}, [this, index, start = machine.starts()] {
    if (on_ready && machines_[index]->running() && machines_[index]->starts() == start)
      on_ready(index);
  });
}

void SideCluster::process_ended(Machine& machine, std::optional<node::End> end) {
  site_.violations.report(site_.queue.now(), "node stopped without a fault",
                          machine.name() + ": " + (end ? end->error.text : "crashed"));
}

void SideCluster::reopening(Machine& machine, const node::End& reason) {
  if (reason.kind != node::End::Kind::reopen) process_ended(machine, reason);
}

std::string SideCluster::state_line() const {
  std::string id = "that is stopped";
  std::string nodes;
  for (const auto& machine : machines_) {
    nodes += (nodes.empty() ? ": " : "; ") + machine->name();
    if (!machine->running()) {
      nodes += " is down";
      continue;
    }
    const raft::Core& core = machine->node().core();
    id = to_string(core.membership().cluster).substr(0, 8);
    nodes +=
        fmt::format("{} in term {}, applied {}", core.role() == raft::Role::leader ? " leads" : "",
                    core.term().value, machine->node().applied().value);
  }
  if (!last_exit_.empty()) nodes += "; a node exited with: " + last_exit_;
  return std::string(kOtherClusterLine) + id + nodes;
}

}  // namespace lockstep::sim
