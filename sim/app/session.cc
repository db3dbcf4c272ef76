#include "sim/app/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/app/features/start_database.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRequestPause = milliseconds(10);
// After a failed request. It doubles with each further failure, up to kRetryPauseMax.
constexpr Duration kFirstRetryPause = milliseconds(250);
constexpr Duration kRetryPauseMax = seconds(2);
// After so many failures, the next request meets a healthy cluster.
constexpr unsigned kFailuresMax = 3;
// Reads inside a transaction are not progress, because a retry repeats them; this many in a row
// are.
constexpr unsigned kSuccessesForProgress = 50;
constexpr Duration kRecoveryBound = seconds(60);
// A follower learns of a commit with the next heartbeat.
constexpr Duration kCatchUpBound = milliseconds(100);
// Longer than a request takes on a healthy cluster.
constexpr Duration kBlockedAfter = milliseconds(50);
// Long enough for some entries to commit before the leader dies, and for others not to.
constexpr Duration kKillWithin = milliseconds(4);
// The simulated disks are in memory, and each entry takes at least a block of every log.
constexpr std::uint64_t kLogEntriesKept = 512;
// An endless write would stop virtual time, and with it -write-timeout.
constexpr std::uint64_t kWriteStepsMax = 1'000'000'000;

Swarm session_swarm(const SessionOptions& options) {
  Swarm swarm = calm_swarm();
  swarm.nodes = options.addresses.size();
  swarm.expect = swarm.nodes > 1;  // The seed then decides which node leads first.
  swarm.keeps_history = false;
  swarm.admin.users = options.features.users != nullptr;
  swarm.http_addresses = options.addresses;
  swarm.node.hash_mark = node::NodeOptions{}.hash_mark;
  swarm.node.durable_point_entries = swarm.node.log_keep_entries = kLogEntriesKept;
  swarm.node.database.foreign_keys = options.foreign_keys;
  swarm.node.database.limits.write_steps_max = kWriteStepsMax;
  return swarm;
}

bool has_fault(const RequestRecord& record, AppFaultKind kind) {
  return record.fault && record.fault->kind == kind;
}

}  // namespace

Session::Session(SessionOptions options)
    : options_(std::move(options)),
      world_(options_.seed, session_swarm(options_), options_.events),
      commits_(world_, journal_, options_.invariants) {
  commits_.on_proposed = [this](RequestRecord& record) { strike_write(record); };
  features_.attach(world_);
  if (const auto& database = options_.features.database)
    commits_.start_from(database->index(), [&database] { return database->file(); });
  world_.start();
  run_until([this] { return world_.converged(); }, kRecoveryBound);
  CHECK(world_.converged());
  features_.finish_setup();
  // The nodes learn each other's HTTP addresses after the cluster has formed.
  advance(seconds(1));
  if (options_.start_time) set_wall_clock(*options_.start_time);
}

void Session::set_wall_clock(WallTime now) {
  for (std::size_t i = 0; i < world_.size(); ++i) {
    Machine& machine = world_.machine(i);
    machine.jump_wall(now.unix_ms - machine.clock().wall().unix_ms);
  }
}

void Session::run_until(const std::function<bool()>& enough, Duration bound) {
  const TimePoint end = world_.now() + bound;
  const auto after_event = [&] {
    commits_.poll();
    features_.poll(commits_.committed());
    finish_calls();
    return enough();
  };
  // The world takes too many events in one call for a livelock.
  while (!world_.run_until(after_event, std::min(end - world_.now(), kRecoveryBound)) &&
         world_.now() < end && !is_broken()) {
  }
}

void Session::step(Duration span) {
  const auto progress = [this] { return finished_ + features_.outputs(); };
  run_until([&, before = progress()] { return progress() != before; }, span);
}

void Session::advance(Duration span) {
  run_until([] { return false; }, span);
}

void Session::heal() {
  node_faults_.heal();
  run_until([this] { return world_.converged(); }, kRecoveryBound);
}

std::optional<std::uint64_t> Session::open_transaction() const {
  const auto leader = world_.leader();
  if (!has_streams_ || !leader) return std::nullopt;
  for (const node::RequestStatus& write : world_.machine(*leader).node().writes())
    if (write.is_running && write.id != abandoned_transaction_) return write.id;
  return std::nullopt;
}

bool Session::waits_for_client() const {
  return !calls_.empty() && world_.now() - calls_.begin()->second.record->sent > kBlockedAfter &&
         open_transaction();
}

