#include "caller.h"

#include <exception>
#include <utility>

#include "background.h"
#include "client/process_id.h"
#include "handles.h"
#include "open_sessions.h"

namespace lockstep::library {
namespace {

constexpr Duration kProgressInterval = milliseconds(10);
// For another thread that wants the connection, a handler that takes longer has been left for good.
constexpr Duration kHandlerTimeMax = seconds(1);

Verdict unknown_after_handler() {
  return {
      SQLITE_IOERR,
      "the connection was used during a signal, busy or progress handler, so this statement may "
      "or may not have committed. Check the data"};
}

}  // namespace

Caller::Caller(sqlite3* db, std::shared_ptr<Session> session)
    : db_(db), session_(std::move(session)), process_(client::current_process()) {
  add_session(session_);
}

Caller::~Caller() {
  check_process();
  if (is_orphan_) return;  // The process keeps the session, which must not even be destroyed.
  if (pending_ && pending_->result.valid() && !cancel() && pending_) {
    const std::shared_future result = pending_->result.share();
    try {
      in_background([session = session_, stop = stop_, result] {
        result.wait();
        session->close();
        remove_session(session);
      });
      return;
    } catch (const std::exception&) {
      result.wait();
    }
  }
  session_->close();
  remove_session(session_);
}

void Caller::enter() {
  sqlite3_mutex_enter(sqlite3_db_mutex(db_));
  ++depth_;
}

void Caller::leave() {
  --depth_;
  sqlite3_mutex_leave(sqlite3_db_mutex(db_));
}

template <class Call>
int Caller::unlocked(Call call) {
  const int depth = depth_;
  for (int i = 0; i < depth; ++i) leave();
  const int result = call();
  for (int i = 0; i < depth; ++i) enter();
  return result;
}

void Caller::check_process() {
  if (process_ == client::current_process()) return;
  process_ = client::current_process();
  is_orphan_ = is_orphan_ || pending_ || session_->is_in_use();
  pending_.reset();
}

bool Caller::may_wait_for_writer(const client::Statement& statement) const {
  using enum client::Statement::Kind;
  const auto kind = statement.kind;
  if (kind == rollback || kind == begin_deferred) return false;
  // A transaction that has written may have been suspended since.
  return kind == write || kind == begin || kind == savepoint || state_.has_objects ||
         state_.access == SQLITE_TXN_WRITE;
}

Caller::Ticket Caller::start(Request request) {
  check_process();
  for (int busy_calls = 0; pending_;) {
    settle(last_ticket_);
    call_busy_handler(last_ticket_, busy_calls);
  }
  if (is_orphan_) return ++last_ticket_;
  // sqlite3_interrupt() sets its flag before it raises the event, so none is lost here.
  stop_descriptor_ = stop_->reset();
  if (sqlite3_is_interrupted(db_) != 0) interrupt();
  const Callbacks callbacks = shim_callbacks(db_);
  Pending pending{.kind = request.statement.kind,
                  .may_wait_for_writer = may_wait_for_writer(request.statement)};
  const bool calls_busy =
      callbacks.busy != nullptr && (pending.may_wait_for_writer || session_->is_in_outage());
  request.probes_when_slow = callbacks.busy != nullptr && !calls_busy;
  if (callbacks.progress == nullptr && !calls_busy) {
    request_ = std::move(request);
    pending_ = std::move(pending);
    return ++last_ticket_;
  }
  // No signal handler may find a request running that is not pending.
  const BlockedSignals blocked;
  pending.result = thread_.start(
      RequestThread::Job([session = session_, own = std::move(request), stop = stop_descriptor_] {
        return session->run(own, stop);
      }));
  pending_ = std::move(pending);
  return ++last_ticket_;
}

// Returns how long to wait before the next call. A handler that sleeps lets Ruby's other threads
// run, so during an outage all waiting is left to it.
Duration Caller::call_busy_handler(Ticket ticket, int& count) {
  const Callbacks callbacks = shim_callbacks(db_);
  if (callbacks.busy == nullptr || !is_pending(ticket)) return kBusyInterval;
  const auto start = pending_->handler_called_at = Clock::now();
  const bool goes_on =
      unlocked([&] { return callbacks.busy(callbacks.busy_argument, count); }) != 0;
  count = goes_on ? count + 1 : 0;
  const bool has_slept = Clock::now() - start >= kBusyInterval / 2;
  return has_slept && session_->is_in_outage() ? Duration{} : kBusyInterval;
}

// This and await() return nothing if a handler has abandoned the request, or has forked.
std::optional<Session::Finished> Caller::run_here(Ticket ticket) {
  BusyCall busy;
  if (shim_callbacks(db_).busy != nullptr)
    busy = [this, ticket, count = 0]() mutable { return call_busy_handler(ticket, count); };
  Session::Finished finished = session_->run(*request_, stop_descriptor_, std::move(busy));
  check_process();
  if (!is_pending(ticket)) return std::nullopt;
  request_.reset();
  return finished;
}

// A signal handler may end the request, which would destroy the future during the wait.
bool Caller::wait_for_result(Duration limit) {
  const BlockedSignals blocked;
  return pending_->result.wait_for(limit) == std::future_status::ready;
}

std::optional<Session::Finished> Caller::await(Ticket ticket) {
  int busy_calls = 0;
  bool calls_busy = pending_->may_wait_for_writer;
  Duration pause = kBusyInterval;
  auto next_progress = Clock::now() + kProgressInterval;
  while (is_pending(ticket) && !wait_for_result(pause) && is_pending(ticket)) {
    const Callbacks callbacks = shim_callbacks(db_);
    const auto now = pending_->handler_called_at = Clock::now();
    calls_busy = calls_busy || session_->is_in_outage();
    if (callbacks.progress != nullptr && now >= next_progress) {
      const bool stops =
          unlocked([&] { return callbacks.progress(callbacks.progress_argument); }) != 0;
      if (stops && is_pending(ticket)) interrupt();
      next_progress = stops ? Clock::time_point::max() : Clock::now() + kProgressInterval;
    } else if (calls_busy) {
      pause = call_busy_handler(ticket, busy_calls);
    }
    check_process();
  }
  if (!is_pending(ticket)) return std::nullopt;
  return pending_->result.get();
}

Response Caller::finish(Ticket ticket) {
  if (is_pending(ticket)) {
    if (auto finished = pending_->result.valid() ? await(ticket) : run_here(ticket)) {
      publish(finished->state);
      pending_.reset();
      return std::move(finished->response);
    }
  } else if (is_orphan_) {
    return {{SQLITE_MISUSE,
             "another thread used this connection when the process forked. Open a new connection"}};
  }
  return {ticket == abandoned_ticket_ ? abandoned_verdict_ : unknown_after_handler()};
}

void Caller::settle(Ticket ticket) {
  if (pending_) check_process();
  while (is_pending(ticket)) {
    if (pending_->thread == std::this_thread::get_id() ||
        Clock::now() - pending_->handler_called_at > kHandlerTimeMax)
      return abandon();
    unlocked([] { return sqlite3_sleep(1); });
  }
}

// Returns whether the request's result is ready. A commit cannot end during an outage, and waiting
// for it here would stop all of Ruby's threads: this may run in a finalizer, where the busy handler
// must not be called.
bool Caller::cancel() {
  const Ticket ticket = last_ticket_;
  interrupt();
  pending_->thread = std::this_thread::get_id();
  while (is_pending(ticket) && !wait_for_result(kBusyInterval))
    if (session_->is_in_outage()) return false;
  return is_pending(ticket);
}

// The verdict is kept, because a handler that was only slow still returns.
void Caller::abandon() {
  using Kind = client::Statement::Kind;
  const bool was_in_transaction = state_.in_transaction;
  const Kind kind = pending_->kind;
  const bool may_commit =
      was_in_transaction ? kind == Kind::commit || kind == Kind::release : kind == Kind::write;
  abandoned_ticket_ = last_ticket_;
  abandoned_verdict_ = may_commit ? unknown_after_handler() : Verdict{SQLITE_INTERRUPT};
  if (pending_->result.valid()) {
    if (!cancel()) return;
    const auto [response, state] = pending_->result.get();
    if (!response.verdict.is_ok()) {
      abandoned_verdict_ = response.verdict;
    } else if (state.in_transaction) {
      abandoned_verdict_ = {SQLITE_INTERRUPT};
    } else {
      abandoned_verdict_ = lost_result_error(
          "the statement took effect, but its result was lost, because the "
          "connection was used during a signal, busy or progress handler");
    }
  }
  publish(session_->discard_response(was_in_transaction));
  pending_.reset();
}

void Caller::publish(const Session::State& state) {
  state_ = state;
  in_transaction_ = state_.in_transaction;
  const client::Counters& counters = state_.counters;
  shim_set_counters(db_, counters.last_insert_rowid, counters.changes, counters.total_changes);
}

}  // namespace lockstep::library
