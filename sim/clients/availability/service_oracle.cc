#include "sim/clients/availability/service_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "sim/clients/availability/limits.h"
#include "sim/world/availability.h"

namespace lockstep::sim {
namespace {

constexpr Rule kNeedlessElection{"election without a cause"};
constexpr Rule kRefused{"healthy request failed"};
constexpr Rule kDelayed{"healthy request delayed"};
constexpr Rule kSlowFailover{"failover too slow"};
constexpr Rule kWalTooLarge{"WAL exceeds its limit"};
constexpr Duration kLookInterval = milliseconds(20);
constexpr Duration kProbeTimeout = seconds(120);
constexpr std::uint64_t kWalFrameBytes = 4096 + 24;
constexpr std::string_view kBlockerComment = "/* blocker ";

}  // namespace

api::Request json_post(std::string target, std::string body) {
  return {.method = "POST",
          .target = std::move(target),
          .headers = {{"content-type", "application/json"}},
          .body = std::move(body)};
}

void ServiceOracle::start(TimePoint until) {
  until_ = until;
  leader_ = world_.leader().value();
  term_ = world_.machine(leader_).node().core().term();
  if (world_.swarm().disturbed == Disturbed::follower) victim_ = disturbed_follower(world_.swarm());
  // A checkpoint can shrink the reported size at once, while the drain goes on until the WAL
  // restarts. So the size is watched at every step.
  world_.step_watchers.emplace_back([this](const Machine& machine) {
    if (is_healthy(machine.number()) &&
        machine.node().status().wal_bytes >= world_.swarm().node.wal_bytes_max / 2)
      may_drain_until_ = world_.now() + kWalDrainLimit;
  });
  tick();
}

std::size_t ServiceOracle::draw_healthy(Rng& rng) const {
  const std::size_t machine = rng.below(world_.size() - (victim_ ? 1 : 0));
  return victim_ && machine >= *victim_ ? machine + 1 : machine;
}

std::string ServiceOracle::allow_blocking(Duration limit, bool is_transaction) {
  blockers_.push_back({.limit = limit, .is_transaction = is_transaction});
  return fmt::format("{}{} */", kBlockerComment, blockers_.size() - 1);
}

void ServiceOracle::send(std::size_t machine, ProbeRequest probe, std::function<void(bool)> done) {
  const std::uint64_t id = ++last_call_;
  calls_.emplace(id, Call{.machine = machine,
                          .name = std::move(probe.name),
                          .writes = probe.writes,
                          .is_strong_read = probe.is_strong_read,
                          .sent = world_.now(),
                          .limit = undisturbed_limit(world_.swarm()) + probe.own_time,
                          .is_judged = is_healthy(machine)});
  if (failover_) calls_.at(id).failover = failover_->limit;
  world_.clients().send(machine, std::move(probe.request), kProbeTimeout,
                        [this, id, done = std::move(done)](const Exchange& exchange) {
                          watch_leader();
                          done(judge_response(calls_.extract(id).mapped(), exchange));
                        });
}

void ServiceOracle::tick() {
  look();
  if (world_.now() < until_ || !calls_.empty() || failover_)
    world_.queue().after(kLookInterval, [this] { tick(); });
}

void ServiceOracle::look() {
  watch_leader();
  if (failover_) watch_failover();
  watch_wal();
  const bool may_drain = world_.now() < may_drain_until_;
  const std::set<std::size_t> blockers = running_blockers();
  for (auto& [id, call] : calls_) {
    call.met_drain = call.met_drain || may_drain;
    for (const std::size_t blocker : blockers)
      if (call.writes || (call.is_strong_read && !blockers_[blocker].is_transaction))
        call.blockers.insert(blocker);
    judge_delay(call);
  }
}

void ServiceOracle::watch_leader() {
  if (failover_) return;
  const Machine& leader = world_.machine(leader_);
  std::size_t reached = 0;
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (i != leader_ && !world_.network().is_cut(leader_, i)) ++reached;
  const bool is_lost = !leader.running() || leader.paused() || reached == 0;
  if (is_lost && world_.swarm().disturbed == Disturbed::leader) return begin_failover();
  world_.violations().judged(kNeedlessElection);
  for (std::size_t i = 0; i < world_.size(); ++i) {
    const Machine& machine = world_.machine(i);
    if (!is_healthy(i) || !machine.running()) continue;
    const raft::Core& core = machine.node().core();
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
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (is_healthy(i)) failover_->waiting.insert(i);
  for (auto& [id, call] : calls_) call.is_judged = call.is_judged && is_healthy(call.machine);
  watch_failover();
}

// A failover is over when every other node has acknowledged a write that was sent after the loss.
void ServiceOracle::watch_failover() {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (is_healthy(i) && world_.machine(i).running())
      term_ = std::max(term_, world_.machine(i).node().core().term());
  const std::uint64_t elections = std::max<std::uint64_t>(term_.value - failover_->term.value, 1);
  const auto splits = static_cast<int>(std::min(elections - 1, kSplitVotesMax));
  failover_->limit =
      (kFailoverTimeouts + splits * kSplitVoteTimeouts) * world_.swarm().node.raft.election_timeout;
  for (auto& [id, call] : calls_) call.failover = failover_->limit;
  world_.violations().judged(kSlowFailover);
  if (failover_->waiting.empty()) {
    leader_ = world_.leader().value_or(leader_);
    if (victim_ == leader_) victim_.reset();  // It was back before the votes were decided.
    return failover_.reset();
  }
  const Duration limit = failover_->limit + undisturbed_limit(world_.swarm());
  const bool may_drain =
      std::ranges::any_of(calls_, [](auto& each) { return each.second.met_drain; });
  const auto leader = world_.leader();
  const bool is_elected = leader && world_.machine(*leader).node().core().term() > failover_->term;
  if (world_.now() - failover_->since >
      limit + (is_elected && may_drain ? kWalDrainLimit : Duration()))
    return world_.violations().report(
        world_.now(), kSlowFailover,
        fmt::format("{} has acknowledged no write since the leader {} was lost at {} s; the limit "
                    "after {} split votes is {} ms",
                    world_.machine(*failover_->waiting.begin()).name(),
                    world_.machine(leader_).name(), seconds_text(failover_->since), splits,
                    limit / milliseconds(1)));
  if (!is_elected) return;
  for (const std::size_t machine : failover_->waiting) {
    const auto is_asked = [machine](const auto& each) {
      return each.second.machine == machine && each.second.name == "failover write";
    };
    if (std::ranges::any_of(calls_, is_asked)) continue;
    send(machine,
         {.name = "failover write",
          .request = json_post("/db/execute", R"(["DELETE FROM noise WHERE 0"])"),
          .writes = true},
         [this, machine](bool is_done) {
           if (is_done && failover_) failover_->waiting.erase(machine);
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
    const node::NodeStatus status = world_.machine(i).node().status();
    world_.violations().judged(kWalTooLarge);
    if (status.wal_bytes <= bound + status.pages * kWalFrameBytes) continue;
    world_.violations().report(
        world_.now(), kWalTooLarge,
        fmt::format("{} has a WAL of {} bytes; expected at most {} and one transaction of {} pages",
                    world_.machine(i).name(), status.wal_bytes, bound, status.pages));
  }
}

std::set<std::size_t> ServiceOracle::running_blockers() const {
  std::set<std::size_t> blockers;
  if (blockers_.empty() || !world_.machine(leader_).running()) return blockers;
  for (const node::RequestStatus& write : world_.machine(leader_).node().writes()) {
    const std::size_t at = write.sql.find(kBlockerComment);
    if (write.is_running && at != std::string::npos)
      blockers.insert(std::strtoull(&write.sql[at + kBlockerComment.size()], nullptr, 10));
  }
  return blockers;
}

void ServiceOracle::judge_delay(const Call& call) {
  Duration limit = call.limit + call.failover.value_or(Duration());
  if (call.met_drain) limit += kWalDrainLimit;
  for (const std::size_t blocker : call.blockers) limit += blockers_[blocker].limit;
  if (!call.is_judged || world_.now() - call.sent <= limit) return;
  world_.violations().report(
      world_.now(), kDelayed,
      fmt::format("a {} sent to {} at {} s has had no response for more than {} ms. That limit "
                  "allows for {} writes of faulty clients{}{}",
                  call.name, world_.machine(call.machine).name(), seconds_text(call.sent),
                  limit / milliseconds(1), call.blockers.size(),
                  call.met_drain ? ", a WAL drain" : "", call.failover ? ", a failover" : ""));
}

bool ServiceOracle::judge_response(const Call& call, const Exchange& exchange) {
  const api::Response& response = exchange.response;
  const bool has_error = response.body.starts_with('{') && response.body.contains("error\"");
  const bool is_done = exchange.fate == Fate::answered && response.status == 200 && !has_error;
  if (!call.is_judged) return is_done;
  world_.violations().judged(kDelayed);
  judge_delay(call);
  if (call.failover) return is_done;
  world_.violations().judged(kRefused);
  if (is_done) return true;
  world_.violations().report(
      world_.now(), kRefused,
      fmt::format("a {} sent to {} at {} s got {}", call.name, world_.machine(call.machine).name(),
                  seconds_text(call.sent),
                  exchange.fate == Fate::answered
                      ? fmt::format("HTTP {}: {:.300}", response.status, response.body)
                      : "a refused or broken connection"));
  return false;
}

}  // namespace lockstep::sim
