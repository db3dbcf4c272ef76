#include "node/write/forwarder.h"

#include <utility>

#include "base/bugs.h"
#include "node/common/fail_all.h"

namespace lockstep::node {
namespace {

// So much later than here the leader hears that a client has gone.
constexpr Duration kForwardSweepInterval = milliseconds(25);
constexpr Duration kReportInterval = seconds(1);
// A request is cancelled if the node that forwarded it has not answered the leader for this long.
constexpr Duration kSenderGoneAfter = seconds(5);
constexpr std::size_t kPendingMax = 65'536;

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
      reporter_(env, kReportInterval, [this] { report_served(); }) {}

void Forwarder::forward(wire::Forward request, Duration timeout, ForwardLimit limit,
                        std::shared_ptr<sql::Demand> demand, ForwardFn done) {
  const auto leader = consensus_.core().leader();
  if (!leader || consensus_.address_of(*leader).empty())
    return done(fail(Errc::no_leader, "leader not found"));
  if (*leader == self_) return done(fail(Errc::not_leader, "this node is the leader"));
  if (pending_.size() >= kPendingMax) return done(fail(Errc::busy, "too many forwarded requests"));
  const bool is_long =
      consensus_.freight().takes(*leader, wire::Track::requests, request.body.size());
  request.id = ++(is_long ? last_long_id_ : last_id_);
  request.term = consensus_.core().term();
  pending_.emplace(request.id,
                   Pending{.term = request.term,
                           .deadline = env_.clock.now() + timeout,
                           .extension = limit == ForwardLimit::silence ? timeout : Duration::zero(),
                           .demand = std::move(demand),
                           .done = std::move(done)});
  consensus_.post(*leader, std::move(request));
  sweeper_.start();
}

void Forwarder::on_reply(wire::ForwardReply reply) {
  if (reply.status == wire::kStillRunning) {
    const auto found = pending_.find(reply.id);
    if (found == pending_.end()) {
      // This node has restarted, or has given up on the request.
      const auto& leader = consensus_.core().leader();
      if (leader && *leader != self_) consensus_.post(*leader, wire::ForwardDrop{reply.id});
      return;
    }
    Pending& pending = found->second;
    if (pending.extension > Duration::zero())
      pending.deadline = env_.clock.now() + pending.extension;
    pending.is_dropped = false;  // If a ForwardDrop was sent, it may have been lost.
    return;
  }
  auto node = pending_.extract(reply.id);
  if (node.empty()) return;  // Legal: doubled, or answered "unknown" meanwhile.
  auto& done = node.mapped().done;
  if (reply.not_leader) return done(fail(Errc::not_leader, "not leader"));
  done(std::move(reply));
}

void Forwarder::on_request(const NodeId& from, wire::Forward request, const ServeForwardFn& serve) {
  const std::uint64_t id = request.id;
  // A copy from a term that this run did not witness whole may have been executed before a restart.
  const bool again = !seen_.first_time(from, id) && !LOCKSTEP_BUG(doubled_forward_served);
  if (request.term <= started_in_ || again) return;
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
    if (contact && env_.clock.now() - *contact >= kSenderGoneAfter) served.demand->end();
    wire::ForwardReply report;
    report.id = key.second;
    report.status = wire::kStillRunning;
    consensus_.post(key.first, std::move(report));
  }
}

void Forwarder::status_changed() {
  if (!consensus_.core().leader()) return;
  const Term term = consensus_.core().term();
  std::vector<ForwardFn> undecided;
  for (auto it = pending_.begin(); it != pending_.end();) {
    if (it->second.term == term) {
      ++it;
      continue;
    }
    undecided.push_back(std::move(it->second.done));
    it = pending_.erase(it);
  }
  fail_all(env_.turns, life_, std::move(undecided),
           {Errc::unknown, "leadership lost while committing log"});
}

void Forwarder::sweep() {
  const TimePoint now = env_.clock.now();
  std::vector<ForwardFn> late;
  for (auto it = pending_.begin(); it != pending_.end();) {
    Pending& each = it->second;
    const bool is_unwanted = each.demand && each.demand->has_ended();
    const auto& leader = consensus_.core().leader();
    const bool is_served = leader && each.term == consensus_.core().term();
    if (is_unwanted && is_served && !std::exchange(each.is_dropped, true))
      consensus_.post(*leader, wire::ForwardDrop{it->first});
    // Without a leader it would keep its client's connection for as long as that has asked to wait.
    if (each.deadline > now && (is_served || !is_unwanted)) {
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