bool Session::paces_background() const {
  const WebhookQueue& webhook = features_.webhook();
  return webhook.is_in_flight() || webhook.is_failing() || open_transaction() ||
         (keeps_faults_ && node_faults_.any());
}

void Session::finish_webhook(api::WebhookReply reply) {
  while (journal_.size() >= kJournalRequestsMax && journal_.front().outcome) journal_.pop_front();
  journal_.push_back(features_.finish_webhook(++last_id_, std::move(reply)));
  if (options_.on_finished) options_.on_finished(journal_.back());
}

void Session::pause_before_request() {
  keeps_faults_ = keeps_faults_ && node_faults_.any();
  if (options_.follows_real_time || !calls_.empty() || open_transaction()) return;
  if (!last_failed_) return advance(kRequestPause);
  if (failures_ >= kFailuresMax && !keeps_faults_) heal();
  advance(
      std::min(kFirstRetryPause * (1U << std::min(failures_ - 1, kFailuresMax)), kRetryPauseMax));
}

std::uint64_t Session::submit(std::size_t node, api::Request request, Reply reply) {
  pause_before_request();
  while (journal_.size() >= kJournalRequestsMax && journal_.front().outcome) journal_.pop_front();
  RequestRecord& record = journal_.emplace_back(describe_request(request));
  features_.describe(request, record);
  record.id = ++last_id_;
  record.node = node;
  if (record.place) {
    record.place = place_;
    begin_fault(record);
  }
  record.sent = world_.now();
  has_streams_ = has_streams_ || record.is_hrana;
  if (record.is_local_read) record.node = node_faults_.delayed().value_or(node);
  Machine& machine = world_.machine(record.node);
  if (record.is_local_read && machine.running() && machine.node().applied().value < acknowledged_)
    record.missed_commit = acknowledged_;
  trace_request(record);

  const std::uint64_t id = record.id;
  request.demand = std::make_shared<sql::Demand>();
  calls_.emplace(id, Call{.record = &record,
                          .start = machine.starts(),
                          .demand = request.demand,
                          .reply = std::move(reply)});
  const auto take_response = [this, id](api::Response response) {
    if (const auto call = calls_.find(id); call != calls_.end())
      call->second.response = std::move(response);
  };
  if (has_fault(record, AppFaultKind::lose_request) ||
      !features_.send(id, machine, std::move(request), take_response))
    finish(id);
  return id;
}

void Session::disconnect(std::uint64_t id) {
  features_.feeds().close(id);
  const auto call = calls_.find(id);
  if (call == calls_.end()) return;
  call->second.demand->end();
  finish(id);
}

std::string Session::make_stale(std::size_t node, Duration length) {
  const Machine& machine = world_.machine(node);
  run_until([&] { return !machine.running() || machine.node().applied() >= commits_.committed(); },
            kCatchUpBound);
  return node_faults_.delay(node, length);
}

Result<std::string> Session::inject(AppFaultKind kind, Duration length) {
  const bool of_leader = kind == AppFaultKind::kill_leader || kind == AppFaultKind::partition;
  const auto node = of_leader ? world_.leader() : node_faults_.follower(place_.step);
  if (!node)
    return fail(Errc::refused, of_leader ? "there is no leader" : "no follower is running");
  if (kind == AppFaultKind::stale_read) return make_stale(*node, length);
  if (kind != AppFaultKind::partition) return node_faults_.kill(*node, length);
  if (world_.size() == 1) return fail(Errc::refused, "a single node cannot be partitioned");
  return node_faults_.partition(std::uint64_t{1} << *node, length);
}

void Session::note_fault(RequestRecord& record, AppFault fault, std::string effect) {
  fault.place = *record.place;
  record.fault = fault;
  record.fault_effect = std::move(effect);
  ++fault_count_;
  if (fault.kind == AppFaultKind::lose_response) features_.webhook().lose_next_response();
  if (!has_length(fault.kind))
    world_.trace().emit(EventKind::fault, name_of(fault.kind), record.node);
}

void Session::note_armed_fault(RequestRecord& record, std::string effect) {
  record.is_fault_on_demand = true;
  note_fault(record, *std::exchange(armed_, {}), std::move(effect));
}

