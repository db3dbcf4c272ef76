#include "sim/features/service/service_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "sim/clients/requests.h"
#include "sim/features/service/limits.h"
#include "sim/machine/util/excluded.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr Rule kNeedlessElection{"election without a cause"};
constexpr Rule kRefused{"healthy request failed"};
constexpr Rule kTransactionFailed{"transaction failed without a conflict"};
constexpr Rule kStopFailedRequest{"planned stop failed a request"};
constexpr Rule kBlocked{"transaction delayed other writes"};
constexpr Rule kDelayed{"healthy request delayed"};
constexpr Rule kSlowFailover{"failover too slow"};
constexpr Rule kWalTooLarge{"WAL exceeds its limit"};
constexpr Duration kLookInterval = milliseconds(20);
constexpr Duration kProbeTimeout = seconds(120);
constexpr int kMissedHeartbeatsMax = 3;
constexpr std::uint64_t kWalFrameBytes = 4096 + 24;

}  // namespace

void ServiceOracle::start(TimePoint until) {
  until_ = until;
  leader_ = world_.leader().value();
  term_ = world_.machine(leader_).node().core().term();
  if (world_.swarm().disturbed == Disturbed::follower) victim_ = disturbed_follower(world_.swarm());
  world_.on_step.listen([this](const Machine& machine) { watch_step(machine); });
  tick();
  if (has_balancer()) balancer_.start([this] { return is_ticking_; });
}

// A checkpoint can shrink the reported size at once, while the drain goes on until the WAL
// restarts. So the size is watched at every step.
void ServiceOracle::watch_step(const Machine& machine) {
  const node::Node& node = machine.node();
  const std::uint64_t wal_bytes = node.wal_bytes();
  if (is_healthy(machine.number()) && wal_bytes >= world_.swarm().node.wal_bytes_max / 2)
    may_drain_until_ = world_.now() + kWalDrainLimit;
  const raft::Core& core = node.core();
  late_commits_.observe(
      world_.now(),
      {.machine = machine.number(),
       .leads_in = core.role() == raft::Role::leader ? std::optional(core.term()) : std::nullopt,
       .last = core.last_index(),
       .applied = node.applied(),
       .wal_bytes = wal_bytes});
}

std::size_t ServiceOracle::draw_healthy(Rng& rng) {
  if (has_balancer()) return balancer_.next();
  const std::size_t machine = rng.below(world_.size() - (victim_ ? 1 : 0));
  return victim_ && machine >= *victim_ ? machine + 1 : machine;
}

void ServiceOracle::send(std::size_t machine, ProbeRequest probe, Done done) {
  const std::uint64_t id = ++last_call_;
  api::Request request = std::exchange(probe.request, {});
  probe.is_judged = probe.is_judged && is_healthy(machine);
  Call call{.machine = machine,
            .start = world_.machine(machine).starts(),
            .probe = std::move(probe),
            .done = std::move(done),
            .sent = world_.now()};
  if (failover_) call.failover = failover_->limit;
  // A transfer of leadership has no split votes, and may happen at any time of a rolling restart.
  if (has_balancer()) call.failover = failover_limit(world_.swarm(), 0);
  calls_.emplace(id, std::move(call));
  world_.clients().send(machine, std::move(request), kProbeTimeout,
                        [this, id](const Exchange& exchange) { finish(id, exchange); });
}

void ServiceOracle::finish(std::uint64_t id, const Exchange& exchange) {
  if (!calls_.contains(id)) return;  // Its connection was reset.
  watch_leader();
  const Call call = std::move(calls_.extract(id).mapped());
  const api::Response& response = exchange.response;
  const bool has_error = response.body.starts_with('{') && response.body.contains("error\"");
  const bool has_succeeded =
      exchange.fate == Fate::answered && response.status == 200 && !has_error;
  // A leader trusts only the reservations of keys that its predecessor has confirmed.
  const bool has_missed_a_leader =
      world_.swarm().concurrent_transactions && call.probe.leaders_before &&
      world_.raft_oracle().leaders().size() >= *call.probe.leaders_before + 2 &&
      response.body.contains("SQLITE_BUSY_SNAPSHOT");
  const bool may_fail = call.met_long_outage || has_missed_a_leader ||
                        (call.failover && call.probe.has_large_result) ||
                        (call.probe.locked_keys &&
                         has_lost_keys_for_a_cause(world_, *call.probe.locked_keys, response.body));
  // Other writes have run before a COMMIT whose node could not send it again in time.
  const bool has_come_late = call.probe.commits &&
                             response.body.contains("has changed what it had seen") &&
                             late_commits_.has_missed_takeover(call.machine, call.sent) &&
                             excluded("commits that miss a takeover during a WAL drain");
  // A healthy node may fail a request after a long time without a leader, or if its result is
  // large. A locking transaction that has generated keys may conflict if its client stalled in a
  // rolling restart, if an insert before it was lost, or if it had skipped reserved keys. In
  // concurrent mode, so may any transaction with keys if the leader changed twice between two of
  // its responses.
  const bool is_judged = call.probe.is_judged && !has_come_late &&
                         !(may_fail && excluded("documented failures in a failover"));
  if (call.probe.is_judged) {
    world_.violations().judged(blockers_.has_transaction(call.blockers) ? kBlocked : kDelayed);
    judge_delay(call);
  }
  if (is_judged) {
    const Rule rule = has_balancer()                 ? kStopFailedRequest
                      : call.probe.is_in_transaction ? kTransactionFailed
                                                     : kRefused;
    world_.violations().judged(rule);
    if (!has_succeeded) report_failure(rule, call, exchange);
  }
  call.done({.exchange = exchange, .has_succeeded = has_succeeded, .is_judged = is_judged});
}

