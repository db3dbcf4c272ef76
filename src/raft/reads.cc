// Linearizable reads without the log (ReadIndex, 6.4). A quorum round serves all reads that were
// queued before it began, and rounds may overlap. The read of a member that forms a quorum with the
// leader needs no round. A round spares the members that it does not need; see ask_members().
#include "raft/state.h"

namespace lockstep::raft {
namespace {

// Under a read load every member hears from the leader this often, so `freshness` can be short.
constexpr Duration kReadNoticeInterval = milliseconds(10);
// The spare voters are asked after two round trips and this margin.
constexpr Duration kSpareVoterMargin = milliseconds(1);
// On slower links all voters are asked at once, so a dead one never costs a read more than 5 ms.
constexpr Duration kSparingRoundTripMax = milliseconds(2);

}  // namespace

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
  ask_members(reads.under_way.back());
  finish_round(out);
}

// Every append carries the round, and heartbeats repeat it if it is lost. A message also gives its
// receiver the commit index and keeps it fresh, so only a member that needs neither is skipped.
// It gets a later message instead, so the pause before the next read does not add to its silence.
void Core::State::ask_members(ReadRound& round) {
  const Reads& reads = leading_->reads;
  const bool may_spare_voters = reads.round_trip <= kSparingRoundTripMax;
  for (auto& [id, progress] : leading_->progress) {
    const bool votes = membership().is_voter(id);
    const bool is_needed = votes && (!may_spare_voters || progress.is_quick());
    const bool is_current = progress.was_noticed(now_ - kReadNoticeInterval, commit_) ||
                            LOCKSTEP_BUG(read_round_starves_replica);
    if (is_needed || !is_current) {
      progress.want_notice();
      continue;
    }
    if (!LOCKSTEP_BUG(read_round_starves_replica)) progress.skipped(kReadNoticeInterval);
    if (votes && !LOCKSTEP_BUG(spare_voter_never_asked))
      round.ask_spare_voters_at = now_ + 2 * reads.round_trip + kSpareVoterMargin;
  }
}

TimePoint Core::State::ask_spare_voters_at() const {
  TimePoint first = kNever;
  for (const ReadRound& round : leading_->reads.under_way)
    first = std::min(first, round.ask_spare_voters_at);
  return first;
}

// The messages carry the newest round, whose answers confirm all rounds under way.
void Core::State::ask_spare_voters() {
  for (ReadRound& round : leading_->reads.under_way) round.ask_spare_voters_at = kNever;
  for (auto& [id, progress] : leading_->progress)
    if (membership().is_voter(id)) progress.want_notice();
}

void Core::State::note_confirmed(const ReadRound& confirmed) {
  leading_->reads.round_trip = now_ - confirmed.began;
  for (auto& [id, progress] : leading_->progress) progress.round_confirmed(confirmed.number);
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
    note_confirmed(round);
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
