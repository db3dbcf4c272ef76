#include "node/write/proposer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "env/slices.h"
#include "node/common/fail_all.h"
#include "node/common/settings.h"
#include "sql/long_result.h"
#include "wire/cluster_stamp.h"

namespace lockstep::node {
namespace {

constexpr Duration kProposalSweepInterval = milliseconds(50);
// A batch waits for more at most this many turns.
constexpr Tunable<unsigned> kGatherTurnsMax{"batch_gather_tasks", 16};
// This many writes are executed while the log is still syncing the previous batch.
constexpr Tunable<std::size_t> kWritesWorthABatch{"batch_writes_min", 16};
constexpr Tunable<std::size_t> kListedWritesMax{"listed_writes_max", 1000};

bool checks_vectors(const Consensus& consensus) {
  const auto settings = settings_of(consensus.core().membership());
  return settings && settings->check_vectors;
}

bool is_hold(const Write& write) {
  return write.hold != nullptr;
}

bool changed_no_row(const sql::CommandResult& result) {
  return result.statements.size() == 1 &&
         std::holds_alternative<sql::Counters>(result.statements.front().outcome) &&
         std::get<sql::Counters>(result.statements.front().outcome).rows_affected == 0;
}

}  // namespace

Proposer::Proposer(env::Env env, Options options, RequestSeeds seeds, Consensus& consensus,
                   sql::Database& database, Listener listener)
    : env_(env),
      options_(std::move(options)),
      seeds_(std::move(seeds)),
      consensus_(consensus),
      database_(database),
      listener_(std::move(listener)),
      backlog_(options_.pending_bytes_max),
      execution_(env, options_.write_timeout, consensus, database, execution_listener()),
      sweeper_(env, kProposalSweepInterval, [this] { sweep(); }) {}

Execution::Listener Proposer::execution_listener() {
  return {.proposed = std::bind_front(&Proposer::on_proposed, this),
          .returned = std::bind_front(&Proposer::on_returned, this),
          .released =
              [this](Write write) {
                ended(write.bytes);
                write.done(Answer{});
              },
          .ready =
              [this] {
                if (execution_.owes_entry()) sweeper_.start();
                flush();
              },
          .failed = listener_.failed,
          .upload_waits = std::bind_front(&Proposer::upload_waits, this)};
}

void Proposer::write(std::string command, AnswerFn done, std::shared_ptr<sql::Demand> client,
                     std::optional<wire::AttemptId> attempt) {
  if (attempt && attempt->term != consensus_.core().term() && !LOCKSTEP_BUG(attempt_term_ignored))
    return done(fail(Errc::not_leader, "not leader"));
  enqueue({.command = std::move(command),
           .done = std::move(done),
           .client = std::move(client),
           .attempt = attempt});
}

void Proposer::write_statement(std::string_view command, std::shared_ptr<StreamWrite> stream,
                               AnswerFn done, std::shared_ptr<sql::Demand> client) {
  constexpr std::size_t kStampBytes = 8;
  std::string own;
  own.reserve(command.size() + kStampBytes);
  own = command;
  enqueue({.command = std::move(own),
           .done = std::move(done),
           .client = std::move(client),
           .stream = std::move(stream)});
}

std::size_t Proposer::waiting_statements() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(queue_, [](const Write& write) { return write.stream != nullptr; }));
}

std::uint64_t Proposer::acquire(std::string label, std::shared_ptr<WriterHold> hold, AnswerFn done,
                                bool goes_first) {
  const std::uint64_t id = last_id_ + 1;
  enqueue({.command = std::move(label),
           .done = std::move(done),
           .hold = std::move(hold),
           .goes_first = goes_first});
  return id;
}

void Proposer::enqueue(Write write) {
  const bool goes_first = write.goes_first;
  write.id = ++last_id_;
  // Streams bypass the backlog, where stop() would not find them. Their number bounds them.
  const bool is_of_stream = write.hold || write.stream;
  write.bytes = is_of_stream ? 0 : write.command.size();
  write.arrived = env_.clock.now();
  if (closed_) return write.done(std::unexpected(*closed_));
  if (consensus_.core().role() != raft::Role::leader)
    return write.done(fail(Errc::not_leader, "not leader"));
  if (awaits_restore() && write.client != options_.restore)
    return write.done(fail(Errc::refused, "the leader is restoring a backup; try again later"));
  if (!backlog_.has_room_for(write.bytes))
    return write.done(fail(Errc::busy, "too many writes are waiting; try again later"));
  auto admitted = is_of_stream ? std::optional(std::move(write)) : backlog_.add(std::move(write));
  if (admitted) queue_.insert(goes_first ? queue_.begin() : queue_.end(), std::move(*admitted));
  sweeper_.start();
  if (can_start()) schedule_flush();
  if (execution_.is_held()) execution_.holder().hold->wanted();
}

