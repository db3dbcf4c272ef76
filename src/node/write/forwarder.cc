#include "node/write/forwarder.h"

#include <utility>

#include "base/bugs.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "node/common/fail_all.h"
#include "node/write/forward_reports.h"

namespace lockstep::node {
namespace {

// So much later than here the leader hears that a client has gone.
constexpr Duration kForwardSweepInterval = milliseconds(25);
// A request is cancelled if the node that forwarded it has not answered the leader for this long.
constexpr Tunable<Duration> kSenderGoneAfter{"forward_sender_timeout", seconds(5)};
constexpr Tunable<std::size_t> kPendingMax{"forwarded_requests_max", 65'536};
// An attempt without a reply for this long may have been lost.
constexpr Tunable<Duration> kAttemptPatience{"attempt_settle_delay", milliseconds(250)};

AttemptFn expecting_reply(ForwardFn done) {
  return [done = std::move(done)](AttemptOutcome outcome) mutable {
    if (!outcome) return done(std::unexpected(std::move(outcome).error()));
    done(std::get<wire::ForwardReply>(std::move(*outcome)));
  };
}

}  // namespace

// An id is the run and a counter: a late reply to an earlier run of this node pairs with nothing.
Forwarder::Forwarder(env::Env env, NodeId self, std::uint32_t run, Term started_in,
                     Consensus& consensus)
    : env_(env),
      self_(std::move(self)),
      started_in_(started_in),
      consensus_(consensus),
      last_id_(std::uint64_t{run} << 32),
      last_long_id_(std::uint64_t{~run} << 32),
      sweeper_(env, kForwardSweepInterval, [this] { sweep(); }),
      reporter_(env, kReportInterval(), [this] { report_served(); }) {}

void Forwarder::forward(wire::Forward request, Duration timeout, ForwardLimit limit,
                        std::shared_ptr<sql::Demand> demand, ForwardFn done) {
  request.kind = wire::ForwardKind::once;
  send_to_leader(std::move(request),
                 {.timeout = timeout, .limit = limit, .demand = std::move(demand)},
                 expecting_reply(std::move(done)));
}

void Forwarder::forward_to(const NodeId& owner, wire::Forward request, Duration timeout,
                           std::shared_ptr<sql::Demand> demand, ForwardFn done) {
  if (owner == self_ || consensus_.core().membership().find(owner) == nullptr ||
      consensus_.cluster_version() < wire::kAttemptsVersion)
    return done(fail(Errc::not_found, "the node that has the stream cannot be reached"));
  request.kind = wire::ForwardKind::to_owner;
  send(owner, std::move(request), {.timeout = timeout, .demand = std::move(demand)},
       expecting_reply(std::move(done)));
}

void Forwarder::attempt(wire::Forward request, AttemptTerms terms, AttemptFn done) {
  if (consensus_.cluster_version() < wire::kAttemptsVersion)
    return done(fail(Errc::not_leader, "not leader"));
  send_to_leader(std::move(request), std::move(terms), std::move(done));
}

void Forwarder::send_to_leader(wire::Forward request, AttemptTerms terms, AttemptFn done) {
  const auto leader = consensus_.core().leader();
  if (!leader || consensus_.address_of(*leader).empty())
    return done(fail(Errc::no_leader, "leader not found"));
  if (*leader == self_) return done(fail(Errc::not_leader, "this node is the leader"));
  send(*leader, std::move(request), std::move(terms), std::move(done));
}

void Forwarder::send(const NodeId& to, wire::Forward request, AttemptTerms terms, AttemptFn done) {
  if (pending_.size() >= kPendingMax())
    return done(fail(Errc::busy, "too many forwarded requests"));
  const bool is_long = consensus_.freight().takes(to, wire::Track::requests, request.body.size());
  request.id = ++(is_long ? last_long_id_ : last_id_);
  request.term = consensus_.core().term();
  const TimePoint now = env_.clock.now();
  Pending pending{
      .to = to,
      .kind = request.kind,
      .term = request.term,
      .deadline = now + terms.timeout,
      .extension = terms.limit == ForwardLimit::silence ? terms.timeout : Duration::zero(),
      .demand = std::move(terms.demand),
      .done = std::move(done)};
  if (request.attempt())
    pending.settlement =
        Settlement{.may_commit = terms.may_commit, .ask_at = now + kAttemptPatience()};
  pending_.emplace(request.id, std::move(pending));
  consensus_.post(to, std::move(request));
  sweeper_.start();
}

void Forwarder::on_reply(const NodeId& from, wire::ForwardReply reply) {
  const auto found = pending_.find(reply.id);
  if (found == pending_.end()) {
    // This node has restarted or given up on the request, or the reply is doubled.
    if (reply.status == wire::kStillRunning) consensus_.post(from, wire::ForwardDrop{reply.id});
    return;
  }
  Pending& pending = found->second;
  if (reply.status == wire::kStillRunning) {
    if (pending.extension > Duration::zero())
      pending.deadline = env_.clock.now() + pending.extension;
    pending.is_dropped = false;  // If a ForwardDrop was sent, it may have been lost.
    return;
  }
  if (reply.status == wire::kUndecided && pending.settlement) {
    pending.settlement->has_no_reply = true;
    return;
  }
  AttemptFn done = std::move(pending.done);
  pending_.erase(found);
  if (reply.not_leader) return done(fail(Errc::not_leader, "not leader"));
  done(std::move(reply));
}

bool Forwarder::leads_in(Term term) const {
  return consensus_.core().role() == raft::Role::leader && consensus_.core().term() == term;
}

void Forwarder::on_request(const NodeId& from, wire::Forward request, const ServeForwardFn& serve) {
  const std::uint64_t id = request.id;
  const bool again = !seen_.first_time(from, id) && !LOCKSTEP_BUG(doubled_forward_served);
  // A copy from a term that this run did not witness whole may have been executed before a restart.
  // A stream does not outlive a restart, so that cannot harm a request for its owner.
  if (again) {
    if (leads_in(request.term) && request.kind != wire::ForwardKind::to_owner)
      LOCKSTEP_DEFENCE(duplicate_forward_dropped);
    return;
  }
  if (request.term <= started_in_ && request.kind != wire::ForwardKind::to_owner) return;
  if (request.attempt() && !leads_in(request.term) && !LOCKSTEP_BUG(attempt_term_ignored)) {
    if (consensus_.core().role() == raft::Role::leader)
      LOCKSTEP_DEFENCE(attempt_of_old_term_refused);
    wire::ForwardReply refusal;
    refusal.id = id;
    refusal.not_leader = true;
    return consensus_.post(from, std::move(refusal));
  }
  request.sender = hash64(from.value);
  const auto demand = std::make_shared<sql::Demand>();
  served_.emplace(std::pair(from, id), Served{.demand = demand});
  reporter_.start();
  serve(std::move(request), demand, life_.guard([this, from, id](wire::ForwardReply reply) {
    served_.erase({from, id});
    reply.id = id;
    consensus_.post(from, std::move(reply));
  }));
}

void Forwarder::on_drop(const NodeId& from, const wire::ForwardDrop& drop) {
  const auto found = served_.find({from, drop.id});
  if (found != served_.end()) found->second.demand->end();
}

void Forwarder::report_served() {
  if (served_.empty()) reporter_.stop();
  for (auto& [key, served] : served_) {
    if (!std::exchange(served.is_slow, true)) continue;
    const auto contact = consensus_.core().last_contact(key.first);
    if (contact && env_.clock.now() - *contact >= kSenderGoneAfter()) served.demand->end();
    report_running(key.first, key.second);
  }
}

void Forwarder::report_running(const NodeId& to, std::uint64_t id) {
  wire::ForwardReply report;
  report.id = id;
  report.status = wire::kStillRunning;
  consensus_.post(to, std::move(report));
}

std::optional<Duration> Forwarder::leaderless_for() const {
  const raft::Core& core = consensus_.core();
  if (core.leader()) {
    // A voter forgets a silent leader when it begins an election. A read replica never does that.
    const Duration silence = env_.clock.now() - core.leader_contact().value_or(env_.clock.now());
    if (silence < kLeaderWait || core.membership().is_voter(self_)) return std::nullopt;
    return silence;
  }
  if (!has_known_leader_) return Duration::max();
  return leader_lost_at_ ? env_.clock.now() - *leader_lost_at_ : Duration::zero();
}

void Forwarder::status_changed() {
  if (!consensus_.core().leader()) {
    if (!leader_lost_at_) leader_lost_at_ = env_.clock.now();
    return;
  }
  has_known_leader_ = true;
  leader_lost_at_.reset();
  const Term term = consensus_.core().term();
  std::vector<AttemptFn> undecided;
  for (auto it = pending_.begin(); it != pending_.end();) {
    if (it->second.term == term || it->second.kind != wire::ForwardKind::once) {
      ++it;
      continue;
    }
    undecided.push_back(std::move(it->second.done));
    it = pending_.erase(it);
  }
  if (!pending_.empty()) sweeper_.poke();
  fail_all(env_.turns, life_, std::move(undecided),
           {Errc::unknown, "leadership lost while committing log"});
}

void Forwarder::sweep() {
  settle_attempts();
  const TimePoint now = env_.clock.now();
  const raft::Core& core = consensus_.core();
  std::vector<AttemptFn> late;
  for (auto it = pending_.begin(); it != pending_.end();) {
    Pending& each = it->second;
    const bool is_unwanted = each.demand && each.demand->has_ended();
    const bool is_served =
        each.kind == wire::ForwardKind::to_owner || (core.leader() && each.term == core.term());
    if (is_unwanted && is_served && !std::exchange(each.is_dropped, true))
      consensus_.post(each.to, wire::ForwardDrop{it->first});
    // Without a leader it would keep its client's connection for as long as that has asked to wait.
    if (each.deadline > now &&
        (is_served || !is_unwanted || each.kind == wire::ForwardKind::step)) {
      ++it;
      continue;
    }
    late.push_back(std::move(it->second.done));
    it = pending_.erase(it);
  }
  if (pending_.empty()) sweeper_.stop();
  fail_all(env_.turns, life_, std::move(late),
           {Errc::timeout, "timed out waiting for the leader's response"});
}

}  // namespace lockstep::node