// The simulated network does not tell a client that the process at the other end has died. A
// response that was sent just before that has until the next look to arrive.
void ServiceOracle::reset_lost_connections() {
  std::vector<std::uint64_t> lost;
  for (auto& [id, call] : calls_) {
    const Machine& machine = world_.machine(call.machine);
    if (call.has_lost_process) lost.push_back(id);
    call.has_lost_process = !machine.alive() || machine.starts() != call.start;
  }
  for (const std::uint64_t id : lost) finish(id, {});
}

void ServiceOracle::tick() {
  look();
  is_ticking_ = world_.now() < until_ || !calls_.empty() || failover_ || open_operations_ > 0;
  if (is_ticking_) world_.queue().after(kLookInterval, [this] { tick(); });
}

void ServiceOracle::look() {
  watch_leader();
  reset_lost_connections();
  watch_wal();
  const bool may_drain = world_.now() < may_drain_until_;
  const Blockers::Ids running = blockers_.look(kLookInterval, victim_);
  if (failover_) {
    failover_->met_drain = failover_->met_drain || may_drain;
    failover_->blockers.insert(running.begin(), running.end());
    watch_failover();
  }
  for (auto& [id, call] : calls_) {
    call.met_drain = call.met_drain || may_drain;
    for (const std::size_t blocker : running)
      if (call.probe.writes || (call.probe.is_strong_read && !blockers_.has_transaction({blocker})))
        call.blockers.insert(blocker);
    judge_delay(call);
  }
}

bool ServiceOracle::is_lost(std::size_t leader) const {
  const Machine& machine = world_.machine(leader);
  std::size_t reached = 0;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != leader && !world_.network().is_cut(leader, i)) ++reached;
  return !machine.running() || machine.paused() || machine.stopping() || reached == 0;
}

void ServiceOracle::watch_leader() {
  if (failover_ || has_balancer()) return;
  const Machine& leader = world_.machine(leader_);
  if (is_lost(leader_) && world_.swarm().disturbed == Disturbed::leader) return begin_failover();
  world_.violations().judged(kNeedlessElection);
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!is_healthy(i) || !machine.running()) continue;
    const raft::Core& core = machine.node().core();
    // Late heartbeats cause an election only by chance, so they are reported before that.
    const Duration silence =
        i == leader_
            ? Duration()
            : machine.clock().now() - core.leader_contact().value_or(machine.clock().now());
    if (silence > kMissedHeartbeatsMax * world_.swarm().node.raft.heartbeat_interval)
      world_.violations().report(world_.now(), kNeedlessElection,
                                 fmt::format("{} has not heard from the healthy leader {} for {} "
                                             "ms, which is more than {} heartbeat intervals",
                                             machine.name(), leader.name(),
                                             silence / milliseconds(1), kMissedHeartbeatsMax));
    if (core.term() == term_ && core.leader() && core.leader()->value == leader.name()) continue;
    world_.violations().report(
        world_.now(), kNeedlessElection,
        fmt::format("{} is in term {} with {} as leader, although no fault has hit it or {}, the "
                    "leader of term {}",
                    machine.name(), core.term().value,
                    core.leader() ? core.leader()->value : "no node", leader.name(), term_.value));
  }
}

void ServiceOracle::begin_failover() {
  victim_ = leader_;
  failover_ = {.since = world_.now(), .term = term_};
  if (world_.machine(leader_).stopping()) failover_->stop_time = kStopQuietWait;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (is_healthy(i)) failover_->waiting.insert(i);
  for (auto& [id, call] : calls_)
    if (!is_healthy(call.machine)) call.probe.is_judged = false;
  watch_failover();
}

