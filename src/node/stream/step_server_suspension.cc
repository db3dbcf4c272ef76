// When the StepServer suspends, aborts or forgets a transaction, and how a new leader begins.
#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "base/bugs.h"
#include "base/check.h"
#include "base/duration.h"
#include "base/instruments.h"
#include "node/stream/step_server_guest.h"
#include "sql/stream/transaction_control.h"

namespace lockstep::node {
namespace {

// Repeating at every step takes quadratic time, so in concurrent mode a transaction that costs more
// keeps the writer. The unit is a step of SQLite's virtual machine.
constexpr Tunable<std::uint64_t> kConcurrentCostMax{"concurrent_cost_max", 50'000};
// An owner reports several times in this time (streams.h).
constexpr Tunable<Duration> kOwnerSilenceMax{"stream_owner_silence_max", milliseconds(750)};
// The idle limit of a transaction that waited for the writer while another one stalled.
constexpr Tunable<Duration> kProbationIdleMax{"probation_idle_timeout", milliseconds(750)};
constexpr Tunable<Duration> kOwnerForgottenAfter{"stream_owner_expiry", seconds(60)};

sql::Suspension any_suspension() {
  return {.cost_max = std::numeric_limits<std::uint64_t>::max(),
          .worst = sql::Repeatable::after_fault};
}

bool has_reached(TimePoint since, Duration limit, TimePoint now) {
  return limit > Duration::zero() && now - since >= limit;
}

StreamError time_out_error(const std::string& what, Duration limit, const std::string& flag) {
  return {StreamError::Kind::timed_out, "the transaction was rolled back because it " + what + " " +
                                            to_string(limit) + " (" + flag + ")"};
}

bool may_commit(const Step& step) {
  return step.key || std::ranges::any_of(step.commands, [](const Blob& command) {
           return sql::transaction_control_of(sql_of(command)) == sql::TransactionControl::commit;
         });
}

// The owner of a concurrent transaction is not told when that gives way, so several steps may claim
// to have had the writer. A locking transaction reserves no keys and no rows. It therefore lets a
// concurrent one pass only if it may have seen that one's commit in an entry that was lost.
//
// A locking transaction has a stale claim if it was suspended while its owner was silent. Among
// those that are not committing, the one that saw the latest entry had the writer last. A claim
// ranks like the record that its ticket describes.
std::pair<int, std::uint64_t> rank_in_takeover(const Step& step, bool is_locking,
                                               const raft::Core& core) {
  const LogIndex seen = step.claim ? step.claim->index : step.seen;
  const std::uint64_t earliest_first = seen.value;
  const std::uint64_t latest_first = std::numeric_limits<std::uint64_t>::max() - seen.value;
  if (!step.holds_writer && !step.claim) return {3, earliest_first};
  const bool has_seen_only_kept_entries =
      seen < core.first_index() || core.term_at(seen).value_or(core.term()) < core.term();
  if (is_locking && has_seen_only_kept_entries)
    return {0, may_commit(step) ? earliest_first : latest_first};
  return {is_locking || may_commit(step) ? 1 : 2, earliest_first};
}

}  // namespace

bool StepServer::is_concurrent() const {
  const auto settings = settings_of(consensus_.core().membership());
  return (settings && settings->concurrent_transactions &&
          !LOCKSTEP_BUG(concurrent_keeps_writer)) ||
         LOCKSTEP_BUG(default_mode_suspends);
}

// Whether the transaction can be repeated, also after the guest's step if it has one.
bool StepServer::can_suspend(const Guest& guest) const {
  const Transaction& transaction = *guest.transaction;
  if (!transaction.can_repeat() || !transaction.in_transaction) return false;
  std::size_t bytes = transaction.bytes;
  if (guest.running)
    for (const Blob& command : guest.running->step.commands) bytes += counted_size(command);
  return bytes <= options_.recorded_bytes_max;
}

// How much more the transaction may cost and still give way to other writes. Zero: it does not.
std::uint64_t StepServer::concurrent_cost_left(const Transaction& transaction) const {
  if (transaction.is_locking || !is_concurrent() ||
      transaction.repeatable != sql::Repeatable::freely)
    return 0;
  return kConcurrentCostMax() - std::min(transaction.cost, kConcurrentCostMax());
}

// What the guest's step, if it has one, may still do without the transaction keeping the writer.
std::optional<sql::Suspension> StepServer::suspension_for(const Guest& guest) const {
  if (!can_suspend(guest) || (guest.running && guest.running->step.key)) return std::nullopt;
  if (guest.suspicion) return any_suspension();
  const Transaction& transaction = *guest.transaction;
  sql::Suspension suspension{.cost_max = concurrent_cost_left(transaction)};
  if (suspension.cost_max == 0) return std::nullopt;
  const TimePoint now = env_.clock.now();
  if (!conflicts_.is_any_hot(now)) return suspension;
  suspension.hot_rows = conflicts_.hot_rows(now);
  const auto is_hot = [&](const Blob& command) { return conflicts_.is_hot(command, now); };
  const auto is_hot_row = [&](const sql::ChangedRow& changed) {
    return std::ranges::binary_search(suspension.hot_rows, changed.row);
  };
  if ((guest.running && std::ranges::any_of(guest.running->step.commands, is_hot)) ||
      std::ranges::any_of(transaction.record.statements, is_hot,
                          &sql::RecordedStatement::command) ||
      std::ranges::any_of(transaction.rows, is_hot_row))
    return std::nullopt;
  return suspension;
}

void StepServer::yield_if_wanted(Guest& guest) {
  if (guest.holds_writer() && !guest.running && guest.transaction && proposer_.has_waiting() &&
      suspension_for(guest))
    suspend(guest, Cause::other_write);
}

// Why a transaction is repeated if its owner has sent a step again. In concurrent mode, other
// writes could have run without that fault too.
StepServer::Cause StepServer::cause_after_retry() const {
  return is_concurrent() ? Cause::other_write : Cause::fault;
}

void StepServer::suspend(Guest& guest, Cause cause) {
  note_suspension(guest, cause);
  give_up_writer(guest);
}

void StepServer::note_suspension(Guest& guest, Cause cause) {
  CHECK(guest.transaction->can_repeat());
  // Outside concurrent mode, BEGIN IMMEDIATE never ends in a plain conflict.
  guest.transaction->cause =
      cause == Cause::other_write && !is_concurrent() ? guest.suspicion.value_or(cause) : cause;
  ++(cause == Cause::idle    ? suspensions_.idle
     : cause == Cause::fault ? suspensions_.silent_owner
                             : suspensions_.other_write);
}

// Undoes the guest's work on the writer, unless its commit is already in the log.
void StepServer::give_up_writer(Guest& guest) {
  if (!guest.hold || guest.hold->phase == Guest::Hold::Phase::ending) return;
  if (std::exchange(guest.hold->is_given_up, true)) return;
  const bool is_at_rest = guest.hold->phase == Guest::Hold::Phase::holding && !guest.running;
  if (!is_at_rest || guest.has_connection) {
    proposer_.stop(guest.hold->write_id, {Errc::invalid, "the statement was interrupted"});
    return;
  }
  // This is much cheaper than stopping the hold, which makes the executor reconnect.
  auto work = std::make_shared<sql::StreamWork>(guest.id);
  work->keeps_writer = true;
  work->suspension = any_suspension();
  proposer_.execution().run_held(guest.hold->write_id, std::move(work),
                                 [](const sql::StreamProgress&) {});
}

void StepServer::abort(Guest& guest, StreamError why) {
  if (guest.failure || (guest.hold && guest.hold->commits)) return;
  if (!guest.running && guest.owner == self_)
    env_.turns.post(life_.guard([this, id = guest.id, why] { aborted_(id, why); }));
  guest.failure = std::move(why);
  give_up_writer(guest);
  drop_transaction(guest);
}

// The owner has no more use for the guest. This may destroy it.
void StepServer::forget(Guest& guest) {
  give_up_writer(guest);
  if (guest.running) return;
  drop_transaction(guest);
  guest.failure.reset();
  if (std::exchange(guest.has_connection, false)) proposer_.execution().close_stream(guest.id);
  erase_if_done(guest);
}

void StepServer::on_list(const NodeId& from, const wire::OpenStreams& list) {
  const Checked checked(*this);
  if (list.term != term_) return;
  if (const auto heard = heard_.find(list.owner); heard != heard_.end())
    heard->second = env_.clock.now();
  reporters_.insert(list.owner);
  refuse_claims_against(list.owner);
  wire::OpenStreams failed{.term = list.term, .owner = list.owner, .last_step = list.last_step};
  for (auto next = guests_.begin(); next != guests_.end();) {
    Guest& guest = *(next++)->second;
    if (guest.owner != list.owner || guest.last_step > list.last_step) continue;
    if (std::ranges::binary_search(list.streams, guest.id)) {
      if (guest.failure && !guest.running) failed.streams.push_back(guest.id);
      continue;
    }
    if (guest.running) abort(guest, {StreamError::Kind::closed, "its node has given it up"});
    forget(guest);
  }
  // Otherwise the owner would hand a cancelled transaction to the next leader.
  if (!failed.streams.empty() && list.owner != self_ &&
      consensus_.cluster_version() >= wire::kAttemptsVersion)
    consensus_.post(from, std::move(failed));
  takeover_.listed(from, list.streams);
  check_takeover();
}

void StepServer::sweep() {
  const Checked checked(*this);
  check_takeover();
  if (guests_.empty() && !takeover_.is_active()) {
    heard_.clear();
    return sweeper_.stop();
  }
  const TimePoint now = env_.clock.now();
  for (auto next = guests_.begin(); next != guests_.end();) check_limits(*(next++)->second, now);
}

Duration StepServer::silence_of(const Guest& guest, TimePoint now) const {
  return guest.owner == self_ ? Duration::zero() : now - heard_.at(guest.owner);
}

bool StepServer::is_silent(const Guest& guest, TimePoint now) const {
  return silence_of(guest, now) >= kOwnerSilenceMax();
}

void StepServer::check_limits(Guest& guest, TimePoint now) {
  if (silence_of(guest, now) >= kOwnerForgottenAfter() && !guest.running) return forget(guest);
  if (!guest.transaction) return;
  const Transaction& transaction = *guest.transaction;
  if (guest.running && guest.running->terms.demand && guest.running->terms.demand->has_ended())
    return abort(guest, {StreamError::Kind::aborted,
                         "its client has disconnected, or its node has stopped waiting for the "
                         "leader"});
  const bool is_open = guest.recorded_step != 0 || transaction.record.begins ||
                       (guest.running && guest.running->step.expects_transaction);
  if (is_open && transaction.in_transaction && transaction.since &&
      has_reached(*transaction.since, options_.total_timeout, now))
    return abort(guest,
                 time_out_error(guest.holds_writer() ? "blocked other writes for" : "was open for",
                                options_.total_timeout, "-transaction-timeout"));
  if (!guest.holds_writer()) return;
  if (is_silent(guest, now) && proposer_.has_waiting() && !LOCKSTEP_BUG(dead_owner_keeps_writer)) {
    log_stall(guest, "its node has been silent for " + to_string(kOwnerSilenceMax()) +
                         " and other writes wait. Check the members with GET /nodes");
    if (transaction.can_repeat()) return suspend(guest, Cause::fault);
    return abort(guest, {StreamError::Kind::aborted,
                         "the transaction was rolled back because its node was out of contact "
                         "with the leader for " +
                             to_string(kOwnerSilenceMax()) + " while other writes waited"});
  }
  if (!guest.running && has_reached(guest.idle_since, options_.idle_timeout, now) &&
      !LOCKSTEP_BUG(idle_transaction_kept))
    return on_idle_holder(guest);
  // The node that relayed its beginning was lagging or stopping, and sends no reports for the
  // stream. Its death looks like an idle client.
  if (guest.is_relayed && !guest.running && now - guest.idle_since >= kOwnerSilenceMax() &&
      transaction.can_repeat() && proposer_.has_waiting()) {
    // The waiting transactions may have come the same way, and must not each add this delay.
    for (const auto& [id, other] : guests_)
      if (other->running && other->is_relayed) other->distrust(Cause::fault);
    return suspend(guest, Cause::fault);
  }
  if (guest.is_on_probation && !guest.running && now - guest.idle_since >= kProbationIdleMax() &&
      transaction.can_repeat() && proposer_.has_waiting()) {
    log_stall(guest,
              "its client sent nothing for " + to_string(kProbationIdleMax()) +
                  " after another transaction had stalled. Do slow work before the first write");
    for (const auto& [id, other] : guests_)
      if (other->running && other->is_on_probation) other->distrust(Cause::other_idle);
    return suspend(guest, Cause::other_idle);
  }
  yield_if_wanted(guest);
}

// Locking transactions that give way to each other are told the same rowids, and all but one fail.
// So it takes a second stall to suspect them.
void StepServer::Guest::distrust(Cause cause) {
  if (!transaction) return;
  const bool is_patient = transaction->is_locking && !LOCKSTEP_BUG(waiters_share_the_lock);
  if (is_patient && transaction->is_exclusive) return;
  if (!is_patient || is_on_probation) suspicion = cause;
  is_on_probation = is_patient;
}

bool StepServer::Guest::has_run(const Step& step) const {
  if (!transaction || step.continues == recorded_step || step.commands.empty()) return false;
  const auto& recorded = transaction->record.statements;
  return !recorded.empty() && sql_of(recorded.back().command) == sql_of(step.commands.back());
}

void StepServer::log_stall(const Guest& guest, const std::string& what) {
  env_.log.write(LogLevel::warning, "transactions",
                 "the transaction of stream " + std::to_string(guest.id) +
                     " loses the writer because " + what);
}

void StepServer::on_idle_holder(Guest& guest) {
  log_stall(guest, "its client sent nothing for " + to_string(options_.idle_timeout) +
                       " (-transaction-idle-timeout). Do slow work before the first write");
  if (!LOCKSTEP_BUG(waiters_each_time_out))
    for (const auto& [id, other] : guests_)
      if (other->running) other->distrust(Cause::other_idle);
  // If taking the lock is all that it has done, no repeat could tell its client that it lost it.
  const auto& recorded = guest.transaction->record.statements;
  const bool is_only_lock =
      recorded.size() == 1 &&
      sql::write_lock_of(sql_of(recorded.front().command)) != sql::WriteLock::none;
  if (guest.transaction->can_repeat() && !is_only_lock) return suspend(guest, Cause::idle);
  StreamError why =
      time_out_error("was idle for", options_.idle_timeout, "-transaction-idle-timeout");
  why.reason = Reason::idle;
  abort(guest, std::move(why));
}

void StepServer::status_changed() {
  const Checked checked(*this);
  const raft::Core& core = consensus_.core();
  const auto term = core.role() == raft::Role::leader ? std::optional(core.term()) : std::nullopt;
  if (std::exchange(term_, term) == term) return;
  takeover_.end();
  awaits_commit_until_ = {};
  reporters_.clear();
  changes_.forget_keys();
  for (const StreamId id : std::exchange(collected_, {}))
    reply(*guests_.at(id), step_to_retry("the leader has changed"));
  // The proposer ends the holds.
  for (auto next = guests_.begin(); next != guests_.end();) {
    Guest& guest = *(next++)->second;
    drop_transaction(guest);
    guest.failure.reset();
    if (!guest.hold) guest.has_connection = false;
    erase_if_done(guest);
  }
  if (term && version_of(core.membership()) >= wire::kAttemptsVersion &&
      !LOCKSTEP_BUG(takeover_admits_early)) {
    LogIndex last = core.last_index();
    while (last >= core.first_index() && core.term_at(last) == term)
      last = LogIndex{last.value - 1};
    previous_term_ = core.term_at(last).value_or(*term);
    takeover_.begin(env_.clock.now());
    sweeper_.start();
  }
  proposer_.await_takeover(takeover_.is_active());
}

// The transactions that had the writer get it back in their old order, before all other writes.
void StepServer::check_takeover() {
  if (!takeover_.is_active() ||
      !takeover_.is_complete(consensus_.core(), env_.clock.now(),
                             [this](StreamId id) { return guests_.contains(id); }))
    return;
  takeover_.end();
  std::vector<StreamId> collected = std::exchange(collected_, {});
  std::ranges::sort(collected, std::ranges::greater(), [this](StreamId id) {
    const Guest& guest = *guests_.at(id);
    const Step& step = guest.running->step;
    const bool is_locking = guest.transaction && guest.transaction->is_locking;
    return std::tuple(rank_in_takeover(step, is_locking, consensus_.core()), id);
  });
  for (const StreamId id : collected) {
    Guest& guest = *guests_.at(id);
    guest.failure ? reply(guest, failed_step(*guest.failure)) : queue(guest, true);
  }
  proposer_.await_takeover(false);
}

void StepServer::add_to(StreamsStatus& status) const {
  const TimePoint now = env_.clock.now();
  status.suspensions = suspensions_;
  status.repeats = repeats_;
  status.claims = claims_;
  status.empty_commits = empty_commits_;
  status.waiting_for_writer += proposer_.waiting_statements();
  status.conflicts = conflicts_.list(now);
  for (const auto& [id, guest] : guests_) {
    const bool is_waiting = guest->running && !guest->running->has_started;
    if (is_waiting && !guest->holds_writer()) ++status.waiting_for_writer;
    if (!guest->transaction) continue;
    // A large commit keeps the writer until its last entry is proposed.
    const bool commits = guest->hold && guest->hold->commits;
    if (!guest->holds_writer() &&
        !(commits && !guest->transaction->can_repeat() && !status.writer)) {
      if (guest->recorded_step != 0 && !commits) ++status.suspended;
      continue;
    }
    status.writer = {.stream = id,
                     .write_id = guest->hold->write_id,
                     .user = guest->user,
                     .client = guest->client,
                     .age = now - guest->hold->since,
                     .idle = guest->running ? Duration::zero() : now - guest->idle_since,
                     .sql = guest->sql,
                     .is_repeatable = guest->transaction->can_repeat()};
  }
}

}  // namespace lockstep::node
