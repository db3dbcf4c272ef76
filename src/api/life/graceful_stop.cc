#include "api/life/graceful_stop.h"

#include <algorithm>
#include <utility>

#include "api/json/json_response.h"
#include "api/request/access.h"
#include "base/bugs.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "node/archive/target.h"
#include "node/stream/streams.h"

namespace lockstep::api {

namespace {

constexpr Tunable<Duration> kQuietPeriod{"stop_quiet_period", milliseconds(100)};
constexpr Tunable<Duration> kLeaderPoll{"stop_leader_poll", milliseconds(10)};
constexpr Tunable<Duration> kConditionPoll{"stop_condition_poll", milliseconds(10)};
constexpr Tunable<Duration> kTransferPause{"stop_transfer_pause", milliseconds(50)};
constexpr Tunable<unsigned> kLeaveAttempts{"stop_leave_attempts", 5};
constexpr Tunable<Duration> kLeavePause{"stop_leave_pause", milliseconds(250)};
constexpr Tunable<Duration> kLeaveAnswerLimit{"stop_leave_response_timeout", seconds(5)};
constexpr Tunable<Duration> kLeaveLimit{"stop_leave_timeout", seconds(10)};

bool has_other_voters(const node::NodeStatus& status) {
  return std::ranges::any_of(status.members, [&](const node::PeerStatus& peer) {
    return peer.member.voter && peer.member.id != status.self;
  });
}

bool can_hand_over(const node::NodeStatus& status) {
  return status.role == raft::Role::leader && has_other_voters(status);
}

// Whether the node has a read or a write that arrived at least `age` ago. The transaction that
// holds the writer is listed as a write, but does not count once its client is silent for
// `idle_limit`.
bool runs_statement_of_age(node::Node* node, Duration age, Duration idle_limit) {
  if (node == nullptr) return false;
  const auto writer = node->streams().status().writer;
  const auto is_old = [age](const node::RequestStatus& each) { return each.age >= age; };
  const auto is_old_write = [&](const node::RequestStatus& each) {
    return is_old(each) && !(writer && writer->write_id == each.id && writer->idle >= idle_limit);
  };
  return std::ranges::any_of(node->slow_reads(), is_old) ||
         std::ranges::any_of(node->writes(), is_old_write);
}

wire::Forward remove_request(const NodeId& id, const std::string& user) {
  wire::Forward request;
  request.method = "DELETE";
  request.target = "/remove";
  if (!user.empty()) request.headers.emplace_back(kUserHeader, user);
  request.body = "{\"id\":";
  append_json_string(request.body, id.value);
  request.body += '}';
  return request;
}

// An answer to DELETE /remove as a Status.
Status removal_of(const Result<wire::ForwardReply>& reply) {
  if (!reply) return std::unexpected(reply.error());
  if (reply->not_leader) return fail(Errc::not_leader, "leadership moved");
  if (reply->status == 200) return {};
  std::string text = reply->body;
  while (text.ends_with('\n')) text.pop_back();
  return fail(Errc::refused, std::move(text));
}

}  // namespace

GracefulStop::GracefulStop(Parts parts, Options options)
    : clock_(parts.clock),
      turns_(parts.turns),
      log_(parts.log),
      node_(std::move(parts.node)),
      drain_requests_(std::move(parts.drain_requests)),
      serves_peers_(std::move(parts.serves_peers)),
      options_(std::move(options)) {}

void GracefulStop::begin(std::function<void(Status)> done) {
  done_ = std::move(done);
  node::Node* node = node_();
  if (node != nullptr) node->set_stopping();
  if (node == nullptr || options_.delay <= Duration::zero()) return flush_queue();
  log_.write(LogLevel::info, "node",
             "not ready any more; serving for another " +
                 std::to_string(options_.delay / milliseconds(1)) + " ms (-shutdown-delay)");
  is_delaying_ = true;
  // A load balancer has sent its last requests during the delay. The transfer of leadership and the
  // closing of the port would end those that still run, so these extend the delay.
  turns_.at(clock_.now() + options_.delay, life_.guard([this] {
    const TimePoint began = clock_.now();
    if (!runs_statement_of_age(node_(), {}, options_.idle_limit) ||
        LOCKSTEP_BUG(stop_cuts_long_statement))
      return flush_queue();
    const Duration limit = options_.transactions_limit / 2;
    go_on_ = next(limit, &GracefulStop::flush_queue);
    go_on_when([this, began] {
      waited_for_transactions_ = clock_.now() - began;
      return !runs_statement_of_age(node_(), waited_for_transactions_, options_.idle_limit);
    });
  }));
}

void GracefulStop::flush_queue() {
  is_delaying_ = false;
  node::Node* node = node_();
  if (node == nullptr || options_.write_queue == nullptr || !has_other_voters(node->status()))
    return prepare_step_down();
  options_.write_queue->hurry();
  go_on_ = next(options_.quiet_limit, &GracefulStop::prepare_step_down);
  await_quiet(node->status().last_index);
}

void GracefulStop::await_quiet(LogIndex last) {
  turns_.at(clock_.now() + kQuietPeriod(), life_.guard([this, last, step = step_] {
    if (over(step)) return;
    if (node_() == nullptr) return go_on_();
    const LogIndex now = node_()->status().last_index;
    if (now == last && options_.write_queue->status().requests == 0) return go_on_();
    await_quiet(now);
  }));
}

// Returns the callback that ends the present step and begins `step`. A timer does the same after
// `limit`, and only the first of the two has an effect.
std::function<void()> GracefulStop::next(Duration limit, Step step) {
  const std::uint64_t current = ++step_;
  std::function<void()> go = life_.guard([this, current, step] {
    if (over(current)) return;
    ++step_;
    (this->*step)();
  });
  if (!LOCKSTEP_BUG(stop_step_unlimited)) turns_.at(clock_.now() + limit, go);
  // It is posted, because callers are often inside a callback of the node.
  return [this, go] { turns_.post(go); };
}

void GracefulStop::go_on_when(std::function<bool()> condition) {
  if (condition()) return go_on_();
  turns_.at(clock_.now() + kConditionPoll(),
            life_.guard([this, step = step_, condition = std::move(condition)]() mutable {
              if (!over(step)) go_on_when(std::move(condition));
            }));
}

void GracefulStop::prepare_step_down() {
  await_transactions(&GracefulStop::lost_by_step_down, &GracefulStop::step_down);
}

void GracefulStop::finish_own_transactions() {
  await_transactions(&GracefulStop::lost_by_exit, &GracefulStop::empty_queue);
}

void GracefulStop::await_transactions(Count count, Step then) {
  wait_ = {.began = clock_.now(), .count = count, .then = then};
  const Duration limit = options_.transactions_limit - waited_for_transactions_;
  const std::size_t open = count_with(count);
  if (open == 0 || LOCKSTEP_BUG(stop_ends_transactions)) return (this->*then)();
  if (limit <= Duration::zero()) return end_transaction_wait();
  LOCKSTEP_DEFENCE(stop_waits_for_transaction);
  log_.write(LogLevel::info, "node",
             "waiting up to " + std::to_string(limit / milliseconds(1)) + " ms for " +
                 std::to_string(open) + " open transaction(s) before shutdown");
  go_on_ = next(limit, &GracefulStop::end_transaction_wait);
  go_on_when([this, count] { return count_with(count) == 0; });
}

void GracefulStop::end_transaction_wait() {
  waited_for_transactions_ += clock_.now() - wait_.began;
  const std::size_t open = count_with(wait_.count);
  if (open > 0 && waited_for_transactions_ >= options_.transactions_limit)
    log_.write(LogLevel::warning, "node",
               std::to_string(open) + " transaction(s) did not finish within " +
                   to_string(options_.transactions_limit) +
                   " and may be rolled back by the shutdown; their clients must run them again");
  (this->*wait_.then)();
}

std::size_t GracefulStop::count_with(Count count) const {
  node::Node* node = node_();
  return node == nullptr ? 0 : (this->*count)(*node);
}

std::size_t GracefulStop::lost_by_step_down(node::Node& node) const {
  if (!can_hand_over(node.status())) return 0;
  // In this version all streams live on the leader, and end with its leadership.
  if (node.cluster_version() == wire::kFirstVersion)
    return options_.step_down ? lost_by_exit(node) : 0;
  // The writer may belong to another node's stream. Without a transfer, the exit aborts it too.
  const auto writer = node.streams().status().writer;
  return writer && !writer->is_repeatable && is_worth_waiting(node, writer->age, writer->idle) ? 1
                                                                                               : 0;
}

std::size_t GracefulStop::lost_by_exit(node::Node& node) const {
  const node::StreamsStatus status = node.streams().status();
  return static_cast<std::size_t>(std::ranges::count_if(status.active, [&](const auto& each) {
    return is_worth_waiting(node, each.age, each.idle);
  }));
}

// Transactions keep beginning on a leader, so under load a wait for all of them would never end.
bool GracefulStop::is_worth_waiting(const node::Node& node, Duration age, Duration idle) const {
  const bool is_new = age < clock_.now() - wait_.began;
  return idle < options_.idle_limit && !(is_new && node.core().role() == raft::Role::leader);
}

void GracefulStop::step_down() {
  node::Node* node = node_();
  if (LOCKSTEP_BUG(stop_keeps_leadership)) return finish_own_transactions();
  if (!options_.step_down || node == nullptr || !can_hand_over(node->status()))
    return finish_own_transactions();
  log_.write(LogLevel::info, "node", "transferring leadership before shutdown");
  go_on_ = next(options_.step_down_limit, &GracefulStop::finish_own_transactions);
  try_to_step_down();
}

void GracefulStop::try_to_step_down() {
  node::Node* node = node_();
  if (node == nullptr) return go_on_();
  node->transfer_leadership({}, life_.guard([this, step = step_](const Status& status) {
    if (over(step)) return;
    if (status || status.error().code == Errc::not_leader) return await_leader();
    log_.write(LogLevel::info, "node", "leadership transfer failed: " + status.error().text);
    if (status.error().code == Errc::invalid) return go_on_();
    turns_.at(clock_.now() + kTransferPause(), life_.guard([this, step] {
      if (!over(step)) try_to_step_down();
    }));
  }));
}

// Once the new leader is known, requests that still arrive can be forwarded.
void GracefulStop::await_leader() {
  node::Node* node = node_();
  if (node == nullptr) return go_on_();
  if (const auto leader = node->status().leader) {
    log_.write(LogLevel::info, "node", "node " + leader->value + " leads now");
    return go_on_();
  }
  turns_.at(clock_.now() + kLeaderPoll(), life_.guard([this, step = step_] {
    if (!over(step)) await_leader();
  }));
}

bool GracefulStop::awaits_queued_writes() const {
  return !is_past_queue_ && options_.write_queue != nullptr &&
         options_.write_queue->status().requests > 0;
}

void GracefulStop::empty_queue() {
  if (options_.write_queue == nullptr) return leave();
  if (node_() == nullptr && !awaits_queued_writes()) return leave();
  if (LOCKSTEP_BUG(stop_drops_queue)) return leave();
  go_on_ = next(options_.queue_limit, &GracefulStop::leave);
  options_.write_queue->close(go_on_);
}

void GracefulStop::leave() {
  is_past_queue_ = true;
  const std::uint64_t lost = options_.write_queue ? options_.write_queue->status().requests : 0;
  if (lost > 0)
    log_.write(LogLevel::warning, "queue",
               std::to_string(lost) +
                   " queued writes were not applied and are lost at shutdown; the oldest was "
                   "delayed by: " +
                   options_.write_queue->status().waits_for);
  if (!options_.leave_cluster || node_() == nullptr) return drain();
  log_.write(LogLevel::info, "node", "leaving the cluster");
  outcome_ = fail(Errc::timeout, "this node could not be removed from the cluster in time");
  go_on_ = next(kLeaveLimit(), &GracefulStop::drain);
  try_to_leave();
}

void GracefulStop::try_to_leave() {
  node::Node* node = node_();
  if (node == nullptr) return left(fail(Errc::no_leader, "the node is not open"));
  const auto status = node->status();
  const auto step = step_;
  if (status.role == raft::Role::leader)
    return node->remove_member(status.self, /*force=*/false,
                               life_.guard([this, step](const Status& done) {
                                 if (!over(step)) left(done);
                               }));
  node->forward(remove_request(status.self, options_.user), kLeaveAnswerLimit(),
                life_.guard([this, step](const Result<wire::ForwardReply>& reply) {
                  if (!over(step)) left(removal_of(reply));
                }));
}

// A retry is harmless, because removing a node that is no member succeeds.
void GracefulStop::left(const Status& status) {
  outcome_ = status;
  if (status) {
    log_.write(LogLevel::info, "node", "this node has left the cluster");
    return go_on_();
  }
  outcome_ = fail(status.error().code,
                  "this node could not be removed from the cluster: " + status.error().text);
  const bool final = status.error().code == Errc::invalid;
  if (final || ++attempts_ >= kLeaveAttempts()) return go_on_();
  turns_.at(clock_.now() + kLeavePause(), life_.guard([this, step = step_] {
    if (!over(step)) try_to_leave();
  }));
}

void GracefulStop::drain() {
  go_on_ = next(options_.drain_limit, &GracefulStop::await_forwarded);
  if (LOCKSTEP_BUG(stop_cuts_requests)) return go_on_();
  drain_requests_(life_.guard([this, step = step_] {
    are_clients_drained_ = true;
    if (over(step)) return;
    if (!serves_peers_()) return go_on_();
    LOCKSTEP_DEFENCE(stop_waits_for_peer_request);
    go_on_when([this] { return !serves_peers_(); });
  }));
}

// A forwarded write can wait for the leader's writer behind the transactions of other clients. With
// a delay the operator has asked for a drain, so every other request gets that time too.
void GracefulStop::await_forwarded() {
  const bool awaits_all = options_.delay > Duration::zero();
  const auto has_leader = [this] { return node_() != nullptr && node_()->core().leader(); };
  const Duration limit = options_.transactions_limit - waited_for_transactions_;
  if (are_clients_drained_ || limit <= Duration::zero() ||
      (!awaits_all && (!has_leader() || node_()->streams().status().forwarded == 0)))
    return drain_archive();
  log_.write(LogLevel::info, "node",
             "waiting up to " + std::to_string(limit / milliseconds(1)) + " ms for requests that " +
                 (awaits_all ? "are still running" : "were forwarded to the leader") +
                 " before shutdown");
  go_on_ = next(limit, &GracefulStop::drain_archive);
  go_on_when([this, awaits_all, has_leader] {
    return are_clients_drained_ || (!awaits_all && !has_leader());
  });
}

// The archiver ends the wait itself. The limit here is for a node that is closed meanwhile.
void GracefulStop::drain_archive() {
  if (options_.archive == nullptr || !options_.archive->drain) return snapshot();
  go_on_ = next(node::kArchiveDrainLimit + seconds(1), &GracefulStop::snapshot);
  options_.archive->drain(go_on_);
}

void GracefulStop::snapshot() {
  node::Node* node = node_();
  if (node == nullptr || node->status().applied <= node->status().durable) return finish();
  if (LOCKSTEP_BUG(stop_skips_snapshot)) return finish();
  go_on_ = next(options_.snapshot_limit, &GracefulStop::finish);
  node->snapshot({}, life_.guard([this, step = step_](const Result<bool>& made) {
    if (over(step)) return;
    if (!made)
      log_.write(LogLevel::warning, "node",
                 "cannot take a snapshot before shutdown: " + made.error().text);
    go_on_();
  }));
}

void GracefulStop::finish() {
  done_(outcome_);
}

}  // namespace lockstep::api