void Proposer::advance_stamp() {
  // Stamps never go back while this node leads, whatever the wall clock does.
  last_stamp_ =
      LOCKSTEP_BUG(stamps_go_back) ? env_.clock.wall() : std::max(last_stamp_, env_.clock.wall());
}

wire::Stamp Proposer::next_stamp() {
  advance_stamp();
  return {last_stamp_, seeds_.next(), consensus_.stream_foreign_keys(), held_room_,
          checks_vectors(consensus_) && !LOCKSTEP_BUG(vector_check_skips_streams)};
}

void Proposer::order_read(AnswerFn done) {
  // When a takeover ends, the transactions that it has collected pass everything in the queue.
  const bool may_wait_for_stream =
      execution_.is_held() || std::ranges::any_of(queue_, is_hold) || awaits_takeover_;
  if (closed_ || awaits_restore() || !may_wait_for_stream)
    return write(wire::CommandWriter(wire::CommandKind::strong_read, false, false, {}).take(),
                 std::move(done));
  append_empty(std::move(done));
}

void Proposer::append_empty(AnswerFn done) {
  const auto at = consensus_.propose(raft::EntryKind::noop);
  at ? follow(*at, std::move(done)) : done(std::unexpected(refusal_error(at.error())));
}

void Proposer::await_takeover(bool awaits) {
  if (std::exchange(awaits_takeover_, awaits) && !awaits) schedule_flush();
}

void Proposer::close(std::optional<Error> reason) {
  closed_ = std::move(reason);
  if (closed_) fail_waiting(*closed_);
}

void Proposer::pause(bool is_paused) {
  if (std::exchange(is_paused_, is_paused) && !is_paused) schedule_flush();
}

