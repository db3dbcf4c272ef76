#include "api/life/node_supervisor.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "api/changes/change_service.h"
#include "api/life/caretaker.h"
#include "api/life/graceful_stop.h"
#include "api/life/not_open_handler.h"
#include "api/life/recovery_file.h"
#include "base/bugs.h"
#include "base/check.h"
#include "base/instruments.h"
#include "node/health/repair.h"
#include "node/stream/streams.h"
#include "storage/inventory.h"
#include "storage/known_members.h"

namespace lockstep::api {
namespace {

constexpr Tunable<Duration> kFullDiskPause{"reopen_full_disk_pause", seconds(2)};
constexpr Tunable<Duration> kRecoveryPollInterval{"recovery_poll_interval", milliseconds(100)};
// A single-node cluster learns within this time whether its -join list names another cluster.
constexpr Duration kForeignClusterCheck = seconds(3);
// Members that have all moved may be started one after another.
constexpr Duration kMovedMembersLookup = std::chrono::hours(24);
constexpr unsigned kCountedJoinAttemptsMax = 100'000;
constexpr const char* kReopeningText =
    "reopening the database with the snapshot received from another node";
constexpr const char* kOverwritingText =
    "a snapshot is overwriting the database, because the disk has no room for both";

// If the log is unreadable, it is unknown whether there are other members.
std::string repair_advice(env::Disk& disk, const Error& damage) {
  const std::string alone =
      "no other node has this data: restore a backup, or salvage what can still be read (see "
      "docs/operations/forced-recovery.md)";
  const auto known = storage::known_members(disk);
  if (known && known->members.size() == 1) return "; " + alone;
  if (damage.text.contains(storage::kWayOut)) return "";
  return std::string(storage::kWayOut) + ". If " + alone;
}

// `stop` is null unless the process is stopping.
bool needs_node(const GracefulStop* stop) {
  return stop == nullptr || stop->needs_node();
}

}  // namespace

NodeSupervisor::NodeSupervisor(Process process, Options options)
    : process_(process),
      options_(std::move(options)),
      write_queue_(std::make_shared<WriteQueue>(options_.write_queue)) {}

NodeSupervisor::~NodeSupervisor() {
  shut_down();
}

Status NodeSupervisor::recover_with(std::string_view peers_json) {
  CHECK(incarnations_ == 0);
  TRY_ASSIGN(raft::Membership members, parse_recovery_members(peers_json));
  TRY(check_recovery_lists(members, options_.self, options_.raft_addr));
  process_.log.write(LogLevel::warning, "recovery",
                     "forced recovery: replacing the cluster membership with the " +
                         std::to_string(members.members.size()) + " member(s) in raft/peers.json");
  recovery_ = std::move(members);
  return {};
}

void NodeSupervisor::start() {
  CHECK(incarnations_ == 0);
  started_at_ = process_.clock.now();
  begin_incarnation();
}

void NodeSupervisor::stop(std::string_view reason, bool leave_cluster) {
  if (is_stopping()) return;
  process_.log.write(LogLevel::info, "node", reason);
  const std::string user = node_options_.join_as ? node_options_.join_as().user : "";
  stop_ = std::make_unique<GracefulStop>(
      GracefulStop::Parts{
          .clock = process_.clock,
          .turns = process_.turns,
          .log = process_.log,
          .node = [this] { return node(); },
          .drain_requests = std::bind_front(&SupervisorHost::drain_requests, &process_.host),
          .serves_peers = [this] { return forwarded_.use_count() > 1; }},
      GracefulStop::Options{.step_down = options_.life.step_down,
                            .leave_cluster = leave_cluster,
                            .user = user,
                            .delay = options_.life.shutdown_delay,
                            .write_queue = write_queue_,
                            .archive = node_options_.archive});
  process_.host.stop_began();
  stop_->begin([this](const Status& status) { process_.host.stop_finished(status); });
}

void NodeSupervisor::shut_down() {
  stop_.reset();
  end_incarnation();
}

bool NodeSupervisor::receive(std::string_view frame) {
  if (node() != nullptr) return node_->receive(frame);
  return repair_ && repair_->receive(frame);
}

void NodeSupervisor::handle(Request&& request, Responder&& responder) {
  if (handler_) return handler_->handle(std::move(request), std::move(responder));
  if (!not_open_)
    not_open_ =
        std::make_unique<NotOpenHandler>(process_.host.handler_options(), options_.raft_addr);
  const std::string awaited = repair_ ? repair_->waits_for() : "";
  not_open_->handle(std::move(request), std::move(responder),
                    damage() + (awaited.empty() ? "" : "; waiting for " + awaited), is_stopping());
}

std::string NodeSupervisor::member_at(const std::string& address) const {
  if (node() == nullptr) return "";
  for (const raft::Member& member : node_->core().membership().members)
    if (member.address == address) return member.id.value;
  return "";
}

void NodeSupervisor::begin_incarnation() {
  if (!needs_node(stop_.get())) return;
  CHECK(runtime_ == nullptr);
  ++incarnations_;
  runtime_ = process_.host.new_runtime();
  configure_node();
  if (damage_) return repair(*damage_);
  if (reuse_) return reuse_database(*std::exchange(reuse_, std::nullopt));
  open();
}

// The workers stop first, because their jobs use what the node owns. The node goes last.
void NodeSupervisor::end_incarnation() {
  incarnation_.emplace();
  if (runtime_ == nullptr) return;
  join_lookup_.reset();
  is_joining_ = false;
  caretaker_.reset();
  if (node_) node_->end_reads();
  runtime_->stop();
  handler_.reset();
  node_.reset();
  repair_.reset();
  runtime_.reset();
}

void NodeSupervisor::reopen(const node::End& reason) {
  end_incarnation();
  if (!needs_node(stop_.get())) return;
  if (LOCKSTEP_BUG(reopen_drops_queue)) {
    WriteQueue::Options another = options_.write_queue;
    another.name += " " + std::to_string(incarnations_);
    write_queue_ = std::make_shared<WriteQueue>(std::move(another));
  }
  process_.host.reopening(reason);
  process_.turns.post(incarnation_->guard([this] { begin_incarnation(); }));
}

void NodeSupervisor::configure_node() {
  node_options_ = process_.host.node_options(incarnations_);
  join_list_ = std::exchange(node_options_.join, {});
  if (!join_list_.empty()) node_options_.may_join = true;
  if (recovery_) node_options_.recover_members = recovery_;
  if (options_.changes) node_options_.database.capture = options_.changes->capture;
  node_options_.was_member = was_member_;
  node_options_.leader_changes = leader_changes_;
  node_options_.preference_pause = preference_pause_;
}

env::Env NodeSupervisor::node_env() const {
  return {process_.clock, runtime_->turns(), runtime_->lanes(),
          process_.disk,  process_.peers,    process_.log};
}

// Returns what is left of -bootstrap-expect-timeout.
Duration NodeSupervisor::time_to_bootstrap() const {
  const Duration spent = process_.clock.now() - started_at_;
  return std::max<Duration>(node_options_.expect.patience - spent, milliseconds(1));
}

Status NodeSupervisor::open_storage(std::vector<std::string> join) {
  node::NodeOptions options = node_options_;
  options.join = std::move(join);
  options.expect.patience = time_to_bootstrap();
  TRY_ASSIGN(node_, node::Node::open(node_env(), std::move(options)));
  process_.host.storage_opened();
  return {};
}

// Only opening a node shows whether it is new. A node with data starts without waiting for the
// -join list, because the whole cluster may be starting with it.
void NodeSupervisor::open() {
  if (const Status opened = open_storage({}); !opened) return open_failed(opened.error());
  if (join_list_.empty()) return start_soon();
  const node::NodeStatus status = node_->status();
  if (!status.holds_data) {
    node_.reset();  // It was not started, so it has no jobs.
    return join_cluster();
  }
  // A single-node cluster exits if the list names another cluster (node/membership/joiner.cc).
  const bool is_alone = status.members.size() == 1 && !node_options_.recover_members;
  if (is_alone && incarnations_ == 1 && node_options_.expect.members == 0)
    process_.host.delay_clients(process_.clock.now() + kForeignClusterCheck);
  start_soon();
  find_moved_members();
}

void NodeSupervisor::join_cluster() {
  const std::size_t expected = node_options_.expect.members;
  const Duration join_timeout =
      node_options_.join_interval * std::min(node_options_.join_attempts, kCountedJoinAttemptsMax);
  process_.log.write(LogLevel::info, "join",
                     expected > 0 ? "looking for the other nodes of the cluster"
                                  : "looking for the cluster to join");
  auto resolved = [this, expected](Result<std::vector<std::string>> found) {
    if (!found) return exit_with(found.error());
    // The list may name this node by another host name.
    if (expected > 0) std::erase(*found, node_options_.raft_addr);
    if (expected > 1 && found->empty())
      return exit_with({Errc::invalid, "all -join addresses are this node itself"});
    if (const Status opened = open_storage(std::move(*found)); !opened)
      return open_failed(opened.error());
    start_soon();
  };
  is_joining_ = true;
  join_lookup_ = process_.host.resolve_join(
      {.targets = join_list_,
       .expects_all = expected > 0,
       .give_up_after = expected > 0 ? time_to_bootstrap() : join_timeout,
       .done = incarnation_->guard(std::move(resolved))});
}

// If all members have moved, only the -join list leads to them.
void NodeSupervisor::find_moved_members() {
  if (join_list_.empty()) return;
  auto resolved = [this](const Result<std::vector<std::string>>& found) {
    if (found && node_) node_->meet(*found);
    if (found && repair_) repair_->meet(*found);
  };
  join_lookup_ = process_.host.resolve_join({.targets = join_list_,
                                             .give_up_after = kMovedMembersLookup,
                                             .done = incarnation_->guard(std::move(resolved))});
}

void NodeSupervisor::open_failed(const Error& error) {
  if (error.code == Errc::corrupt || error.code == Errc::needs_migration) return repair(error);
  // An operator who starts a node is told at once. A node that has been running waits for space, as
  // it would have without the snapshot or the repair.
  const bool waits = error.code == Errc::no_space && (incarnations_ > 1 || is_joining_);
  if (!waits) return exit_with(error);
  process_.log.write(LogLevel::error, "node",
                     "waiting for free disk space to reopen the database: " + error.text);
  process_.turns.at(process_.clock.now() + kFullDiskPause(), incarnation_->guard([this, error] {
    reopen({node::End::Kind::failed, error});
  }));
}

// If no peer can help, the operator is told about `damage`, and not how the attempt failed.
void NodeSupervisor::repair(const Error& damage) {
  const bool migrates = damage.code == Errc::needs_migration;
  auto planned = node::Repair::plan(node_env(), node_options_, damage_.has_value(), damage);
  if (!planned) {
    const Errc why = planned.error().code;
    if (why == Errc::no_space || why == Errc::io) return open_failed(planned.error());
    // Errc::invalid: the binary or the node ID is wrong, and emptying the directory is bad advice.
    if (migrates || why == Errc::invalid) return exit_with(planned.error());
    // Further damage may be what prevents the repair.
    Error both = damage;
    if (damage_ && !damage.text.contains(planned.error().text))
      both.text += "; it cannot be repaired: " + planned.error().text;
    return exit_with({both.code, both.text + repair_advice(process_.disk, both)});
  }
  repair_ = std::move(*planned);
  if (repair_->is_only_stale() && !LOCKSTEP_BUG(resumed_reuse_raises_alarm)) {
    process_.log.write(LogLevel::info, "snapshot",
                       "resuming the snapshot transfer that overwrites the database");
    repair_reason_ = kOverwritingText;
    return start_repair(false, {});
  }
  if (!migrates) {
    process_.log.write(LogLevel::warning, "repair", "damaged storage: " + damage.text);
    ++repairs_begun_;
  }
  repair_reason_ = damage.text;
  const Duration pause = repair_pace_.pause_before(process_.clock.now());
  if (pause > Duration::zero())
    process_.log.write(
        LogLevel::error, "repair",
        "storage is corrupt again soon after a repair; the disk may need replacing. The "
        "next repair begins in " +
            std::to_string(pause / seconds(1)) + " s");
  start_repair(migrates, pause);
}

// The database is given up only after the repair has proved able to start.
void NodeSupervisor::reuse_database(const node::End& end) {
  auto planned = node::Repair::plan_reuse(node_env(), node_options_, end.permit);
  if (!planned) {
    const Error& error = planned.error();
    if (error.code == Errc::no_space || error.code == Errc::io) return open_failed(error);
    process_.log.write(LogLevel::warning, "snapshot", "keeping the database: " + error.text);
    return open();
  }
  repair_ = std::move(*planned);
  repair_reason_ = kOverwritingText;
  start_repair(false, {});
}

void NodeSupervisor::start_repair(bool migrates, Duration pause) {
  repair_->start(
      [this, migrates](const Status& status) {
        // The repair cannot be destroyed inside its own callback.
        process_.turns.post(
            incarnation_->guard([this, status, migrates] { repair_finished(status, migrates); }));
      },
      pause);
  find_moved_members();
}

void NodeSupervisor::repair_finished(const Status& status, bool was_migration) {
  if (!status) return exit_with(status.error());
  if (repair_->is_only_stale()) {
    if (repair_->has_installed_snapshot()) {
      ++snapshots_installed_;
      process_.log.write(LogLevel::info, "node", kReopeningText);
    }
  } else if (!was_migration) {
    process_.log.write(LogLevel::info, "repair", "repair finished; reopening the database");
    damage_.reset();
    repair_pace_.ended(process_.clock.now());
  }
  reopen({node::End::Kind::reopen, {}});
}

// The node starts in a task of its own, so that it sees the time after the storage was read.
void NodeSupervisor::start_soon() {
  runtime_->turns().post([this] { start_node(); });
}

void NodeSupervisor::start_node() {
  if (!needs_node(stop_.get())) return;
  not_open_.reset();
  HandlerOptions options = process_.host.handler_options();
  options.turns = &runtime_->turns();
  options.queue = write_queue_;
  options.changes = options_.changes;
  options.is_stopping = [this] { return is_stopping(); };
  Caretaker::Options care{.life = options_.life, .audit = options.audit};
  if (options_.life.stop_when_removed)
    care.removed = [this] { stop("stopping: this node was removed from the cluster", false); };
  handler_ = std::make_unique<Handler>(*node_, process_.clock, std::move(options));
  if (is_stopping()) {
    LOCKSTEP_DEFENCE(stop_reopens_node);
    node_->set_stopping();
  }
  node_->start(std::bind_front(&NodeSupervisor::serve_forwarded, this),
               incarnation_->guard([this](const node::End& end) {
                 process_.turns.post(incarnation_->guard([this, end] { node_ended(end); }));
               }));
  caretaker_ = std::make_unique<Caretaker>(node_env(), *node_, std::move(care));
  process_.host.node_started(*node_);
  finish_recovery();
}

void NodeSupervisor::serve_forwarded(wire::Forward request, std::shared_ptr<sql::Demand> demand,
                                     std::move_only_function<void(wire::ForwardReply)> done) {
  handler_->serve_forwarded(
      std::move(request), std::move(demand),
      [token = forwarded_, done = std::move(done)](wire::ForwardReply reply) mutable {
        token.reset();
        done(std::move(reply));
      });
}

void NodeSupervisor::node_ended(const node::End& end) {
  switch (end.kind) {
    case node::End::Kind::failed:
    case node::End::Kind::removed:
      return process_.host.node_failed(end);
    case node::End::Kind::reopen:
      ++snapshots_installed_;
      process_.log.write(LogLevel::info, "node", kReopeningText);
      break;
    case node::End::Kind::reuse:
      reuse_ = end;
      break;
    case node::End::Kind::repair:
      process_.log.write(LogLevel::error, "node", "closing the damaged database to repair it");
      if (!LOCKSTEP_BUG(reopen_forgets_damage)) damage_ = end.error;
      break;
  }
  const node::NodeStatus status = node_->status();
  was_member_ = was_member_ || status.was_member;
  leader_changes_ = status.leader_changes;
  preference_pause_ = status.preference.pause;
  process_.host.node_closing();
  reopen(end);
}

// The file is renamed first: as long as it exists, the node must remember that it has applied it.
void NodeSupervisor::finish_recovery() {
  if (!recovery_ || is_stopping()) return;
  if (!is_recovered(node_->status())) {
    runtime_->turns().at(process_.clock.now() + kRecoveryPollInterval(),
                         [this] { finish_recovery(); });
    return;
  }
  if (!LOCKSTEP_BUG(recovery_file_kept)) {
    if (const Status renamed = process_.host.retire_recovery_file(); !renamed)
      return exit_with(renamed.error());
  }
  process_.log.write(LogLevel::info, "recovery",
                     "forced recovery finished; raft/peers.json is now raft/peers.info");
  recovery_.reset();
  node_->recovery_finished();
}

void NodeSupervisor::exit_with(const Error& error) {
  process_.host.node_failed({node::End::Kind::failed, error});
}

}  // namespace lockstep::api