void Session::keep_fault(std::string_view name, std::string effect) {
  keeps_faults_ = true;
  ++fault_count_;
  if (demanded_.size() == kSessionFaultsMax) demanded_.pop_front();
  demanded_.push_back({std::string(name), std::move(effect), world_.now(), last_id_});
  if (options_.on_demanded) options_.on_demanded(demanded_.back());
}

void Session::begin_fault(RequestRecord& record) {
  using enum AppFaultKind;
  if (armed_ && armed_->kind == lose_request)
    return note_armed_fault(record, "the request is lost");
  if (std::exchange(last_place_, place_) == place_ || !allows_faults_) return;
  const auto fault = options_.faults.at(options_.seed, place_);
  if (!fault) return;
  // Drawn faults spare a client that keeps failing, and never take down a second node.
  const bool is_drawn = std::ranges::count(options_.faults.listed, *fault) == 0;
  if (is_drawn && (failures_ >= kFailuresMax || (has_length(fault->kind) && node_faults_.any())))
    return;
  Result<std::string> effect = "the leader is killed if this request writes";
  if (fault->kind == lose_request)
    effect = "the request is lost";
  else if (fault->kind == lose_response)
    effect = "the request is executed, but its response is lost";
  else if (fault->kind != kill_in_request)
    effect = inject(fault->kind, fault->length);
  if (!effect) return;
  note_fault(record, *fault, std::move(*effect));
  if (injected_.size() < kSessionFaultsMax) injected_.push_back(*fault);
}

void Session::strike_write(RequestRecord& record) {
  if (armed_ && armed_->kind != AppFaultKind::lose_request && !record.fault)
    note_armed_fault(record, "the write commits, but its response is lost");
  const auto leader = world_.leader();
  if (!has_fault(record, AppFaultKind::kill_in_request) || !leader) return;
  record.fault_effect = fmt::format("the leader n{} is killed while it commits", *leader + 1);
  Rng rng = world_.rng().derive("kill in request", record.place->step);
  const Duration delay(rng.below(static_cast<std::uint64_t>(kKillWithin.count())));
  world_.queue().after(delay, [this, node = *leader, length = record.fault->length] {
    node_faults_.kill(node, length);
  });
}

void Session::finish_calls() {
  for (auto next = calls_.begin(); next != calls_.end();) {
    const auto& [id, call] = *next++;
    const Machine& machine = world_.machine(call.record->node);
    if (call.response || !machine.running() || machine.starts() != call.start) finish(id);
  }
}

void Session::finish(std::uint64_t id) {
  Call call = std::move(calls_.extract(id).mapped());
  RequestRecord& record = *call.record;
  if (has_fault(record, AppFaultKind::lose_response) || (call.response && call.response->is_broken))
    call.response.reset();
  if (!call.response) features_.feeds().close(id);
  describe_response(call.response ? &*call.response : nullptr, record);
  if (!world_.machine(record.node).running() && !call.response)
    record.result = "no response, the node is down";
  if (record.is_hrana && record.outcome != check::Outcome::ok)
    if (const auto transaction = open_transaction()) abandoned_transaction_ = transaction;
  count_outcome(record);
  trace_request(record);
  if (options_.on_finished) options_.on_finished(record);
  ++finished_;
  call.reply(std::move(call.response));
}

void Session::count_outcome(const RequestRecord& record) {
  last_failed_ = record.outcome != check::Outcome::ok;
  if (last_failed_) {
    ++failures_;
    successes_in_a_row_ = 0;
    if (record.place) ++place_.attempt;
    return;
  }
  if (!record.place) return;
  place_ = {.step = place_.step + 1};
  acknowledged_ = std::max(acknowledged_, record.committed_at);
  if (!record.is_hrana || record.is_proposed || ++successes_in_a_row_ >= kSuccessesForProgress)
    failures_ = 0;
}

void Session::trace_request(const RequestRecord& record) {
  if (!world_.trace().enabled()) return;
  TraceFields fields{{"name", request_name(record)},
                     {"op", record.id},
                     {"client", "application"},
                     {"route", record.route},
                     {"sql", record.sql}};
  if (record.outcome) fields.emplace_back("result", record.result);
  if (record.committed_at > 0) fields.emplace_back("index", record.committed_at);
  world_.trace().emit(EventKind::client,
                      record.outcome ? check::outcome_name(*record.outcome) : "invoke", record.node,
                      std::move(fields));
}

std::optional<Violation> Session::violation() {
  return commits_.violation() ? commits_.violation() : world_.violations().first();
}

}  // namespace lockstep::sim
