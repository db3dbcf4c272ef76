#include "session.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "own_names.h"
#include "process.h"

namespace lockstep::library {
namespace {

using Kind = client::Statement::Kind;

// A thread that is cancelled in the middle of a request would leave its outcome unknown.
struct Uncancellable {
  Uncancellable() { ::pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before); }
  ~Uncancellable() { ::pthread_setcancelstate(before, nullptr); }
  int before = PTHREAD_CANCEL_ENABLE;
};

}  // namespace

Session::Session(Database& database, bool is_read_only)
    : database_(database),
      stream_(database.cluster),
      options_{.timeout = database.settings.timeout},
      guard_(database, stream_, options_,
             [this](const client::Statement& statement) { return send(statement); }) {
  stream_.set_later(client::Statement(database.settings.foreign_keys ? "PRAGMA foreign_keys=1"
                                                                     : "PRAGMA foreign_keys=0"));
  if (is_read_only) stream_.set_later(client::Statement("PRAGMA query_only=1"));
}

Response Session::run(const Request& request, int stop) {
  const Uncancellable uncancellable;
  const std::scoped_lock lock(mutex_);
  options_.waiting.stop = stop;
  was_in_transaction_ = failure_ || is_open();
  if (!is_broken_) {
    try {
      Response response = run_checked(request);
      note_state();
      return response;
    } catch (const std::exception&) {
      is_broken_ = true;
    }
  }
  return {{SQLITE_IOERR,
           "the process ran out of memory during a request, so a commit may or may not have "
           "happened. Open a new connection, and check the data"}};
}

Response Session::run_checked(const Request& request) {
  const client::Statement& statement = request.statement;
  const Kind kind = statement.kind;
  if (failure_ && kind == Kind::rollback) {
    failure_.reset();
    return {};
  }
  // If this failed, Rails would drop the connection, and commit the transaction's rest on a new
  // one.
  if (failure_ && kind == Kind::rollback_to) return {};
  if (failure_ && kind != Kind::begin && kind != Kind::begin_deferred)
    return {
        {SQLITE_ABORT_ROLLBACK,
         "the transaction has failed, and statements are refused until ROLLBACK. The cause was: " +
             *failure_}};
  return guard_.run(statement, [&] { return run_admitted(request); });
}

Response Session::run_admitted(const Request& request) {
  const client::Statement& statement = request.statement;
  const Kind kind = statement.kind;
  Verdict checked;
  if (kind == Kind::read || kind == Kind::write) {
    checked = check_own_names(database_, request.own_names, statement, request.has_zone_argument,
                              [this](const char* sql, client::Spool& rows) {
                                Response response = send(client::Statement(sql));
                                rows = std::move(response.result.rows);
                                return response.verdict;
                              });
  }
  if (!checked.is_ok()) return {std::move(checked)};
  Response response = send(statement);
  if (response.verdict.is_ok()) {
    failure_.reset();
    note_schema_change(database_, statement);
  } else {
    explain_missing_name(request.own_names, response.verdict);
  }
  if (kind == Kind::read) access_ = std::max(access_, SQLITE_TXN_READ);
  if (kind == Kind::write || kind == Kind::begin) access_ = SQLITE_TXN_WRITE;
  return response;
}

Response Session::send(const client::Statement& statement) {
  const bool was_open = is_open();
  Response response;
  const client::Outcome outcome = stream_.run(
      statement, [&](client::StatementResult&& result) { response.result = std::move(result); },
      options_);
  response.verdict = verdict_of(outcome, was_open);
  if (outcome) return response;
  const bool is_unknown = outcome.kind == client::Outcome::Kind::unknown;
  if (is_unknown) warn(outcome.message);
  if (response.verdict.code == SQLITE_BUSY && outcome.message.contains("This process uses cluster"))
    response.verdict = {SQLITE_CANTOPEN, outcome.message};
  // Only a constraint with ON CONFLICT ROLLBACK ends a transaction as the program has asked.
  if (was_open && stream_.state() != client::Stream::State::open &&
      outcome.code != "SQLITE_CONSTRAINT")
    fail_transaction(is_unknown ? response.verdict.message : outcome.message);
  return response;
}

void Session::fail_transaction(std::string cause) {
  // A program that waits while it reads these words would repeat the refused statement for ever.
  constexpr std::string_view kLocked = "database is locked";
  if (const std::size_t at = cause.find(kLocked); at != std::string::npos)
    cause.replace(at, kLocked.size(), "a conflict");
  failure_ = std::move(cause);
  stream_.rollback();
}

void Session::note_state() {
  if (!is_open()) access_ = SQLITE_TXN_NONE;
  transaction_process_ = is_open() ? ::getpid() : 0;
}

void Session::discard_response() {
  const Uncancellable uncancellable;
  const std::scoped_lock lock(mutex_);
  if (is_open() && was_in_transaction_)
    fail_transaction("the program left a statement from its busy or progress handler");
  stream_.rollback();
  note_state();
}

void Session::close() noexcept try {
  const Uncancellable uncancellable;
  const std::scoped_lock lock(mutex_);
  stream_.close();
} catch (const std::exception&) {
  // Without memory for the request, the server's idle timeout ends the transaction.
}

Session::State Session::state() {
  const std::scoped_lock lock(mutex_);
  const bool has_failed = failure_ || is_broken_;
  return {has_failed || is_open(), has_failed ? SQLITE_TXN_WRITE : access_, stream_.has_objects(),
          stream_.counters()};
}

bool Session::needs_rollback_at_exit() const {
  return transaction_process_ == ::getpid();
}

void Session::end_at_exit() {
  const std::scoped_lock lock(mutex_);
  if (is_open()) fail_transaction("the process is exiting");
}

}  // namespace lockstep::library
