// How the StepServer issues tickets and decides on claims (docs/reference/claims.md).
//
// A claim only gives a new transaction the first place in the queue, and its old times and seeds.
// It never ends the old stream. The client's hashes and its idempotency key keep the data right.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/stream/step_server_guest.h"
#include "sql/stream/transaction_control.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

// A claim can overtake the last report of a node that has just died. A report that arrives within
// this time after the claim therefore does not show that its node is running.
constexpr Duration kReportInFlightMax = milliseconds(20);

// The cache can still have an entry that a snapshot has removed from the log.
std::optional<Term> term_at(const Consensus& consensus, LogIndex at) {
  if (const auto term = consensus.core().term_at(at)) return term;
  const auto cached = consensus.cache().get(at, 1);
  return cached ? std::optional(cached->front().term) : std::nullopt;
}

// A new leader gives the indexes of lost entries to its own, so the term counts too.
bool is_fresh(const Consensus& consensus, const DataChanges& changes, const Ticket& ticket) {
  const raft::Core& core = consensus.core();
  const auto is_later = [&](LogIndex at) {
    if (at > ticket.index) return true;
    return term_at(consensus, at).value_or(core.term()) > ticket.term &&
           !LOCKSTEP_BUG(claim_freshness_ignores_term);
  };
  for (LogIndex at = core.last_index(); at > LogIndex{} && is_later(at);
       at = LogIndex{at.value - 1})
    if (changes.may_be_in(at)) return false;
  return true;
}

std::string refusal_text(ClaimResult result) {
  const char* const cause =
      result == ClaimResult::stale ? "the database has changed since its ticket was issued"
      : result == ClaimResult::owner_alive
          ? "the node of its transaction is still running"
          : "its transaction has ended, is another user's, or was claimed before";
  return std::string("the claim was refused, and nothing has run, because ") + cause +
         "; continue with the transaction's baton";
}

}  // namespace

void StepServer::issue_ticket(const Guest& guest, StepReply& reply) const {
  const Transaction& transaction = *guest.transaction;
  if (!guest.running->terms.options.tickets || !reply.is_recorded || !transaction.is_locking ||
      transaction.is_exclusive || !transaction.in_transaction ||
      consensus_.cluster_version() < wire::kClaimsVersion)
    return;
  reply.shows_stamps = true;
  // It is false while the times in the record are outdated.
  if (reply.holds_writer || (guest.holds_writer() && LOCKSTEP_BUG(ticket_for_outdated_times)))
    reply.ticket =
        Ticket{.stream = guest.id, .owner = guest.owner, .term = *term_, .index = reply.seen};
}

// Returns ClaimResult::accepted if the state of the old stream lets the claim wait for the writer.
// Once `has_writer`, the old owner must also have been silent.
ClaimResult StepServer::judge_old_stream(const Guest& guest, bool has_writer) const {
  const Ticket& ticket = guest.transaction->claim->ticket;
  const auto has_same_claim = [&](const auto& entry) {
    const Guest& other = *entry.second;
    return &other != &guest && other.transaction && other.transaction->claim &&
           other.transaction->claim->ticket.stream == ticket.stream &&
           other.transaction->claim->queued_at.has_value();
  };
  if (!guest.transaction->is_locking || ticket.term > *term_ ||
      std::ranges::any_of(guests_, has_same_claim))
    return ClaimResult::not_open;
  const bool is_own = ticket.owner == self_ || ticket.owner == guest.owner;
  const auto found = guests_.find(ticket.stream);
  if (found == guests_.end()) {
    const bool has_ended = ticket.term == *term_ || is_own || reporters_.contains(ticket.owner);
    return has_ended && !LOCKSTEP_BUG(claim_revives_ended) ? ClaimResult::not_open
                                                           : ClaimResult::accepted;
  }
  const Guest& old = *found->second;
  if (old.failure && LOCKSTEP_BUG(claim_revives_ended)) return ClaimResult::accepted;
  if (old.owner != ticket.owner || old.user != guest.user || !old.transaction ||
      !old.transaction->in_transaction || old.recorded_step == 0 || (old.hold && old.hold->commits))
    return ClaimResult::not_open;
  const bool is_alive = is_own || (has_writer && !is_silent(old, env_.clock.now()));
  return is_alive && !LOCKSTEP_BUG(claim_displaces_live_stream) ? ClaimResult::owner_alive
                                                                : ClaimResult::accepted;
}