void Proposer::pad_log(std::uint64_t entries) {
  while (entries > 0 && consensus_.propose(raft::EntryKind::noop)) --entries;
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

void Proposer::await_entry(raft::Position at, AnswerFn done) {
  applied_.index >= at.index ? done(Answer{{}, at.index}) : follow(at, std::move(done));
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
  gather(kGatherTurnsMax());
}

void Proposer::gather(unsigned turns_left) {
  env_.turns.post(life_.guard([this, seen = queue_.size(), turns_left] {
    if (queue_.size() > seen && turns_left > 0 && can_start()) return gather(turns_left - 1);
    flush_scheduled_ = false;
    flush();
  }));
}

bool Proposer::can_start() const {
  return !is_paused_ && !awaits_takeover_ && execution_.is_ready() &&
         (consensus_.disk_idle() || queue_.size() >= kWritesWorthABatch() ||
          std::ranges::any_of(queue_, is_hold));
}

void Proposer::flush() {
  while (auto write = backlog_.next()) {
    queue_.push_back(std::move(*write));
    sweeper_.start();
  }
  if (!queue_.empty() && can_start()) start_batch();
}

std::optional<Error> Proposer::lacks_room_to_convert(const wire::Room& room) const {
  if (!execution_.owes_entry() || room.writes_max == 0) return std::nullopt;
  const sql::DatabaseStatus status = database_.status();
  if (!status.needs_all_pages || status.pages <= room.writes_max) return std::nullopt;
  return Error{Errc::busy, "the first write after an upgrade from 0.1.0 copies all " +
                               std::to_string(status.pages) +
                               " pages of the database, but the disks have space for " +
                               std::to_string(room.writes_max) + "; free disk space"};
}

// A single write needs the executor for microseconds, and a transaction for several round trips.
// Only the writes that wait at the end of a hold pass, so they cannot starve the next transaction.
void Proposer::let_single_writes_pass() {
  if (std::ranges::all_of(queue_, is_hold) || LOCKSTEP_BUG(single_write_waits_in_line)) return;
  std::vector<Write> passed;
  for (Write& write : std::exchange(queue_, {})) {
    if (write.hold && !write.goes_first)
      passed.push_back(std::move(write));
    else
      queue_.push_back(std::move(write));
  }
  std::ranges::move(passed, std::back_inserter(queue_));
}

void Proposer::start_batch() {
  const wire::Room room = listener_.room(execution_.unapplied_pages());
  if (const auto error = lacks_room_to_convert(room)) return fail_waiting(*error);
  moved_at_ = env_.clock.now();
  if (std::exchange(follows_hold_, false)) let_single_writes_pass();
  if (!execution_.owes_entry() && queue_.front().hold) {
    follows_hold_ = true;
    Write holder = std::move(queue_.front());
    queue_.pop_front();
    held_room_ = room;
    return execution_.hold(std::move(holder), room);
  }
  advance_stamp();
  const std::optional<bool> foreign_keys =
      LOCKSTEP_BUG(foreign_keys_always_on) ? true : consensus_.foreign_keys();
  const std::optional<bool> stream_foreign_keys = consensus_.stream_foreign_keys();
  const bool check_vectors = checks_vectors(consensus_);
  std::vector<Write> batch;
  batch.reserve(std::min<std::size_t>(queue_.size(), options_.batch_entries_max));
  // An owed entry goes first and alone, so that no write meets a stale index.
  const std::uint64_t writes_max = execution_.owes_entry() ? 0 : options_.batch_entries_max;
  for (std::uint64_t bytes = 0; !queue_.empty() && batch.size() < writes_max;) {
    bytes += queue_.front().command.size();
    if (!batch.empty() && (bytes > options_.batch_bytes_max || queue_.front().hold)) break;
    Write& write = batch.emplace_back(std::move(queue_.front()));
    queue_.pop_front();
    wire::stamp_command(write.command,
                        {last_stamp_, seeds_.next(),
                         write.stream ? stream_foreign_keys : foreign_keys, room, check_vectors});
    wire::stamp_cluster(write.command, consensus_.identity().cluster());
  }
  sql::GeneratedKeys reserved = listener_.reserved_keys();
  if (options_.observer) batch_reserved_ = reserved;
  execution_.run(std::move(batch), room, std::move(reserved));
}

void Proposer::on_proposed(raft::Position at, std::vector<Write> writes,
                           std::vector<sql::CommandResult> results) {
  CHECK(writes.size() == results.size());
  const TimePoint deadline = env_.clock.now() + options_.apply_timeout;
  for (std::size_t i = 0; i < writes.size(); ++i) {
    Write& write = writes[i];
    if (write.hold && write.hold->proposed) write.hold->proposed(at);
    if (write.stream) write.stream->proposed(at);
    if (!write.hold && !write.stream && options_.observer)
      options_.observer(at, write.command, results[i], batch_reserved_);
    if (LOCKSTEP_BUG(ack_before_commit)) {
      ended(write.bytes);
      write.done(Answer{std::move(results[i]), at.index});
      continue;
    }
    if (LOCKSTEP_BUG(unchanged_result_unconfirmed) && changed_no_row(results[i])) {
      ended(write.bytes);
      write.done(Answer{std::move(results[i]), database_.status().applied});
      continue;
    }
    add({.index = at.index,
         .term = at.term,
         .deadline = deadline,
         .bytes = write.bytes,
         .done = std::move(write.done),
         .result = std::move(results[i])});
  }
}

void Proposer::on_returned(std::vector<Write> writes) {
  const bool any_stopped = std::ranges::any_of(writes, [](auto& w) { return w.stop.has_value(); });
  queue_.insert(queue_.begin(), std::make_move_iterator(writes.begin()),
                std::make_move_iterator(writes.end()));
  sweeper_.start();
  if (any_stopped) fail_stopped();
}

void Proposer::fail_stopped() {
  std::vector<Write> stopped;
  std::erase_if(queue_, [&](Write& write) {
    if (!write.stop) return false;
    ended(write.bytes);
    stopped.push_back(std::move(write));
    return true;
  });
  env::in_slices(env_.turns, std::move(stopped),
                 life_.guard([](Write write) { write.done(std::unexpected(*write.stop)); }));
}

// Of the writes that have not been executed.
void Proposer::fail_waiting(const Error& error) {
  std::vector<AnswerFn> waiting;
  for (Write& held : backlog_.give_up()) waiting.push_back(std::move(held.done));
  for (Write& queued : std::exchange(queue_, {})) {
    ended(queued.bytes);
    waiting.push_back(std::move(queued.done));
  }
  if (!waiting.empty()) fail_all(env_.turns, life_, std::move(waiting), error);
}

void Proposer::leadership_lost() {
  last_stamp_ = {};
  const TimePoint deadline = env_.clock.now() + options_.settle_timeout;
  for (Pending& pending : pending_) pending.deadline = std::min(pending.deadline, deadline);
  if (LOCKSTEP_BUG(undecided_refused))
    for (Pending& pending : std::exchange(pending_, {})) {
      ended(pending.bytes);
      pending.done(fail(Errc::not_leader, "not leader"));
    }
  execution_.leadership_lost();
  fail_waiting({Errc::not_leader, "not leader"});
}

void Proposer::applied(raft::Position at) {
  execution_.applied(at);
  // An entry of an earlier term cannot be committed behind this one either.
  const bool is_new_term = std::exchange(applied_, at).term != at.term;
  while (true) {
    auto found = std::ranges::lower_bound(pending_, at.index, {}, &Pending::index);
    if (found != pending_.end() && found->index != at.index) {
      const auto is_earlier = [at](const Pending& each) { return each.term < at.term; };
      found = is_new_term ? std::find_if(found, pending_.end(), is_earlier) : pending_.end();
    }
    if (found == pending_.end()) break;
    Pending pending = std::move(*found);
    pending_.erase(found);
    settle(std::move(pending), at);
  }
}

void Proposer::settle(Pending pending, raft::Position applied) {
  ended(pending.bytes);
  if (pending.term == applied.term || LOCKSTEP_BUG(answer_of_another_entry)) {
    const bool is_known = pending.result.first_done != LogIndex{};
    const LogIndex index = is_known ? pending.result.first_done : applied.index;
    return pending.done(Answer{std::move(pending.result), index});
  }
  LOCKSTEP_DEFENCE(replaced_write_refused);
  if (sql::is_long(pending.result)) discard(std::move(pending.result));
  pending.done(
      fail(Errc::refused, "leadership lost before the write was committed; it was not applied"));
}

std::vector<RequestStatus> Proposer::writes() const {
  std::vector<RequestStatus> all;
  execution_.list(all);
  for (std::size_t i = 0; i < queue_.size() && all.size() < kListedWritesMax(); ++i)
    all.push_back(status_of(queue_[i], env_.clock.now(), false));
  return all;
}

bool Proposer::stop(std::uint64_t id, Error why) {
  const auto found = std::ranges::find(queue_, id, &Write::id);
  if (found == queue_.end()) return execution_.cancel(id, std::move(why));
  found->stop = std::move(why);
  fail_stopped();
  return true;
}

void Proposer::discard(sql::CommandResult result) {
  env_.lanes.run(
      {env::LaneKind::apply, 0}, [gone = std::move(result)]() mutable { gone = {}; }, [] {});
}

// A write waits behind a slow one for as long as its client does, but not for a stalled leader.
void Proposer::sweep_queue() {
  const TimePoint now = env_.clock.now();
  if (execution_.is_running() || execution_.is_releasing() || is_paused_ || awaits_takeover_)
    moved_at_ = now;
  bool any_stopped = false;
  for (Write& write : queue_) {
    if (write.is_abandoned(now))
      write.stop = client_disconnected();
    else if (now - std::max(moved_at_, write.arrived) >= options_.apply_timeout)
      write.stop = {Errc::busy, "the leader could not start the write for " +
                                    to_string(options_.apply_timeout) +
                                    ", so it was not applied; try again later"};
    any_stopped = any_stopped || write.stop;
  }
  if (any_stopped) fail_stopped();
  if (execution_.owes_entry() && !closed_ && can_start()) start_batch();
}

void Proposer::sweep() {
  sweep_queue();
  const TimePoint now = env_.clock.now();
  const bool leads = consensus_.core().role() == raft::Role::leader;
  std::vector<AnswerFn> late;
  std::erase_if(pending_, [&](Pending& pending) {
    if (pending.deadline > now) return false;
    ended(pending.bytes);
    late.push_back(std::move(pending.done));
    return true;
  });
  if (pending_.empty() && queue_.empty() && !execution_.is_running() && !execution_.owes_entry())
    sweeper_.stop();
  fail_all(env_.turns, life_, std::move(late),
           leads ? Error{Errc::timeout, "timed out waiting for the write to be committed"}
                 : Error{Errc::unknown, "leadership lost while committing log"});
}

}  // namespace lockstep::node
