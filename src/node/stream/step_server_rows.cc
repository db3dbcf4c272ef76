// What suspended concurrent transactions keep from other writes: the rowids that they were told,
// and the rows that they have changed. Both are computed from the guests when they are needed. They
// only prevent conflicts; a repeat is checked in the same way without them.
#include <algorithm>
#include <utility>

#include "base/bugs.h"
#include "base/instruments.h"
#include "node/stream/step_server_guest.h"

namespace lockstep::node {
namespace {

// A step waits for a transaction only until that has been idle for this long.
constexpr Tunable<Duration> kRowHolderIdleMax{"row_lock_idle_timeout", milliseconds(250)};
constexpr Tunable<Duration> kRowWaitMax{"row_lock_wait_timeout", seconds(1)};

}  // namespace

sql::GeneratedKeys StepServer::reserved_keys(const Guest* except) const {
  if (LOCKSTEP_BUG(keys_not_reserved)) return {};
  sql::GeneratedKeys highest;
  for (const auto& [id, guest] : guests_)
    if (guest.get() != except && guest->may_be_repeated() && guest->transaction->keys_were_reserved)
      keep_highest(highest, guest->transaction->highest);
  std::ranges::sort(highest, {}, &sql::GeneratedKey::table);
  return highest;
}

// A step that has waited for a row holds it from the moment at which it queues for the writer
// again. Otherwise a later step could pass it.
StepServer::RowLocks StepServer::row_locks() const {
  const TimePoint now = env_.clock.now();
  RowLocks locks;
  for (const auto& [id, guest] : guests_) {
    if (!guest->may_be_repeated()) continue;
    if (guest->running || now - guest->idle_since < kRowHolderIdleMax())
      for (const sql::ChangedRow& changed : guest->transaction->rows)
        locks.emplace_back(changed.row, id);
    if (guest->running && guest->running->wait && guest->hold &&
        guest->hold->phase != Guest::Hold::Phase::ending)
      locks.emplace_back(guest->running->wait->row, id);
  }
  std::ranges::sort(locks);
  return locks;
}

std::vector<sql::RowId> StepServer::rows_to_wait_for(const Guest& guest) const {
  const std::optional<Guest::RowWait>& wait = guest.running->wait;
  if (wait && wait->is_given_up) return {};
  std::vector<sql::RowId> rows;
  for (const auto& [row, holder] : row_locks()) rows.push_back(row);
  for (const sql::ChangedRow& own : guest.transaction->rows) std::erase(rows, own.row);
  if (wait) std::erase(rows, wait->row);
  return rows;
}

// The executor has undone the step, and is suspending the transaction.
void StepServer::begin_row_wait(Guest& guest, sql::RowId row) {
  Guest::Running& running = *guest.running;
  if (!running.wait) running.wait = {.since = env_.clock.now()};
  running.wait->row = row;
  running.has_started = false;
  running.stamps.clear();
  if (guest.recorded_step != 0) note_suspension(guest, Cause::other_write);
}

void StepServer::add_row_waiter(const Guest& guest) {
  const auto since = [this](StreamId id) { return guests_.at(id)->running->wait->since; };
  row_waiters_.insert(std::ranges::upper_bound(row_waiters_, since(guest.id), {}, since), guest.id);
  row_waker_.poke();
}

// Follows the waiting steps from the holder of the guest's row. If that leads back to the guest,
// nothing would end its wait before the limit.
bool StepServer::is_deadlocked(const Guest& guest, const RowLocks& locks) const {
  const Guest* waiter = &guest;
  for (std::size_t steps = 0; steps < guests_.size(); ++steps) {
    const std::optional<StreamId> holder = holder_of(locks, waiter->running->wait->row);
    if (!holder || *holder == guest.id) return holder.has_value();
    waiter = guests_.at(*holder).get();
    if (!waiter->running || !waiter->running->wait || waiter->hold) return false;
  }
  return false;
}

void StepServer::wake_row_waiters() {
  const Checked checked(*this);
  if (row_waiters_.empty()) return row_waker_.stop();
  RowLocks locks = row_locks();
  for (const StreamId id : std::exchange(row_waiters_, {})) {
    Guest& guest = *guests_.at(id);
    if (!guest.transaction) {
      reply(guest,
            guest.failure ? failed_step(*guest.failure) : step_to_retry("the leader has changed"));
      continue;
    }
    Guest::RowWait& wait = *guest.running->wait;
    if (holder_of(locks, wait.row)) {
      wait.is_given_up =
          env_.clock.now() - wait.since >= kRowWaitMax() || is_deadlocked(guest, locks);
      if (!wait.is_given_up) {
        row_waiters_.push_back(id);
        continue;
      }
    }
    const std::pair lock(wait.row, id);
    locks.insert(std::ranges::upper_bound(locks, lock), lock);
    acquire(guest, false);
  }
}

std::optional<StreamId> StepServer::holder_of(const RowLocks& locks, sql::RowId row) {
  const auto found = std::ranges::lower_bound(locks, row, {}, &RowLocks::value_type::first);
  return found != locks.end() && found->first == row ? std::optional(found->second) : std::nullopt;
}

void keep_highest(sql::GeneratedKeys& highest, const sql::GeneratedKeys& keys) {
  for (const sql::GeneratedKey& key : keys) {
    const auto found = std::ranges::find(highest, key.table, &sql::GeneratedKey::table);
    if (found == highest.end()) {
      highest.push_back(key);
    } else {
      found->rowid = std::max(found->rowid, key.rowid);
    }
  }
}

}  // namespace lockstep::node
