#include "caller.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <exception>
#include <system_error>
#include <utility>

#include "background.h"
#include "handles.h"
#include "open_sessions.h"
#include "process.h"

namespace lockstep::library {
namespace {

constexpr Duration kBusyInterval = milliseconds(2);
constexpr Duration kProgressInterval = milliseconds(10);
// For another thread that wants the connection, a handler that takes longer has been left for good.
constexpr Duration kHandlerTimeMax = seconds(1);

int make_event() {
  const int descriptor = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  if (descriptor < 0)
    throw std::system_error(errno, std::generic_category(), "cannot create an eventfd");
  return descriptor;
}

}  // namespace

Caller::Caller(sqlite3* db, std::shared_ptr<Session> session)
    : db_(db), session_(std::move(session)), process_(::getpid()), stop_(make_event()) {
  add_session(session_);
}

Caller::~Caller() {
  check_process();
  if (is_orphan_) return;  // The process keeps the session, which must not even be destroyed.
  if (pending_) {
    interrupt();
    pending_->response.wait();
  }
  session_->close();
  remove_session(session_);
  if (stop_ >= 0) ::close(stop_);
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

void Caller::interrupt() const {
  const int error = errno;
  if (process_ == ::getpid()) ::eventfd_write(stop_, 1);
  errno = error;
}

// A child must not use its parent's eventfd, nor close it: the number may have another owner now.
void Caller::check_process() {
  if (process_ == ::getpid()) return;
  stop_ = -1;
  process_ = ::getpid();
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
  while (pending_) settle(last_ticket_);
  if (stop_ < 0) stop_ = make_event();
  // sqlite3_interrupt() sets its flag before the event, so none is lost here.
  eventfd_t count = 0;
  ::eventfd_read(stop_, &count);
  if (sqlite3_is_interrupted(db_) != 0) interrupt();
  const Callbacks callbacks = shim_callbacks(db_);
  const bool may_wait = may_wait_for_writer(request.statement);
  if (is_orphan_) {
    response_ = Response{
        {SQLITE_MISUSE,
         "another thread used this connection when the process forked. Open a new connection"}};
  } else if (callbacks.progress != nullptr || (callbacks.busy != nullptr && may_wait)) {
    auto job = [session = session_, own = std::move(request), stop = stop_.load()] {
      return session->run(own, stop);
    };
    pending_ = {in_background(std::move(job)), std::this_thread::get_id(), may_wait, Clock::now()};
  } else {
    response_ = session_->run(request, stop_);
    publish_state();
  }
  return ++last_ticket_;
}

void Caller::await(Ticket ticket) {
  int busy_calls = 0;
  auto next_progress = Clock::now() + kProgressInterval;
  while (is_pending(ticket) &&
         pending_->response.wait_for(kBusyInterval) != std::future_status::ready) {
    const Callbacks callbacks = shim_callbacks(db_);
    const auto now = pending_->handler_called_at = Clock::now();
    if (callbacks.progress != nullptr && now >= next_progress) {
      const bool stops =
          unlocked([&] { return callbacks.progress(callbacks.progress_argument); }) != 0;
      if (stops && is_pending(ticket)) interrupt();
      next_progress = stops ? Clock::time_point::max() : Clock::now() + kProgressInterval;
    } else if (callbacks.busy != nullptr && pending_->may_wait_for_writer) {
      // The request keeps its place in the queue, even if the handler gives up.
      const bool goes_on =
          unlocked([&] { return callbacks.busy(callbacks.busy_argument, busy_calls); }) != 0;
      busy_calls = goes_on ? busy_calls + 1 : 0;
    }
    check_process();
  }
}

Response Caller::finish(Ticket ticket) {
  await(ticket);
  if (is_pending(ticket)) {
    publish_state();
    return std::exchange(pending_, std::nullopt)->response.get();
  }
  if (response_) return *std::exchange(response_, std::nullopt);
  if (ticket == abandoned_ticket_) return {abandoned_verdict_};
  return {{SQLITE_IOERR,
           "the connection was used during a busy or progress handler, so this statement may or "
           "may not have committed. Check the data"}};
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

// The verdict is kept, because a handler that was only slow still returns.
void Caller::abandon() {
  interrupt();
  Verdict verdict = std::exchange(pending_, std::nullopt)->response.get().verdict;
  const bool is_undone = session_->state().in_transaction;
  session_->discard_response();
  publish_state();
  if (verdict.is_ok())
    verdict = is_undone ? Verdict{SQLITE_INTERRUPT}
                        : Verdict{SQLITE_ERROR,
                                  "the statement took effect, but its result was lost, because the "
                                  "connection was used during a busy or progress handler"};
  abandoned_ticket_ = last_ticket_;
  abandoned_verdict_ = std::move(verdict);
}

void Caller::publish_state() {
  state_ = session_->state();
  in_transaction_ = state_.in_transaction;
  const client::Counters& counters = state_.counters;
  shim_set_counters(db_, counters.last_insert_rowid, counters.changes, counters.total_changes);
}

}  // namespace lockstep::library
