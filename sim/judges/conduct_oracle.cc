#include "sim/judges/conduct_oracle.h"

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

void ConductOracle::demand(bool holds, TimePoint now, Rule rule, const Machine& machine,
                           const char* otherwise) {
  violations_.judged(rule);
  if (holds) return;
  const raft::Core& core = machine.node().core();
  violations_.report(now, rule,
                     fmt::format("{} in term {}, with a log up to {}: {}", machine.name(),
                                 core.term().value, core.last_index().value, otherwise));
}

void ConductOracle::recovered(TimePoint now, const Machine& machine) {
  Seen& seen = seen_[machine.number()];
  const Seen before = std::exchange(seen, {});
  const raft::Core& core = machine.node().core();
  // An image takes the place of a log that does not lead to it.
  const bool has_image = core.first_index().prev() > before.applied;
  if (before.durable.index > LogIndex{} && !has_image)
    demand(holds_or_has_compacted(core, before.durable), now, "durable entry forgotten", machine,
           "it starts without the last entry that it took for durable");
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
  demand(head.at.index <= core.commit() && holds_or_has_compacted(core, head.at), now,
         "believed without a ground", machine, "its image is of no committed entry");
  if (core.term_at(head.at.index)) check_members(now, machine, head.at.index, head.membership);
}

void ConductOracle::check_members(TimePoint now, const Machine& machine, LogIndex at,
                                  std::string_view named) {
  const raft::Membership& members = machine.node().core().membership_at(at);
  demand(named.empty() ? members.members.empty() : raft::decode_membership(named) == members, now,
         "another membership than was committed", machine,
         "a segment or an image names other members than its log has there");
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
  demand(core.term_at(ask.last.index) == ask.last.term, now, "vote without a ground", machine,
         "it campaigns with an entry that it lacks");
  reigns_[term].candidates[self] = ask.last;
  if (ask.transfer)
    demand(called_[self] >= seen_[machine.number()].term_before, now, "a working leader disturbed",
           machine, "it takes over, and its leader has not told it to");
}

// Section 9.6 of Ongaro's dissertation.
void ConductOracle::on_pre_vote(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  const auto heard = seen_[machine.number()].heard;
  const bool is_led = core.role() == raft::Role::leader ||
                      (heard && machine.clock().now() - *heard < election_timeout_);
  demand(!is_led, now, "a working leader disturbed", machine,
         "it calls for an election, or agrees to one");
}

// Section 3.6.1.
void ConductOracle::on_vote(TimePoint now, const Machine& machine, const raft::Message& message) {
  const Reign& reign = reigns_[message.term];
  const auto asked = reign.candidates.find(message.to);
  demand(asked != reign.candidates.end(), now, "vote without a ground", machine,
         "it votes for one who has not asked in this term");
  // A leader may have added to its log while the vote waited for the disk.
  if (asked == reign.candidates.end() || !reign.leader.value.empty()) return;
  const raft::Core& core = machine.node().core();
  const std::pair own(core.term_at(core.last_index()).value_or(Term{}), core.last_index());
  demand(std::pair(asked->second.term, asked->second.index) >= own, now, "vote without a ground",
         machine, "it votes for a log that is behind its own");
}

void ConductOracle::on_ack(TimePoint now, const Machine& machine, Term term, LogIndex match) {
  Reign& reign = reigns_[term];
  LogIndex& most = reign.acknowledged[NodeId{machine.name()}];
  if (match <= most) return;
  most = match;
  const raft::Core& core = machine.node().core();
  demand(match <= core.durable_index(), now, "acknowledged without a ground", machine,
         "the entry is not durable");
  const auto own = core.term_at(match);
  if (!own || match < reign.base) return;
  const std::uint64_t at = match - reign.base;
  demand(own == (at < reign.log.size() ? reign.log[at] : term), now,
         "acknowledged without a ground", machine, "its leader has another entry there");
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
  demand(core.leader() == reigns_[seen.term].leader, now, "believed without a ground", machine,
         "it follows one who was not elected in this term");
}

// What the core checks of itself (raft/invariants.cc), said a second time.
void ConductOracle::check_order(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Seen& seen = seen_[machine.number()];
  const auto must = [&](bool holds, const char* otherwise) {
    demand(holds, now, "impossible state", machine, otherwise);
  };
  const Term leads = core.role() == raft::Role::leader ? seen.term : Term{};
  const bool as_before = std::exchange(seen.leads, leads) == leads;
  if (leads != Term{} && !as_before) {
    must(reigns_[leads].leader.value.empty(), "it leads this term a second time");
    must(core.hard_state().vote == NodeId{machine.name()}, "it leads without its own vote");
  }
  seen.applied = machine.node().applied();
  const raft::Position last = position_at(core, core.last_index());
  const LogIndex durable = core.durable_index();
  // Legal: a base beyond what the node knows to be applied, by a job that it has not heard of yet.
  must(std::max(core.first_index().prev(), seen.applied) <= std::min(core.commit(), durable),
       "it has applied or compacted what is not committed and durable");
  must(durable <= last.index, "more is durable than its log has");
  if (last == seen.last && core.commit() == seen.commit.index) return;
  must(core.commit() <= last.index && core.membership_index() <= last.index,
       "its commit or its members lie beyond its log");
  must(holds_or_has_compacted(core, seen.commit), "it has cut a committed entry off");
  if (leads != Term{} && as_before)
    must(holds_or_has_compacted(core, seen.last), "it has cut its log while it leads");
  if (last.index >= core.first_index())
    must(core.term_at(last.index.prev()) <= last.term && last.term <= seen.term,
         "the terms of its log fall, or are ahead of its own");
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
  demand(core.match_index(id) <= reign.acknowledged[id], now, "believed without a ground", machine,
         "it counts on more than a member has acknowledged in this term");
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
    demand(was != nullptr && was->since == member.since, now, "a member too early", machine,
           "it gives a vote to a new place");
    if (!before.is_voter(member.id))
      demand(reign.acknowledged[member.id] > LogIndex{}, now, "a member too early", machine,
             "it gives a vote to one who has acknowledged nothing");
  }
}

void ConductOracle::admits(TimePoint now, const Machine& machine, const NodeId& whom) {
  const raft::Core& core = machine.node().core();
  const raft::Member* const place = core.membership_at(core.commit()).find(whom);
  demand(place != nullptr && !place->voter, now, "a member too early", machine,
         "it lets in one whom no committed entry calls a learner");
}

void ConductOracle::check_durable(TimePoint now, const Machine& machine) {
  const raft::Core& core = machine.node().core();
  Seen& seen = seen_[machine.number()];
  const LogIndex index = core.durable_index();
  const raft::Position durable = position_at(core, index);
  if (std::exchange(seen.durable, durable) == durable) return;
  demand(seen.written[index] == durable.term, now, "believed without a ground", machine,
         "it takes an entry for durable that it has not written");
}

}  // namespace lockstep::sim
