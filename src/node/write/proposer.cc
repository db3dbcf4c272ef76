#include "node/write/proposer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "node/common/fail_all.h"
#include "sql/long_result.h"

namespace lockstep::node {
namespace {

constexpr Duration kProposalSweepInterval = milliseconds(50);
// A batch waits for more at most this many turns.
constexpr unsigned kGatherTurnsMax = 16;
// What others may be slower by, and still be waited for.
constexpr std::uint64_t kSlowestBytesPerMs = 1'000;

Error refusal_error(raft::Refusal reason) {
  switch (reason) {
    case raft::Refusal::not_leader:
    case raft::Refusal::leadership_lost:
      return {Errc::not_leader, "not leader"};
    case raft::Refusal::transferring:
      return {Errc::refused, "leadership is being transferred"};
    case raft::Refusal::change_in_progress:
      return {Errc::refused, "another membership change is in progress"};
    case raft::Refusal::invalid_change:
    case raft::Refusal::too_long:
      return {Errc::refused, "invalid membership change"};
  }
  return {Errc::refused, "refused"};
}

// What a client would be told if its write had succeeded, without having run it
// (LOCKSTEP_BUG(ack_before_commit)).
Answer made_up_answer(const raft::Proposal& proposal, LogIndex index) {
  Answer answer;
  answer.raft_index = index;
  if (const auto command = wire::decode_command(proposal.payload.view())) {
    for (std::size_t i = 0; i < command->statements.size(); ++i)
      answer.result.statements.push_back({.outcome = sql::Counters{1, 1}, .time = {}});
  }
  return answer;
}

}  // namespace

Proposer::Proposer(env::Env env, Options options, Rng rng, Consensus& consensus,
                   std::function<wire::Room(std::string_view)> room)
    : env_(env),
      options_(options),
      rng_(rng),
      consensus_(consensus),
      room_(std::move(room)),
      backlog_(options.pending_bytes_max),
      sweeper_(env, kProposalSweepInterval, [this] { sweep(); }) {}

void Proposer::write(std::string command, AnswerFn done) {
  if (closed_) return done(std::unexpected(*closed_));
  if (consensus_.core().role() != raft::Role::leader)
    return done(fail(Errc::not_leader, "not leader"));
  if (!backlog_.has_room_for(command.size()))
    return done(fail(Errc::busy, "too many writes are waiting; try again later"));
  if (auto write = backlog_.add({std::move(command), std::move(done)})) enqueue(std::move(*write));
  if (consensus_.disk_idle()) schedule_flush();
}

void Proposer::enqueue(Backlog::Write&& write) {
  // Stamps never go back while this node leads, whatever the wall clock does.
  last_stamp_ =
      LOCKSTEP_BUG(stamps_go_back) ? env_.clock.wall() : std::max(last_stamp_, env_.clock.wall());
  wire::stamp_command(write.command,
                      {last_stamp_, rng_.next(), consensus_.foreign_keys(), room_(write.command)});
  queue_.push_back({{++last_id_, Blob(std::move(write.command))}, std::move(write.done)});
  CHECK(last_id_ < kIdLimit);
}

void Proposer::ended(std::uint64_t bytes) {
  backlog_.ended(bytes);
  if (backlog_.has_next()) schedule_flush();
}

Duration Proposer::stamps_ahead() const {
  const std::int64_t ms = last_stamp_.unix_ms - env_.clock.wall().unix_ms;
  constexpr std::int64_t kEnoughMs = 365LL * 86'400'000;  // more does not matter, and might not fit
  return milliseconds(std::clamp<std::int64_t>(ms, 0, kEnoughMs));
}

void Proposer::follow(raft::Position at, AnswerFn done) {
  add({.index = at.index,
       .term = at.term,
       .deadline = env_.clock.now() + options_.apply_timeout,
       .bytes = 0,
       .done = std::move(done)});
}

// Mostly it is the last one; but after a change of leader an index may be given again.
void Proposer::add(Pending pending) {
  auto at = pending_.end();
  while (at != pending_.begin() && std::prev(at)->index > pending.index) --at;
  pending_.insert(at, std::move(pending));
  sweeper_.start();
}

// Turns of its own, for as long as writes come between them: every request that is already waiting
// in the world joins this batch. A lone one waits for one turn.
void Proposer::schedule_flush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  gather(kGatherTurnsMax);
}

void Proposer::gather(unsigned turns_left) {
  env_.turns.post(life_.guard([this, seen = queue_.size(), turns_left] {
    if (queue_.size() > seen && turns_left > 0 && consensus_.disk_idle())
      return gather(turns_left - 1);
    flush_scheduled_ = false;
    if (consensus_.disk_idle()) flush();
  }));
}