// A failover is over when every other node has acknowledged a write that was sent after the loss.
void ServiceOracle::watch_failover() {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (is_healthy(i) && world_.machine(i).running())
      term_ = std::max(term_, world_.machine(i).node().core().term());
  const std::uint64_t elections = std::max<std::uint64_t>(term_.value - failover_->term.value, 1);
  const auto splits = static_cast<int>(std::min(elections - 1, kSplitVotesMax));
  failover_->limit = failover_limit(world_.swarm(), splits);
  for (auto& [id, call] : calls_) call.failover = failover_->limit;
  world_.violations().judged(kSlowFailover);
  if (failover_->waiting.empty()) {
    leader_ = world_.leader().value_or(leader_);
    if (victim_ == leader_) victim_.reset();  // It was back before the votes were decided.
    return failover_.reset();
  }
  // A slow transaction can keep the writes waiting until the next fault hits the new leader.
  if (failover_->successor && is_lost(*failover_->successor)) {
    leader_ = *failover_->successor;
    return begin_failover();
  }
  const auto leader = world_.leader();
  const bool is_elected = leader && world_.machine(*leader).node().core().term() > failover_->term;
  if (is_elected) failover_->successor = leader;
  Duration limit = failover_->stop_time + failover_->limit + undisturbed_limit(world_.swarm());
  if (is_elected && failover_->met_drain) limit += kWalDrainLimit;
  if (is_elected) limit += blockers_.allowance(failover_->blockers);
  const Duration elapsed = world_.now() - failover_->since;
  if (elapsed > limit)
    return world_.violations().report(
        world_.now(), kSlowFailover,
        fmt::format("{} has acknowledged no write since the leader {} was lost at {} s; the limit "
                    "after {} split votes is {} ms",
                    world_.machine(*failover_->waiting.begin()).name(),
                    world_.machine(leader_).name(), seconds_text(failover_->since), splits,
                    limit / milliseconds(1)));
  if (is_elected) return send_failover_writes();
  if (elapsed + kLookInterval < kLeaderlessLimit) return;
  for (auto& [id, call] : calls_) call.met_long_outage = true;
}

void ServiceOracle::send_failover_writes() {
  for (const std::size_t machine : failover_->waiting) {
    const auto is_asked = [machine](const auto& each) {
      return each.second.machine == machine && each.second.probe.name == "failover write";
    };
    if (std::ranges::any_of(calls_, is_asked)) continue;
    send(machine,
         {.name = "failover write",
          .request = http_request("POST", "/db/execute", R"(["DELETE FROM noise WHERE 0"])"),
          .writes = true},
         [this, machine](const ProbeResult& result) {
           if (result.has_succeeded && failover_) failover_->waiting.erase(machine);
         });
  }
}

// Reads of less than a second keep the WAL below its limit, and writes wait at twice the limit. The
// transaction that crosses either size can have every page of the database.
void ServiceOracle::watch_wal() {
  const std::uint64_t limit = world_.swarm().node.wal_bytes_max;
  const std::uint64_t bound = world_.swarm().disturbed == Disturbed::nothing ? limit : 2 * limit;
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if (!is_healthy(i) || !world_.machine(i).running()) continue;
    world_.violations().judged(kWalTooLarge);
    if (world_.machine(i).node().wal_bytes() <= bound) continue;
    const node::NodeStatus status = world_.machine(i).node().status();
    if (status.wal_bytes <= bound + status.pages * kWalFrameBytes) continue;
    world_.violations().report(
        world_.now(), kWalTooLarge,
        fmt::format("{} has a WAL of {} bytes; expected at most {} and one transaction of {} pages",
                    world_.machine(i).name(), status.wal_bytes, bound, status.pages));
  }
}

void ServiceOracle::judge_delay(const Call& call) {
  Duration limit = undisturbed_limit(world_.swarm()) + call.probe.own_time +
                   call.failover.value_or(Duration()) + blockers_.allowance(call.blockers);
  if (call.met_drain) limit += kWalDrainLimit;
  if (!call.probe.is_judged || world_.now() - call.sent <= limit) return;
  world_.violations().report(
      world_.now(), blockers_.has_transaction(call.blockers) ? kBlocked : kDelayed,
      fmt::format("a {} sent to {} at {} s has had no response for more than {} ms. That limit "
                  "allows {} ms for {} other clients that had the writer{}{}",
                  call.probe.name, world_.machine(call.machine).name(), seconds_text(call.sent),
                  limit / milliseconds(1), blockers_.allowance(call.blockers) / milliseconds(1),
                  call.blockers.size(), call.met_drain ? ", a WAL drain" : "",
                  call.failover ? ", a failover" : ""));
}

void ServiceOracle::report_failure(PlacedRule rule, const Call& call, const Exchange& exchange) {
  const api::Response& response = exchange.response;
  // A baton comes first, and says nothing.
  const std::size_t results = response.body.find("\"results\"");
  const std::string body = response.body.substr(results == std::string::npos ? 0 : results);
  world_.violations().report(
      world_.now(), rule,
      fmt::format("a {} sent to {} at {} s got {}", call.probe.name,
                  world_.machine(call.machine).name(), seconds_text(call.sent),
                  exchange.fate == Fate::answered
                      ? fmt::format("HTTP {}: {:.300}", response.status, body)
                      : "a refused or broken connection"));
}

}  // namespace lockstep::sim
