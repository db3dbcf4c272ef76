#include "sim/oracles/wire_oracle.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <variant>

#include "sim/oracles/majority.h"

#include "sim/oracles/write_oracle.h"
#include "storage/log/log_format.h"

namespace lockstep::sim {

Promise WireOracle::sent(TimePoint now, std::size_t from, const Result<wire::Frame>& frame) {
  violations_.judged("malformed message sent");
  if (!frame) {
    violations_.report(now, "malformed message sent", frame.error().text);
    return Promise::none;
  }
  if (std::holds_alternative<wire::ImageAsk>(frame->body)) return Promise::image_ask;
  const auto* message = std::get_if<raft::Message>(&frame->body);
  if (message == nullptr) return Promise::none;
  // The words of one who was let in before another of its name are no promise of that one's.
  raft::Position& latest = promises_[from].since;
  if (!raft::at_least_as_up_to_date(frame->since, latest)) return Promise::none;
  latest = frame->since;
  if (const auto* ask = std::get_if<raft::VoteAsk>(&message->body)) {
    if (ask->pre_vote) return Promise::none;
    on_vote(now, from, message->from, message->term, message->from);
    return Promise::vote;
  }
  if (const auto* reply = std::get_if<raft::VoteReply>(&message->body)) {
    if (reply->pre_vote || !reply->granted) return Promise::none;
    on_vote(now, from, message->from, message->term, message->to);
    return Promise::vote;
  }
  if (const auto* reply = std::get_if<raft::AppendReply>(&message->body)) {
    if (!reply->success) return Promise::none;
    const LogIndex before = promises_[from].ack_match;
    on_ack(from, message->term, reply->match);
    return promises_[from].ack_match > before ? Promise::append_ack : Promise::none;
  }
  if (const auto* append = std::get_if<raft::Append>(&message->body)) {
    for (const raft::Entry& entry : append->entries) on_entry(now, entry);
    const std::uint64_t before = std::exchange(promises_[from].round, append->round);
    return append->round > before ? Promise::read_round : Promise::none;
  }
  return Promise::none;
}

void WireOracle::on_vote(TimePoint now, std::size_t from, const NodeId& voter, Term term,
                         const NodeId& candidate) {
  const auto [found, fresh] = votes_.emplace(std::pair(term, voter), candidate);
  if (!fresh) violations_.judged("two votes in one term");
  if (!fresh && found->second != candidate) {
    violations_.report(now, "two votes in one term",
                       fmt::format("{} voted for {} and for {} in term {}", voter.value,
                                   found->second.value, candidate.value, term.value));
  }
  Promised& promised = promises_[from];
  if (term < promised.term) return;  // Legal: a reply that waited for its write.
  promised.term = term;
  promised.vote = candidate;
}

void WireOracle::forget(std::size_t number, const NodeId& self) {
  std::erase_if(votes_, [&self](const auto& each) {
    return each.first.second == self && each.second == self;
  });
  const Promised& old = promises_[number];
  Promised fresh;
  fresh.since = old.since;
  std::tie(fresh.lost_term, fresh.lost_match) =
      std::max(std::tie(old.lost_term, old.lost_match), std::tie(old.ack_term, old.ack_match));
  promises_[number] = fresh;
}

void WireOracle::release(std::size_t number, const NodeId& self) {
  Promised fresh;
  fresh.since = promises_[number].since;
  promises_[number] = fresh;
  std::erase_if(votes_, [&self](const auto& each) { return each.first.second == self; });
}

// Its log makes up for that if it ends in a later term, whose leader had all that was committed
// before, or if it is as long in the same one (5.4.1).
void WireOracle::voted(TimePoint now, std::size_t number, const raft::Core& core) {
  const Promised& promised = promises_[number];
  if (promised.lost_term != Term{}) violations_.judged("vote cast too early after disk loss");
  const Term last_term = core.term_at(core.last_index()).value_or(Term{});
  if (std::pair(last_term, core.last_index()) >= std::pair(promised.lost_term, promised.lost_match))
    return;
  violations_.report(now, "vote cast too early after disk loss",
                     fmt::format("n{} acknowledged index {} in term {} before it lost its disk, "
                                 "and voted in term {} with a log that ends at index {}",
                                 number + 1, promised.lost_match.value, promised.lost_term.value,
                                 core.hard_state().term.value, core.last_index().value));
}

void WireOracle::on_ack(std::size_t from, Term term, LogIndex match) {
  Promised& promised = promises_[from];
  if (term > promised.term) {
    promised.term = term;
    promised.vote = NodeId{};
  }
  if (term < promised.ack_term) return;
  if (term > promised.ack_term) promised.ack_match = match;
  promised.ack_term = term;
  promised.ack_match = std::max(promised.ack_match, match);
}

void WireOracle::on_entry(TimePoint now, const raft::Entry& entry) {
  const auto [found, fresh] = entries_.emplace(std::pair(entry.index, entry.term), entry);
  if (fresh) judge_content(violations_, now, entry);
  if (!fresh) violations_.judged("log matching violated");
  if (fresh || found->second == entry) return;
  if (!anybody_led_ && entry.index == LogIndex{1}) {
    found->second = entry;
    return;
  }
  violations_.report(
      now, "log matching violated",
      fmt::format("two different entries were written or sent with index {} and term {}",
                  entry.index.value, entry.term.value));
}

std::vector<raft::Position> WireOracle::stored(TimePoint now, std::string_view bytes) {
  std::vector<raft::Position> places;
  for (std::size_t at = 0; at + storage::kBatchHeaderBytes <= bytes.size();
       at += storage::kBlockBytes) {
    const auto header = storage::decode_batch_header(bytes.substr(at));
    if (!header) continue;
    const auto entries = storage::decode_body(*header, bytes.substr(at));
    if (!entries) continue;
    for (const storage::EntryView& each : *entries) {
      on_entry(now, {.term = each.term,
                     .index = each.index,
                     .kind = each.kind,
                     .payload = Blob(std::string(each.payload))});
      places.push_back({each.index, each.term});
    }
  }
  return places;
}

void WireOracle::recovered(TimePoint now, std::size_t number, const raft::Core& core) {
  const Promised& promised = promises_[number];
  const raft::HardState hard = core.hard_state();
  if (promised.term != Term{}) violations_.judged("term lost in a restart");
  if (hard.term < promised.term) {
    violations_.report(
        now, "term lost in a restart",
        fmt::format("n{} sent a vote or acknowledgement in term {}, but restarted in term {}",
                    number + 1, promised.term.value, hard.term.value));
    return;
  }
  const bool voted = hard.term == promised.term && !promised.vote.value.empty();
  if (voted) violations_.judged("vote lost in a restart");
  if (voted && hard.vote != promised.vote) {
    violations_.report(
        now, "vote lost in a restart",
        fmt::format("n{} voted for {} in term {}, but its vote after a restart is {}", number + 1,
                    promised.vote.value, promised.term.value,
                    hard.vote ? hard.vote->value : "empty"));
  }
  after_step(now, number, core);
}

// Votes are counted as they were sent, so a reply that arrives terms later helps nobody.
void WireOracle::elected(TimePoint now, std::size_t number, const NodeId& self,
                         const raft::Core& core) {
  anybody_led_ = true;
  violations_.judged("leader elected without a quorum");
  const raft::Membership& membership = core.membership();
  std::size_t votes = membership.is_voter(self) ? 1 : 0;
  for (const raft::Member& member : membership.members) {
    if (!member.voter || member.id == self) continue;
    const auto vote = votes_.find({core.term(), member.id});
    votes += vote != votes_.end() && vote->second == self ? 1 : 0;
  }
  if (votes >= majority_of(membership)) return;
  violations_.report(
      now, "leader elected without a quorum",
      fmt::format("n{} became leader of term {} with the votes of only {} of {} voters", number + 1,
                  core.term().value, votes, membership.voter_count()));
}

void WireOracle::after_step(TimePoint now, std::size_t number, const raft::Core& core) {
  const Promised& promised = promises_[number];
  if (promised.ack_term == Term{} || core.hard_state().term != promised.ack_term) return;
  // An image of a later term has overtaken the hard state, which follows in the node's first step.
  if (core.last_index() < promised.ack_match && core.term_at(core.last_index()) > promised.ack_term)
    return;
  violations_.judged("acknowledged entries lost");
  if (core.last_index() >= promised.ack_match) return;
  violations_.report(
      now, "acknowledged entries lost",
      fmt::format("n{} acknowledged index {} in term {}, but its log now ends at index {}",
                  number + 1, promised.ack_match.value, promised.ack_term.value,
                  core.last_index().value));
}

const raft::Entry* WireOracle::entry(LogIndex index, Term term) const {
  const auto found = entries_.find({index, term});
  return found == entries_.end() ? nullptr : &found->second;
}

const raft::Entry* WireOracle::newest_entry(LogIndex index, Term term_max) const {
  const auto after = entries_.upper_bound({index, term_max});
  if (after == entries_.begin() || std::prev(after)->second.index != index) return nullptr;
  return &std::prev(after)->second;
}

}  // namespace lockstep::sim