void Proposer::flush() {
  while (auto write = backlog_.next()) enqueue(std::move(*write));
  if (queue_.empty()) return;
  std::vector<raft::Proposal> batch;
  batch.reserve(std::min<std::size_t>(queue_.size(), options_.batch_entries_max));
  std::uint64_t bytes = 0;
  while (!queue_.empty() && batch.size() < options_.batch_entries_max) {
    auto& next = queue_.front();
    bytes += next.proposal.payload.size();
    if (!batch.empty() && bytes > options_.batch_bytes_max) break;
    batch.push_back(next.proposal);
    proposed_.push_back(std::move(next));
    queue_.pop_front();
  }
  consensus_.propose(std::move(batch));
  CHECK(std::ranges::all_of(proposed_, [](const Queued& each) { return each.done == nullptr; }));
  proposed_.clear();
}

Proposer::Queued& Proposer::proposed(raft::RequestId id) {
  CHECK(!proposed_.empty());
  Queued& found = proposed_.at(id - proposed_.front().proposal.id);
  CHECK(found.done);
  return found;
}

void Proposer::accepted(const raft::Accepted& accepted) {
  Queued& queued = proposed(accepted.id);
  if (LOCKSTEP_BUG(ack_before_commit)) {
    ended(queued.proposal.payload.size());
    auto done = std::exchange(queued.done, nullptr);
    return done(made_up_answer(queued.proposal, accepted.at.index));
  }
  // It waits for all that is before it in the log.
  const Duration length = milliseconds(backlog_.bytes_under_way() / kSlowestBytesPerMs);
  add({.index = accepted.at.index,
       .term = accepted.at.term,
       .deadline = env_.clock.now() + options_.apply_timeout + length,
       .bytes = queued.proposal.payload.size(),
       .done = std::exchange(queued.done, nullptr)});
}

void Proposer::refused(const raft::Refused& refused) {
  Queued& queued = proposed(refused.id);
  ended(queued.proposal.payload.size());
  auto done = std::exchange(queued.done, nullptr);
  done(std::unexpected(refusal_error(refused.reason)));
}

void Proposer::leadership_lost() {
  last_stamp_ = {};
  const TimePoint deadline = env_.clock.now() + options_.settle_timeout;
  for (Pending& pending : pending_) pending.deadline = std::min(pending.deadline, deadline);
  if (LOCKSTEP_BUG(undecided_refused))
    for (Pending& pending : std::exchange(pending_, {}))
      answer(std::move(pending), fail(Errc::not_leader, "not leader"));
  std::vector<AnswerFn> unproposed;
  for (auto& held : backlog_.give_up()) unproposed.push_back(std::move(held.done));
  for (auto& queued : std::exchange(queue_, {})) {
    ended(queued.proposal.payload.size());
    unproposed.push_back(std::move(queued.done));
  }
  fail_all(env_.turns, life_, std::move(unproposed), {Errc::not_leader, "not leader"});
}

void Proposer::applied(raft::Position at, sql::CommandResult result) {
  while (true) {
    const auto found = std::ranges::lower_bound(pending_, at.index, {}, &Pending::index);
    if (found == pending_.end() || found->index != at.index) break;
    Pending pending = std::move(*found);
    pending_.erase(found);
    if (pending.term == at.term || LOCKSTEP_BUG(answer_of_another_entry)) {
      const bool is_known = result.first_done != LogIndex{};
      const LogIndex index = is_known ? result.first_done : at.index;
      answer(std::move(pending), Answer{std::exchange(result, {}), index});
    } else {
      // Another entry is committed at its index, so this one never will be.
      answer(std::move(pending),
             fail(Errc::refused,
                  "leadership lost before the write was committed; it was not applied"));
    }
  }
  // Nobody wants it, as on every follower.
  if (sql::is_long(result)) discard(std::move(result));
}

void Proposer::discard(sql::CommandResult result) {
  env_.lanes.run(
      {env::LaneKind::apply, 0}, [gone = std::move(result)]() mutable { gone = {}; }, [] {});
}

void Proposer::answer(Pending pending, Result<Answer> answer) {
  ended(pending.bytes);
  pending.done(std::move(answer));
}

void Proposer::sweep() {
  const TimePoint now = env_.clock.now();
  const bool leads = consensus_.core().role() == raft::Role::leader;
  std::vector<AnswerFn> late;
  std::erase_if(pending_, [&](Pending& pending) {
    if (pending.deadline > now) return false;
    ended(pending.bytes);
    late.push_back(std::move(pending.done));
    return true;
  });
  if (pending_.empty()) sweeper_.stop();
  fail_all(env_.turns, life_, std::move(late),
           leads ? Error{Errc::timeout, "timed out waiting for the write to be committed"}
                 : Error{Errc::unknown, "leadership lost while committing log"});
}

}  // namespace lockstep::node
