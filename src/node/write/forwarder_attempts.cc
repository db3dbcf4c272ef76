// How the Forwarder learns the outcome of an attempt that has no reply.
#include <utility>
#include <vector>

#include "base/bugs.h"
#include "base/duration.h"
#include "base/hash.h"
#include "base/instruments.h"
#include "env/slices.h"
#include "node/write/forwarder.h"
#include "wire/page_entry.h"

namespace lockstep::node {
namespace {

constexpr Tunable<Duration> kSettleInterval{"attempt_settle_interval", milliseconds(250)};
// How long after its receipt a reply is still expected, if the receipt has the result and if not.
constexpr Tunable<Duration> kReplyGrace{"receipt_reply_wait", milliseconds(250)};
constexpr Tunable<Duration> kLongReplyGrace{"empty_receipt_reply_wait", seconds(1)};

}  // namespace

void Forwarder::committed(std::span<const raft::Entry> entries) {
  const Term previous = committed_.term;
  committed_ = {entries.back().index, entries.back().term};
  if (pending_.empty()) return;
  const std::uint64_t self = hash64(self_.value);
  for (const raft::Entry& entry : entries) {
    if (entry.kind != raft::EntryKind::pages) continue;
    for (wire::Receipt& receipt : wire::decode_receipts(wire::receipts_in(entry.payload.view()))) {
      const auto found = receipt.sender == self ? pending_.find(receipt.request) : pending_.end();
      if (found == pending_.end()) continue;
      std::optional<Settlement>& settlement = found->second.settlement;
      if (!settlement || settlement->committed) continue;
      if (LOCKSTEP_BUG(commit_sent_again_blindly) && found->second.kind == wire::ForwardKind::step)
        continue;
      settlement->committed = {.index = entry.index, .result = std::move(receipt.result)};
      settlement->committed_at = env_.clock.now();
    }
  }
  if (committed_.term != previous) sweeper_.poke();
}

void Forwarder::on_settle_request(const NodeId& from, const wire::SettleRequest& request) {
  if (served_.contains({from, request.id}) ||
      consensus_.freight().carries(from, wire::Track::requests, request.id))
    return report_running(from, request.id);
  // A restarted leader knows the cluster version only after its first commit. The sender asks
  // again.
  if (!leads_in(request.term) || consensus_.cluster_version() < wire::kAttemptsVersion) return;
  // A copy that is still under way will be taken for a duplicate.
  seen_.first_time(from, request.id);
  consensus_.post(from,
                  wire::SettleReply{.id = request.id, .last = consensus_.core().last_index()});
}

void Forwarder::on_settle_reply(const wire::SettleReply& reply) {
  const auto found = pending_.find(reply.id);
  if (found == pending_.end()) return;
  std::optional<Settlement>& settlement = found->second.settlement;
  if (!settlement || settlement->last) return;
  settlement->last = reply.last;
  settlement->has_no_reply = true;
  sweeper_.poke();
}

void Forwarder::ask_to_settle(std::uint64_t id, Pending& pending) {
  Settlement& settlement = *pending.settlement;
  const TimePoint now = env_.clock.now();
  if (settlement.last || now < settlement.ask_at || pending.term != consensus_.core().term())
    return;
  settlement.ask_at = now + kSettleInterval();
  // The question would overtake a long request, which then could never arrive.
  if (consensus_.freight().carries(pending.to, wire::Track::requests, id)) return;
  consensus_.post(pending.to, wire::SettleRequest{.id = id, .term = pending.term});
}

std::optional<AttemptOutcome> Forwarder::outcome_of(const Pending& pending) const {
  const Settlement& settlement = *pending.settlement;
  const raft::Core& core = consensus_.core();
  const bool is_cut_off = settlement.has_no_reply || (core.leader() && core.term() != pending.term);
  const bool is_leaderless = leaderless_for() >= kLeaderWait;
  if (settlement.committed) {
    const Duration waited = env_.clock.now() - settlement.committed_at;
    const bool is_due = settlement.committed->result
                            ? is_cut_off || waited >= kReplyGrace()
                            : is_leaderless || (is_cut_off && waited >= kLongReplyGrace());
    if (!is_due) return std::nullopt;
    if (is_cut_off) LOCKSTEP_DEFENCE(commit_known_by_receipt);
    return *settlement.committed;
  }
  const bool is_past =
      committed_.term > pending.term || (settlement.last && committed_.index >= *settlement.last);
  if (settlement.may_commit ? is_past : is_cut_off)
    return fail(Errc::refused, "the leader did not respond, and the request had no effect");
  if (!is_leaderless) return std::nullopt;
  return fail(settlement.may_commit ? Errc::unknown : Errc::no_leader,
              settlement.may_commit ? "leadership lost while committing log" : "leader not found");
}

void Forwarder::settle_attempts() {
  struct Settled {
    AttemptFn done;
    AttemptOutcome outcome;
  };
  std::vector<Settled> settled;
  for (auto next = pending_.begin(); next != pending_.end();) {
    const auto at = next++;
    if (!at->second.settlement) continue;
    if (auto outcome = outcome_of(at->second)) {
      settled.push_back({.done = std::move(at->second.done), .outcome = std::move(*outcome)});
      pending_.erase(at);
    } else {
      ask_to_settle(at->first, at->second);
    }
  }
  if (settled.empty()) return;
  env::in_slices(env_.turns, std::move(settled),
                 life_.guard([](Settled each) { each.done(std::move(each.outcome)); }));
}

}  // namespace lockstep::node
