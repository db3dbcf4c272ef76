// Linearizable reads without the log (ReadIndex, 6.4). A quorum round serves all reads that were
// queued before it began, and rounds may overlap. The read of a member that forms a quorum with the
// leader needs no round.
#include "raft/state.h"

namespace lockstep::raft {

bool Core::State::own_term_committed() const {
  return log_.term_at(commit_) == hard_.term;
}

void Core::State::read(RequestId id, const std::optional<Asker>& asker, Effects& out) {
  if (!leading_) {
    out.refused.push_back({id, Refusal::not_leader});
    return;
  }
  if (LOCKSTEP_BUG(read_without_quorum)) {
    out.reads.push_back({id, commit_});
    return;
  }
  if (asker && is_quorum_with(*asker)) {
    // The request may have been under way for any time, so it says nothing of reads that began
    // after it was sent. It therefore counts for no round.
    out.reads.push_back({id, commit_});
    if (LOCKSTEP_BUG(ask_confirms_round)) {
      leading_->progress.at(asker->id).heard(now_, leading_->reads.round);
      finish_round(out);
    }
    return;
  }
  leading_->reads.waiting.push_back(id);
  start_round(out);
}

// The asker was in this term after its reads began, and this leader still is. If the two are a
// quorum, no newer leader had been elected when the reads began: it needs the vote of one of them.
bool Core::State::is_quorum_with(const Asker& asker) const {
  if (!leading_->progress.contains(asker.id)) return false;
  if (asker.term != hard_.term && !LOCKSTEP_BUG(asker_term_ignored)) return false;
  if (!own_term_committed() && !LOCKSTEP_BUG(ask_before_own_commit)) return false;
  if (!is_voter() && !LOCKSTEP_BUG(removed_leader_counted)) return false;
  if (!membership().is_voter(asker.id) && !LOCKSTEP_BUG(learner_asker_counted)) return false;
  if (!leading_->counts(asker.id) && !LOCKSTEP_BUG(rolled_back_asker_counted)) return false;
  return membership().quorum() <= 2 || LOCKSTEP_BUG(two_of_five_confirm);
}

TimePoint Core::State::next_round_at() const {
  const Reads& reads = leading_->reads;
  if (reads.waiting.empty() || reads.under_way.size() >= rounds_max_) return kNever;
  // Before that, commit_ may lag behind what earlier leaders acknowledged.
  if (!own_term_committed() && !LOCKSTEP_BUG(read_before_own_commit)) return kNever;
  return reads.under_way.empty() ? now_ : reads.under_way.back().began + kReadSpacing;
}

void Core::State::start_round(Effects& out) {
  if (next_round_at() > now_) return;
  Reads& reads = leading_->reads;
  reads.under_way.push_back({.number = ++reads.round,
                             .index = commit_,
                             .began = now_,
                             .reads = std::exchange(reads.waiting, {})});
  notify_all();  // every append carries the round; heartbeats repeat it if it is lost
  finish_round(out);
}

// An answer to a later round was also given after this one began.
bool Core::State::is_confirmed(std::uint64_t round) const {
  std::size_t answered = 0;
  for (const Member& member : membership().members) {
    if (!member.voter || !leading_->counts(member.id)) continue;
    if (member.id == options_.self || leading_->progress.at(member.id).round() >= round) ++answered;
  }
  return answered >= membership().quorum();
}

void Core::State::finish_round(Effects& out) {
  if (!leading_) return;
  auto& rounds = leading_->reads.under_way;
  // A quorum still followed this leader after the reads were asked, so no newer one had committed
  // anything by then.
  while (!rounds.empty() && is_confirmed(rounds.front().number)) {
    const ReadRound round = std::move(rounds.front());
    rounds.pop_front();
    for (const RequestId id : round.reads) out.reads.push_back({id, round.index});
    if (LOCKSTEP_BUG(round_confirms_later_round) && !rounds.empty())
      rounds.front().number = round.number;
  }
  start_round(out);
}

void Core::State::refuse_reads(Effects& out) {
  const auto refuse = [&out](const std::vector<RequestId>& ids) {
    for (const RequestId id : ids) out.refused.push_back({id, Refusal::leadership_lost});
  };
  for (const ReadRound& round : leading_->reads.under_way) refuse(round.reads);
  refuse(leading_->reads.waiting);
  leading_->reads = {};
}

}  // namespace lockstep::raft