void StepServer::queue_claim(Guest& guest) {
  Claim& claim = *guest.transaction->claim;
  const ClaimResult result = is_fresh(consensus_, changes_, claim.ticket)
                                 ? judge_old_stream(guest, false)
                                 : ClaimResult::stale;
  if (result != ClaimResult::accepted) {
    refuse_claim(guest, result);
    return reply(guest, failed_step(*guest.failure));
  }
  claim.queued_at = env_.clock.now();
  acquire(guest, !LOCKSTEP_BUG(claim_waits_in_line));
  if (!LOCKSTEP_BUG(claim_displaces_live_stream)) return;
  if (const auto old = guests_.find(claim.ticket.stream);
      old != guests_.end() && old->second->holds_writer() && old->second->may_be_repeated())
    suspend(*old->second, Cause::fault);
}

// Other transactions may have committed while the claim waited. Its times would then precede
// theirs.
bool StepServer::accept_claim(Guest& guest) {
  if (const ClaimResult result = judge_old_stream(guest, true); result != ClaimResult::accepted) {
    refuse_claim(guest, result);
    return false;
  }
  Claim& claim = *guest.transaction->claim;
  claim.is_accepted = true;
  claim.keeps_times = (term_at(consensus_, claim.ticket.index) == claim.ticket.term &&
                       is_fresh(consensus_, changes_, claim.ticket)) ||
                      LOCKSTEP_BUG(claim_times_not_rechecked);
  if (!claim.keeps_times) LOCKSTEP_DEFENCE(claim_loses_old_times);
  ++claims_.at(std::to_underlying(ClaimResult::accepted));
  return true;
}

void StepServer::refuse_claim(Guest& guest, ClaimResult result) {
  if (result == ClaimResult::stale) LOCKSTEP_DEFENCE(stale_claim_refused);
  if (result == ClaimResult::owner_alive) LOCKSTEP_DEFENCE(claim_on_live_stream_refused);
  if (result == ClaimResult::not_open) LOCKSTEP_DEFENCE(claim_on_ended_stream_refused);
  ++claims_.at(std::to_underlying(result));
  abort(guest, {StreamError::Kind::claim_refused, refusal_text(result)});
}

// The owner has reported, so its transactions go on where they are.
void StepServer::refuse_claims_against(std::uint64_t owner) {
  if (LOCKSTEP_BUG(claim_displaces_live_stream)) return;
  const TimePoint now = env_.clock.now();
  for (const auto& [id, guest] : guests_) {
    if (!guest->hold || !guest->has_undecided_claim()) continue;
    const Claim& claim = *guest->transaction->claim;
    const bool may_be_overtaken = claim.queued_at && now - *claim.queued_at < kReportInFlightMax;
    if (claim.ticket.owner == owner && !may_be_overtaken)
      refuse_claim(*guest, ClaimResult::owner_alive);
  }
}

// The stamp of the statement that commits, and that of a key, also date the entry. So only the
// statements inside the transaction get the client's.
void StepServer::use_claimed_stamps(Guest& guest, sql::StreamWork& work) {
  const Transaction& transaction = *guest.transaction;
  Guest::Running& running = *guest.running;
  const bool is_claimed = transaction.claim && transaction.claim->is_accepted;
  if ((!is_claimed && !LOCKSTEP_BUG(stamp_without_claim)) || running.step.key ||
      !running.step.expects_transaction)
    return;
  const bool keeps_times =
      !is_claimed || (transaction.claim->keeps_times && transaction.times_valid_at);
  for (std::size_t i = 0; i < work.statements.size(); ++i) {
    sql::StreamStatement& statement = work.statements[i];
    const std::optional<wire::Stamp> old = wire::stamp_of(statement.command.view());
    if (!old || sql::is_transaction_word(sql::first_word(sql_of(statement.command)))) continue;
    statement.stamp.seed = old->seed;
    if (keeps_times && (old->now < statement.stamp.now || LOCKSTEP_BUG(claim_keeps_future_time)))
      statement.stamp.now = old->now;
    running.stamps.at(i) = statement.stamp;
  }
}

}  // namespace lockstep::node
