#include "session.h"

#include <unistd.h>

#include <algorithm>
#include <exception>
#include <optional>
#include <utility>

#include "client/process_id.h"
#include "open_sessions.h"
#include "process.h"

namespace lockstep::library {
namespace {

using StatementKind = client::Statement::Kind;

constexpr Session::State kBrokenState{true, SQLITE_TXN_WRITE, false, {}};
constexpr char kLeftFromHandler[] =
    "the program left a statement from a signal, busy or progress handler, or used the connection "
    "there";

}  // namespace

Session::Session(Database& database, bool is_read_only)
    : database_(database),
      outage_(Outage::of(database)),
      stream_(database.cluster, &database.statements),
      options_{.timeout = database.settings.timeout},
      guard_(
          database, stream_, options_,
          [this](const client::Statement& statement) { return send(statement); },
          [this](std::string cause) { fail_transaction(std::move(cause)); }),
      quoting_(database, stream_, std::bind_front(&Session::send_all, this)),
      names_(database, stream_, std::bind_front(&Session::send_all, this),
             [this](std::string cause) { fail_transaction(std::move(cause)); }) {
  stream_.set_later(client::Statement(database.settings.foreign_keys ? "PRAGMA foreign_keys=1"
                                                                     : "PRAGMA foreign_keys=0"));
  if (is_read_only) stream_.set_later(client::Statement("PRAGMA query_only=1"));
}

// The work ends early if it is abandoned, or runs out of memory.
void Session::perform(BusyCall busy, const std::function<void(RequestWaiter&)>& work) {
  const auto waiter = std::make_shared<RequestWaiter>(mutex_, outage_, std::move(busy));
  const RequestWaiter::Scope scope(*waiter);
  try {
    if (const auto waiting = std::exchange(waiter_, waiter)) take_over(*waiting);
    work(*waiter);
  } catch (const RequestWaiter::Abandoned&) {
    return;
  } catch (const std::exception&) {
    is_broken_ = true;
  }
  waiter_.reset();
}

void Session::take_over(RequestWaiter& waiting) {
  waiting.abandon();
  std::string cause = kLeftFromHandler;
  if (may_commit_) cause += ". Its commit may or may not have taken effect";
  if (transaction_.is_live()) transaction_.fail(std::move(cause));
  stream_.abandon();
}

Session::Finished Session::run(const Request& request, int stop, BusyCall busy) {
  std::optional<Finished> finished;
  perform(std::move(busy), [&](RequestWaiter& waiter) {
    if (is_broken_) return;
    options_.waiting.stop = stop;
    if (request.probes_when_slow) waiter.probe_when_slow(database_.cluster);
    Response response = run_checked(request);
    const client::Statement& statement = request.statement;
    waiter.note_end(response.verdict,
                    (statement.kind == StatementKind::read && statement.pragma.empty()) ||
                        statement.kind == StatementKind::write);
    finished = {std::move(response), note_state()};
  });
  if (finished) return *std::move(finished);
  return {{{SQLITE_IOERR,
            "the process ran out of memory or began to exit during a request, so a commit may or "
            "may not have happened. Open a new connection, and check the data"}},
          kBrokenState};
}

Response Session::run_checked(const Request& request) {
  const client::Statement& statement = request.statement;
  may_commit_ = statement.kind == StatementKind::commit || statement.kind == StatementKind::release;
  if (std::optional<Verdict> verdict = transaction_.intercept(statement))
    return {*std::move(verdict)};
  if (statement.kind == StatementKind::describe) return run_guarded(request);
  if (const std::optional<client::Statement> savepoint = transaction_.unsent_savepoint()) {
    if (Response begun = run_guarded({*savepoint}); !begun.verdict.is_ok()) return begun;
    transaction_.note_savepoint_sent();
  }
  // The guard would take a lost TEMP table for the main table of that name.
  Response response = stream_.drops_lost_object(statement) ? send(statement) : run_guarded(request);
  if (response.verdict.is_ok()) transaction_.note_success(statement, is_open());
  return response;
}

Response Session::run_guarded(const Request& request) {
  return guard_.run(request.statement, [&] { return run_admitted(request); });
}

Response Session::run_admitted(const Request& request) {
  if (Verdict applied = quoting_.apply(request); !applied.is_ok()) return {std::move(applied)};
  Response response = names_.run(request);
  const StatementKind kind = request.statement.kind;
  if (kind == StatementKind::read) access_ = std::max(access_, SQLITE_TXN_READ);
  if (kind == StatementKind::write || kind == StatementKind::begin) access_ = SQLITE_TXN_WRITE;
  return response;
}

Response Session::send(const client::Statement& statement) {
  Response response;
  response.verdict = send_all({&statement, 1}, [&](client::StatementResult&& result) {
    response.result = std::move(result);
  });
  return response;
}

Verdict Session::send_all(std::span<const client::Statement> statements,
                          const client::Stream::Receiver& receiver) {
  const bool was_live = transaction_.is_live();
  const client::Outcome outcome = stream_.run(statements, receiver, options_);
  Verdict verdict = verdict_of(outcome, was_live);
  if (outcome) return verdict;
  const bool is_unknown = outcome.kind == client::Outcome::Kind::unknown;
  // Some programs, such as Bacula, report that a statement has failed without its message.
  if (outcome.has_lost_objects) {
    warn("a connection to " + database_.path + " has lost its TEMP objects: " + outcome.message);
  } else if (is_unknown) {
    warn(outcome.message);
  }
  if (verdict.code == SQLITE_BUSY && outcome.met_other_cluster)
    verdict = {SQLITE_CANTOPEN, outcome.message};
  if (stream_.state() == client::Stream::State::open) return verdict;
  // Only a constraint with ON CONFLICT ROLLBACK ends a transaction as the program has asked.
  if (was_live && outcome.code == client::Code::sqlite_constraint) {
    transaction_.note_rollback();
  } else if (was_live || is_open()) {
    fail_transaction(is_unknown ? verdict.message : outcome.message);
  }
  return verdict;
}

void Session::fail_transaction(std::string cause) {
  if (transaction_.is_live()) transaction_.fail(std::move(cause));
  stream_.rollback();
}

Session::State Session::note_state() {
  if (!is_open()) access_ = SQLITE_TXN_NONE;
  const bool has_objects = stream_.has_objects();
  holding_process_ = is_open() || has_objects ? client::current_process() : 0;
  if (has_objects) {
    used_at_ = std::chrono::steady_clock::now();
    start_keep_alives();
  }
  return {transaction_.is_open(), transaction_.has_failed() ? SQLITE_TXN_WRITE : access_,
          has_objects, stream_.counters()};
}

Session::State Session::discard_response(bool was_in_transaction) {
  State state = kBrokenState;
  perform({}, [&](RequestWaiter&) {
    if (is_broken_) return;
    if (was_in_transaction) {
      fail_transaction(kLeftFromHandler);
    } else {
      transaction_.note_rollback();
      stream_.rollback();
    }
    state = note_state();
  });
  return state;
}

void Session::close() noexcept try {
  perform({}, [this](RequestWaiter&) {
    holding_process_ = 0;
    stream_.close();
  });
} catch (const std::exception&) {
  // Without memory for the request, the server's idle timeout ends the transaction.
}

bool Session::is_in_use() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  return !lock || waiter_;
}

// This has no waiter, so a request of the program waits for its end instead of abandoning it.
bool Session::keep_objects_alive(Duration idle) {
  if (!needs_end_at_exit()) return false;
  const std::scoped_lock lock(mutex_);
  if (is_broken_ || !stream_.has_objects()) return false;
  // An idle transaction must not keep the writer.
  if (!waiter_ && !stream_.is_open_on_server() &&
      std::chrono::steady_clock::now() - used_at_ >= idle)
    stream_.keep_alive();
  return true;
}

bool Session::needs_end_at_exit() const {
  return holding_process_ == ::getpid();
}

void Session::end_at_exit(std::thread::id exiting) {
  const auto is_running_elsewhere = [&] {
    const std::scoped_lock lock(mutex_);
    return waiter_ && waiter_->thread() != exiting;
  };
  while (is_running_elsewhere()) std::this_thread::sleep_for(milliseconds(1));
  perform({}, [this](RequestWaiter&) {
    fail_transaction("the process is exiting");
    if (stream_.has_objects()) stream_.abandon();
  });
}

}  // namespace lockstep::library
