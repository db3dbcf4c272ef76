#include "sim/features/raft/conduct_oracle.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/log/log_format.h"

namespace lockstep::sim {
namespace {

raft::Position position_at(const raft::Core& core, LogIndex index) {
  return {index, core.term_at(index).value_or(Term{})};
}

bool holds_or_has_compacted(const raft::Core& core, raft::Position entry) {
  return core.term_at(entry.index) == entry.term || entry.index.next() < core.first_index();
}

}  // namespace

template <class... Values>
void ConductOracle::demand(bool holds, TimePoint now, PlacedRule rule, const Machine& machine,
                           fmt::format_string<const Values&...> otherwise,
                           const Values&... values) {
  violations_.judged(rule);
  if (holds) return;
  const raft::Core& core = machine.node().core();
  violations_.report(
      now, rule,
      fmt::format("{} (term {}, last log index {}) {}", machine.name(), core.term().value,
                  core.last_index().value, fmt::format(otherwise, values...)));
}

void ConductOracle::recovered(TimePoint now, const Machine& machine) {
  Seen& seen = seen_[machine.number()];
  const Seen before = std::exchange(seen, {});
  const raft::Core& core = machine.node().core();
  // An image takes the place of a log that does not lead to it.
  const bool has_image = core.first_index().prev() > before.applied;
  if (before.durable.index > LogIndex{} && !has_image)
    demand(holds_or_has_compacted(core, before.durable), now, "durable entry lost in a restart",
           machine, "restarted without entry {} (term {}), which it had treated as durable",
           before.durable.index.value, before.durable.term.value);
  for (LogIndex at = core.first_index().prev(); at <= core.last_index(); at = at.next())
    seen.written[at] = core.term_at(at).value_or(Term{});
}

void ConductOracle::stored(std::size_t number, const std::vector<raft::Position>& entries) {
  for (const raft::Position& entry : entries) seen_[number].written[entry.index] = entry.term;
}

void ConductOracle::writes(TimePoint now, const Machine& machine, std::string_view bytes) {
  if (bytes.starts_with(storage::kBatchMagic)) return;
  const auto header = storage::decode_segment_header(bytes);
  // Legal: the entry has left the log since this job was given.
  if (header && machine.node().core().term_at(header->previous.index) == header->previous.term)
    check_members(now, machine, header->previous.index, header->membership);
}

void ConductOracle::offers(TimePoint now, const Machine& machine, const wire::ImageHead& head) {
  const raft::Core& core = machine.node().core();
  demand(
      head.at.index <= core.commit() && holds_or_has_compacted(core, head.at), now,
      "Raft state contradicts observed I/O", machine,
      "offered a snapshot at index {} (term {}), which is not a committed entry (commit index {})",
      head.at.index.value, head.at.term.value, core.commit().value);
  if (core.term_at(head.at.index)) check_members(now, machine, head.at.index, head.membership);
}

void ConductOracle::check_members(TimePoint now, const Machine& machine, LogIndex at,
                                  std::string_view named) {
  const raft::Membership& members = machine.node().core().membership_at(at);
  demand(named.empty() ? members.members.empty() : raft::decode_membership(named) == members, now,
         "membership differs from the log", machine,
         "wrote a log segment header or snapshot whose membership differs from that of its log at "
         "index {}",
         at.value);
}

void ConductOracle::sent(TimePoint now, const Machine& machine, const raft::Message& message) {
  if (const auto* ask = std::get_if<raft::VoteAsk>(&message.body))
    ask->pre_vote ? on_pre_vote(now, machine) : on_ask(now, machine, message.term, *ask);
  if (const auto* vote = std::get_if<raft::VoteReply>(&message.body); vote && vote->granted)
    vote->pre_vote ? on_pre_vote(now, machine) : on_vote(now, machine, message);
  if (const auto* ack = std::get_if<raft::AppendReply>(&message.body); ack && ack->success)
    on_ack(now, machine, message.term, ack->match);
  if (std::holds_alternative<raft::TimeoutNow>(message.body))
    called_[message.to] = std::max(called_[message.to], message.term);
}

void ConductOracle::on_ask(TimePoint now, const Machine& machine, Term term,
                           const raft::VoteAsk& ask) {
  const NodeId self{machine.name()};
  const raft::Core& core = machine.node().core();
  demand(core.term_at(ask.last.index) == ask.last.term, now, "invalid vote or vote request",
         machine, "requested votes with last entry {} (term {}), which is not in its log",
         ask.last.index.value, ask.last.term.value);
  reigns_[term].candidates[self] = ask.last;
  if (ask.transfer)
    demand(called_[self] >= seen_[machine.number()].term_before, now, "healthy leader disrupted",
           machine, "started a leadership transfer election without a TimeoutNow from its leader");
}

// Section 9.6 of Ongaro's dissertation.
void ConductOracle::on_pre_vote(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const auto heard = seen_[machine.number()].heard;
  const bool is_led = core.role() == raft::Role::leader ||
                      (heard && machine.clock().now() - *heard < election_timeout_);
  demand(!is_led, now, "healthy leader disrupted", machine,
         "requested or granted a pre-vote while it was the leader or had heard from the leader "
         "within the election timeout");
}

// Section 3.6.1.
void ConductOracle::on_vote(TimePoint now, const Machine& machine, const raft::Message& message) {
  const Reign& reign = reigns_[message.term];
  const auto asked = reign.candidates.find(message.to);
  demand(asked != reign.candidates.end(), now, "invalid vote or vote request", machine,
         "voted for {}, which requested no vote in term {}", message.to.value, message.term.value);
  // A leader may have added to its log while the vote waited for the disk.
  if (asked == reign.candidates.end() || !reign.leader.value.empty()) return;
  const raft::Core& core = machine.node().core();
  const std::pair own(core.term_at(core.last_index()).value_or(Term{}), core.last_index());
  demand(std::pair(asked->second.term, asked->second.index) >= own, now,
         "invalid vote or vote request", machine,
         "voted for {}, whose log ends at index {} (term {}), behind its own at index {} (term {})",
         message.to.value, asked->second.index.value, asked->second.term.value, own.second.value,
         own.first.value);
}

void ConductOracle::on_ack(TimePoint now, const Machine& machine, Term term, LogIndex match) {
  Reign& reign = reigns_[term];
  LogIndex& most = reign.acknowledged[NodeId{machine.name()}];
  if (match <= most) return;
  most = match;
  const raft::Core& core = machine.node().core();
  demand(match <= core.durable_index(), now, "invalid append acknowledgement", machine,
         "acknowledged index {}, but its log is durable only up to index {}", match.value,
         core.durable_index().value);
  const auto own = core.term_at(match);
  if (!own || match < reign.base) return;
  const std::uint64_t at = match - reign.base;
  const Term expected = at < reign.log.size() ? reign.log[at] : term;
  demand(own == expected, now, "invalid append acknowledgement", machine,
         "acknowledged index {} with an entry of term {}, but the leader's entry there has term {}",
         match.value, own->value, expected.value);
}

void ConductOracle::after_step(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Seen& seen = seen_[machine.number()];
  if (core.term() != seen.term) seen.term_before = std::exchange(seen.term, core.term());
  seen.heard = core.leader_contact();
  check_order(now, machine);
  if (core.role() == raft::Role::leader) check_leader(now, machine);
  check_durable(now, machine);
  if (seen.leader_of == seen.term || !core.leader()) return;
  seen.leader_of = seen.term;
  demand(core.leader() == reigns_[seen.term].leader, now, "Raft state contradicts observed I/O",
         machine, "follows {}, which was not elected in this term", core.leader()->value);
}

// What the core checks of itself (raft/invariants.cc), said a second time.
void ConductOracle::check_order(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Seen& seen = seen_[machine.number()];
  const auto must = [&](bool holds, const char* otherwise) {
    demand(holds, now, "inconsistent Raft state", machine,
           "{} (commit index {}, durable index {}, applied index {})", otherwise,
           core.commit().value, core.durable_index().value, seen.applied.value);
  };
  const Term leads = core.role() == raft::Role::leader ? seen.term : Term{};
  const bool as_before = std::exchange(seen.leads, leads) == leads;
  if (leads != Term{} && !as_before) {
    must(reigns_[leads].leader.value.empty(), "became leader of a term that already had a leader");
    must(core.hard_state().vote == NodeId{machine.name()},
         "is leader without having voted for itself");
  }
  seen.applied = machine.node().applied();
  const raft::Position last = position_at(core, core.last_index());
  const LogIndex durable = core.durable_index();
  // Legal: a base beyond what the node knows to be applied, by a job that it has not heard of yet.
  must(std::max(core.first_index().prev(), seen.applied) <= std::min(core.commit(), durable),
       "applied or compacted entries that are not both committed and durable");
  must(durable <= last.index, "has a durable index beyond the end of its log");
  if (last == seen.last && core.commit() == seen.commit.index) return;
  must(core.commit() <= last.index && core.membership_index() <= last.index,
       "has a commit index or membership index beyond the end of its log");
  must(holds_or_has_compacted(core, seen.commit), "truncated a committed entry");
  if (leads != Term{} && as_before)
    must(holds_or_has_compacted(core, seen.last), "truncated its log while it was leader");
  if (last.index >= core.first_index())
    must(core.term_at(last.index.prev()) <= last.term && last.term <= seen.term,
         "has log entries whose terms decrease or exceed its current term");
  seen.commit = position_at(core, core.commit());
  seen.last = last;
}

void ConductOracle::check_leader(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Reign& reign = reigns_[core.term()];
  if (reign.leader.value.empty()) {
    reign.leader = NodeId{machine.name()};
    reign.base = core.first_index().prev();
    for (LogIndex at = reign.base; at <= core.last_index(); at = at.next())
      reign.log.push_back(core.term_at(at).value_or(Term{}));
  }
  if (core.membership_index() != reign.members_index) check_promotions(now, machine, reign);
  // What it believes of a member lasts for many steps: one member a step is enough.
  const auto& members = core.membership().members;
  const NodeId& id = members[++steps_ % members.size()].id;
  const LogIndex matched = core.match_index(id).value_or(LogIndex{});
  const LogIndex acknowledged = reign.acknowledged[id];
  demand(matched <= acknowledged, now, "Raft state contradicts observed I/O", machine,
         "has match index {} for {}, which acknowledged only index {} in this term", matched.value,
         id.value, acknowledged.value);
}

// Section 4.2.1: a voter that holds nothing is one less that may fail.
void ConductOracle::check_promotions(TimePoint now, const Machine& machine, Reign& reign) {
  const raft::Core& core = machine.node().core();
  const raft::Membership before = std::exchange(reign.members, core.membership());
  reign.members_index = core.membership_index();
  if (before.members.empty()) return;
  for (const raft::Member& member : reign.members.members) {
    if (!member.voter || member.id == reign.leader) continue;
    const raft::Member* const was = before.find(member.id);
    demand(was != nullptr && was->since == member.since, now, "member added or promoted too early",
           machine, "made a new incarnation of {} a voter without adding it as a learner first",
           member.id.value);
    if (!before.is_voter(member.id))
      demand(reign.acknowledged[member.id] > LogIndex{}, now, "member added or promoted too early",
             machine, "promoted {} to voter before it had acknowledged any entry", member.id.value);
  }
}

void ConductOracle::admits(TimePoint now, const Machine& machine, const NodeId& whom) {
  const raft::Core& core = machine.node().core();
  const raft::Member* const place = core.membership_at(core.commit()).find(whom);
  demand(place != nullptr && !place->voter, now, "member added or promoted too early", machine,
         "accepted the join of {}, which is not a learner in the committed membership", whom.value);
}

void ConductOracle::check_durable(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Seen& seen = seen_[machine.number()];
  const LogIndex index = core.durable_index();
  const raft::Position durable = position_at(core, index);
  if (std::exchange(seen.durable, durable) == durable) return;
  demand(seen.written[index] == durable.term, now, "Raft state contradicts observed I/O", machine,
         "treats entry {} (term {}) as durable, but never wrote it to disk", index.value,
         durable.term.value);
}

}  // namespace lockstep::sim
