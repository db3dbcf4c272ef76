#include "errors.h"

#include <utility>

namespace lockstep::library {
namespace {

using client::Code;

int code_of_refusal(const client::Outcome& outcome) {
  // A number from the network must not pass for success or for a row.
  const int primary = outcome.extended_code & 0xff;
  if (outcome.extended_code > 0 && primary >= SQLITE_ERROR && primary <= SQLITE_NOTADB)
    return outcome.extended_code;
  if (outcome.code.is_one_of({Code::wrong_cluster, Code::tls_refused, Code::not_lockstep}))
    return SQLITE_CANTOPEN;
  return outcome.code == Code::request_too_large ? SQLITE_TOOBIG : SQLITE_ERROR;
}

}  // namespace

Verdict cluster_error(std::string message) {
  return {.code = SQLITE_ERROR, .message = std::move(message), .is_from_cluster = true};
}

Verdict lost_result_error(std::string message) {
  Verdict verdict = cluster_error(std::move(message));
  verdict.has_committed = true;
  return verdict;
}

Verdict verdict_of(const client::Outcome& outcome, bool in_transaction) {
  using enum client::Outcome::Kind;
  if (outcome.kind == success) return {};
  // The cause is left out. Laravel repeats a write whose error has words such as "reset by peer".
  if (outcome.kind == unknown)
    return {SQLITE_IOERR,
            std::string("the outcome of the commit is unknown: it may or may not take effect, so "
                        "check the data before you repeat it. The cause is on standard error") +
                (outcome.has_lost_objects
                     ? ". The connection also lost its TEMP objects; create them again"
                     : "")};
  if (outcome.has_committed()) return lost_result_error(outcome.message);
  // The loss is reported once, and a program would repeat a busy statement without a look.
  if (outcome.has_lost_objects) return cluster_error(outcome.message);
  if (outcome.kind == cancelled) return {SQLITE_INTERRUPT};
  if (outcome.kind == error && outcome.code == Code::unauthorized)
    return {SQLITE_AUTH, outcome.message +
                             ". Check the option user=NAME after the addresses, and the "
                             "environment variable LOCKSTEP_PASSWORD"};
  if (outcome.kind == error)
    return {.code = code_of_refusal(outcome),
            .message = outcome.message,
            .is_from_cluster = !outcome.is_from_sqlite};
  // Frameworks recognise a retryable error by these words.
  const std::string locked = "database is locked";
  return {in_transaction ? SQLITE_BUSY_SNAPSHOT : SQLITE_BUSY,
          outcome.message.starts_with(locked) ? outcome.message : locked + ": " + outcome.message};
}

}  // namespace lockstep::library
