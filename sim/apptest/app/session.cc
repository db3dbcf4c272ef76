#include "sim/apptest/app/session.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/apptest/app/features/start_database.h"

namespace lockstep::sim {
namespace {

constexpr Duration kRequestPause = milliseconds(10);
// After a failed request. It doubles with each further failure, up to kRetryPauseMax.
constexpr Duration kFirstRetryPause = milliseconds(250);
constexpr Duration kRetryPauseMax = seconds(2);
constexpr Duration kRecoveryBound = seconds(60);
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

}  // namespace

Session::Session(SessionOptions options)
    : options_(std::move(options)),
      world_(options_.seed, session_swarm(options_), options_.events),
      commits_(world_, journal_, options_.invariants, options_.keeps_commits) {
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
         open_transaction() && (!has_lost_stream_ || streams_.has_idle_transaction(true));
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

void Session::pause_before_request(const RequestRecord& request) {
  keeps_faults_ = keeps_faults_ && node_faults_.any();
  if (options_.follows_real_time) return;
  if (std::exchange(has_new_failure_, false) && budget_.is_spent() && !keeps_faults_) heal();
  // A driver backs off before a retry, but not before a claim.
  if (request.is_claim || !calls_.empty() || open_transaction()) return;
  if (!clients_[request.client].last_failed) return advance(kRequestPause);
  const unsigned failures = std::clamp(budget_.failures(request.client), 1U, kFailuresMax + 1);
  advance(std::min(kFirstRetryPause * (1U << (failures - 1)), kRetryPauseMax));
}

RequestRecord Session::describe(std::size_t node, const api::Request& request) const {
  RequestRecord record = describe_request(request);
  features_.describe(request, record);
  streams_.describe(record);
  record.node = node;
  return record;
}

RequestRecord& Session::add_record(RequestRecord described) {
  while (journal_.size() >= kJournalRequestsMax && journal_.front().outcome) journal_.pop_front();
  described.id = ++last_id_;
  // The library sends the same options as Python and Go, but only it prepares statements.
  if (described.client_kind == ClientKind::python_or_go) {
    has_sqlite_library_ = has_sqlite_library_ || described.only_describes;
    if (has_sqlite_library_) described.client_kind = ClientKind::sqlite_library;
  }
  return journal_.emplace_back(std::move(described));
}

// An ordered request has a place of its own, and only its client's retry is a further attempt.
void Session::assign_place(RequestRecord& record) {
  const bool is_other_client = std::exchange(last_client_, record.client) != record.client;
  if (record.turn > 0 && (last_place_ == place_ || (place_.attempt > 1 && is_other_client)))
    place_ = {.step = place_.step + 1};
  record.place = place_;
  record.own_place = record.turn > 0 ? clients_[record.client].place : place_;
}

std::uint64_t Session::submit(RequestRecord described, api::Request request, Reply reply) {
  deliver_due_requests();
  pause_before_request(described);
  RequestRecord& record = add_record(std::move(described));
  if (record.turn > 0) describe_queries(request, record);
  if (record.place) {
    assign_place(record);
    if (const Streams::Stream* const stream = streams_.find(record.baton))
      record.transaction = stream->transaction;
    begin_fault(record, request);
  }
  if (record.has_fault(AppFaultKind::delay_request)) hold_back(record, request);
  const std::uint64_t id = record.id;
  send(record, std::move(request), std::move(reply));
  return id;
}

void Session::send(RequestRecord& record, api::Request request, Reply reply) {
  streams_.begin(record);
  record.sent = world_.now();
  record.sent_after = commits_.committed().value;
  has_streams_ = has_streams_ || record.is_hrana;
  if (record.is_local_read) record.node = node_faults_.delayed().value_or(record.node);
  Machine& machine = world_.machine(record.node);
  record.wall_time = machine.clock().wall();
  if (record.is_local_read && machine.running() && machine.node().applied().value < acknowledged_)
    record.missed_commit = acknowledged_;
  if (!record.only_describes) trace_request(record, false);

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
  if (auto abort = std::exchange(abort_, {})) {
    if (!send_after_abort(world_, machine, *std::move(abort), std::move(request), take_response))
      finish(id);
    return;
  }
  if ((record.fault && drops_request(record.fault->kind)) ||
      !features_.send(id, machine, std::move(request), take_response))
    finish(id);
}

void Session::disconnect(std::uint64_t id) {
  features_.feeds().close(id);
  const auto call = calls_.find(id);
  if (call == calls_.end()) return;
  call->second.demand->end();
  finish(id);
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
  if (call.response) describe_effects(*call.response, record);
  if (record.is_refused) record.committed_at = 0;
  if ((record.fault && drops_response(record.fault->kind)) ||
      (call.response && call.response->is_broken))
    call.response.reset();
  const bool is_late = record.late_copy_of > 0;
  if (!call.response || is_late) record.next_baton.clear();
  if (!call.response || is_late) features_.feeds().close(id);
  describe_response(call.response ? &*call.response : nullptr, record);
  if (!world_.machine(record.node).running() && !call.response)
    record.result = "no response, the node is down";
  streams_.finish(record);
  if (record.is_hrana && !record.is_lookup && (record.outcome != check::Outcome::ok || is_late))
    abandon_transaction();
  // A claim is no attempt, and its result neither ends nor adds to its client's failures.
  if (!is_late && !record.is_claim) count_outcome(record);
  // The timeline has a description only if something went wrong with it.
  if (record.only_describes && !is_routine(record)) trace_request(record, false);
  if (!record.only_describes || !is_routine(record)) trace_request(record, true);
  if (options_.on_finished) options_.on_finished(record);
  ++finished_;
  call.reply(record, std::move(call.response));
}

void Session::note_late_response(std::uint64_t id, std::uint64_t turn) {
  RequestRecord* const record = find_request(journal_, id);
  if (record == nullptr) return;
  if (record->only_describes && is_routine(*record))
    for (const bool is_end : {false, true}) trace_request(*record, is_end);
  record->late_turn = turn;
  world_.trace().emit(EventKind::client, "delivered", record->node, {{"op", id}});
  if (options_.on_late_response) options_.on_late_response(*record);
}

// The writer is not known to belong to the lost stream while another client may have it.
void Session::abandon_transaction() {
  const auto transaction = open_transaction();
  if (!transaction) return;
  if (streams_.has_idle_transaction(true) || !calls_.empty())
    has_lost_stream_ = true;
  else
    abandoned_transaction_ = transaction;
}

void Session::forget_clients() {
  streams_ = {};
  budget_ = {};
  attempts_.forget_clients();
  tests_.forget_open_tests();
  abandon_transaction();
}

void Session::count_outcome(const RequestRecord& record) {
  Client& client = clients_[record.client];
  client.last_failed = record.outcome != check::Outcome::ok;
  // A lookup is no attempt at the application's work.
  if (record.is_lookup) return;
  has_new_failure_ = has_new_failure_ || client.last_failed;
  budget_.count(record);
  attempts_.count(record);
  if (client.last_failed && record.turn > 0 && record.turn <= kOrderRequestsMax &&
      !client_faults_.empty())
    client_faults_.back().failed_turns.push_back(record.turn);
  if (!record.place) return;
  const auto move_on = [&client](RequestPlace& place) {
    place = client.last_failed ? RequestPlace{place.step, place.attempt + 1}
                               : RequestPlace{.step = place.step + 1};
  };
  move_on(client.place);
  if (record.turn == 0 || record.place == place_) move_on(place_);
  if (client.last_failed) return;
  acknowledged_ = std::max(acknowledged_, record.committed_at);
  for (LateRequest& late : late_)
    if (late.record.client == record.client && late.successes_before > 0) --late.successes_before;
}

void Session::trace_request(const RequestRecord& record, bool is_end) {
  if (!world_.trace().enabled()) return;
  std::string client = record.turn > 0 ? fmt::format("client {}", record.client) : "application";
  if (record.late_copy_of > 0) client = "late requests";
  TraceFields fields{{"name", request_name(record)},
                     {"op", record.id},
                     {"client", client},
                     {"route", record.route},
                     {"sql", record.sql.empty() ? "" : request_sql(record)}};
  if (is_end) fields.emplace_back("result", record.result);
  if (record.committed_at > 0) fields.emplace_back("index", record.committed_at);
  world_.trace().emit(EventKind::client, is_end ? check::outcome_name(*record.outcome) : "invoke",
                      record.node, std::move(fields));
}

std::optional<Violation> Session::violation() {
  return commits_.violation() ? commits_.violation() : world_.violations().first();
}

}  // namespace lockstep::sim
