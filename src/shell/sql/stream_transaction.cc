#include "shell/sql/stream_transaction.h"

#include <algorithm>
#include <string>
#include <utility>

#include "shell/sql/script_transaction.h"
#include "shell/util/statement_text.h"

namespace lockstep::shell {
namespace {

// A transaction takes the writer with its first request, so that should hold all of it.
constexpr std::size_t kFirstRequestStatementsMax = 100'000;
constexpr std::size_t kFirstRequestBytesMax = 32U << 20U;
// The JSON of such a piece usually stays below 1 MiB, which is the default limit of nginx.
constexpr std::size_t kPieceStatementsMax = 2000;
constexpr std::size_t kPieceBytesMax = 512U << 10U;
constexpr std::size_t kPiecesOfStoppedRequest = 8;

}  // namespace

StreamTransaction::StreamTransaction(Session& session, client::Stream& stream,
                                     std::span<const client::Statement> statements, Plan plan,
                                     bool objects_name_time)
    : session_(session),
      stream_(stream),
      statements_(statements),
      plan_(plan),
      objects_name_time_(objects_name_time) {}

client::Outcome StreamTransaction::run(client::CallOptions options) {
  using client::Code;
  const client::Pragmas pragmas = stream_.pragmas();
  const bool had_objects = stream_.has_objects();
  options.wants_fixed_time = true;
  options.first_statements_max = kFirstRequestStatementsMax;
  options.first_bytes_max = kFirstRequestBytesMax;
  if (plan_.in_pieces) send_less_than(statements_, options);
  const bool may_warn = plan_.moving_time == MovingTime::warn;
  client::Backoff backoff(options.timeout);
  client::Outcome outcome;
  client::Outcome stopped;  // The last failure that has led to smaller pieces.
  while (true) {
    outcome = attempt(options);
    // Smaller requests may fit the node's memory, and each has its own limit on results.
    if (outcome.code == Code::request_too_large ||
        (outcome.code == Code::response_too_large && results_.size() > 1)) {
      options.first_bytes_max = 0;
      if (std::exchange(options.first_statements_max, 0) != 0) continue;
    }
    // A stream with objects cannot be replaced, so it would keep the PRAGMAs and the counters of
    // the statements that have run.
    const bool can_start_again = !had_objects || (results_.empty() && !outcome.has_lost_objects);
    if (failed_piece_.size() > 1 && can_start_again && may_be_limit_of_proxy(outcome)) {
      if (!had_objects && !results_.empty()) stream_.close(pragmas);
      send_less_than(failed_piece_, options);
      stopped = outcome;
      continue;
    }
    if (had_objects || outcome.kind != client::Outcome::Kind::no_effect) break;
    // The next attempt must not see the PRAGMAs and counters that this one has left.
    stream_.close(pragmas);
    outcome.has_lost_objects = false;
    const bool is_final = outcome.reason == "operator" || outcome.reason == "limit" ||
                          outcome.code == Code::unavailable;
    if (is_final || !backoff.wait(session_.stop)) break;
  }
  // The rollback has dropped the objects that the transaction created.
  if (!outcome && !had_objects && stream_.has_objects()) stream_.close(stream_.pragmas());
  if (!lacks_fixed_time_ || !piece_size_) return outcome;
  session_.note(
      "The transaction may read the time, and cannot be sent in smaller requests, because " +
      outcome.message + session_.place);
  if (!may_warn) return outcome;
  lacks_fixed_time_ = false;
  results_.clear();
  return stopped;
}

// A proxy refuses a request with a page of its own. If it only ends the connection or reports a
// timeout, a read tells that from an outage of the cluster. The client has then already sent the
// first request of a transaction again and again. It cannot do that for a later one.
bool StreamTransaction::may_be_limit_of_proxy(const client::Outcome& outcome) {
  if (outcome.code == client::Code::not_lockstep) return true;
  const bool is_lost = outcome.kind == client::Outcome::Kind::no_effect &&
                       (outcome.reason.empty() || outcome.reason == "fault") &&
                       (outcome.code == client::Code::unavailable || piece_size_);
  return is_lost && session_.rows_of("SELECT 1", "linearizable");
}

// Pieces must not give a moving time to a transaction that would have had one time in a request.
void StreamTransaction::send_less_than(Statements stopped, client::CallOptions& options) {
  std::size_t bytes = 0;
  for (const client::Statement& each : stopped) bytes += each.size();
  piece_size_ = {std::min(stopped.size() / kPiecesOfStoppedRequest, kPieceStatementsMax),
                 std::min(bytes / kPiecesOfStoppedRequest, kPieceBytesMax)};
  options.first_statements_max = options.first_bytes_max = 0;
  if (plan_.moving_time == MovingTime::warn) plan_.moving_time = MovingTime::refuse;
}

StreamTransaction::Statements StreamTransaction::first_piece_of(Statements rest) const {
  if (!piece_size_) return rest;
  std::size_t count = 1;
  for (std::size_t bytes = rest.front().size();
       count < std::min(rest.size(), piece_size_->statements); ++count)
    if ((bytes += rest[count].size()) > piece_size_->bytes) break;
  return rest.first(count);
}

client::Outcome StreamTransaction::attempt(const client::CallOptions& options) {
  results_.clear();
  const bool writes = std::ranges::any_of(
      statements_, [](const auto& each) { return each.kind == client::Statement::Kind::write; });
  // An exclusive transaction meets no conflict, and generates keys as SQLite does in every mode.
  const bool locks = writes && !session_.is_query_only();
  stream_.begin_later(client::Statement(locks ? "BEGIN EXCLUSIVE" : "BEGIN"));
  const auto keep = [&](client::StatementResult&& each) {
    HeldResult& held = results_.emplace_back(each.changes, nullptr);
    if (!each.columns.empty())
      held.with_rows = std::make_unique<client::StatementResult>(std::move(each));
  };
  client::Outcome outcome;
  failed_piece_ = {};
  for (Statements rest = statements_; outcome && !rest.empty();) {
    // Only the last query of a request can have a result of any size.
    const Statements piece = writes ? first_piece_of(rest) : rest.first(1);
    rest = rest.subspan(piece.size());
    outcome = stream_.run(piece, keep, options);
    if (!outcome) failed_piece_ = piece;
    // A moving time can also be the cause of an error, such as that of a CHECK constraint.
    if (!outcome && (!outcome.is_from_sqlite || plan_.moving_time != MovingTime::refuse)) break;
    if (client::Outcome checked = check_time(); !checked) outcome = std::move(checked);
  }
  if (outcome)
    outcome = stream_.run(client::Statement(plan_.commits ? "COMMIT" : "ROLLBACK"), {}, options);
  stream_.rollback();
  return outcome;
}

// Fails if the transaction must not go on with the time that it has.
client::Outcome StreamTransaction::check_time() {
  if (plan_.moving_time == MovingTime::accept || stream_.has_fixed_time() || !may_read_time())
    return {};
  const std::string problem =
      "the cluster does not give this transaction one time (a node is older than 0.8.0, or the "
      "transaction ran a query before it needed the writer)";
  if (plan_.moving_time == MovingTime::refuse) {
    lacks_fixed_time_ = true;
    return {client::Outcome::Kind::error, client::Code::leader_too_old, problem};
  }
  if (!std::exchange(has_warned_, true))
    session_.note("Warning: " + problem +
                  ", so the current time may have advanced between its statements. If they compare "
                  "times, store one in a table and use that" +
                  session_.place);
  return {};
}

// The committed schema also has what the transaction drops, and its text has what it creates.
bool StreamTransaction::may_read_time() {
  if (statements_.size() == 1) return false;
  if (may_read_time_) return *may_read_time_;
  if (objects_name_time_ || names_time(statements_)) return may_read_time_.emplace(true);
  const bool only_reads = std::ranges::all_of(statements_, is_read);
  const auto schema =
      session_.rows_of(only_reads ? "SELECT sql FROM sqlite_master WHERE type = 'view'"
                                  : "SELECT sql FROM sqlite_master WHERE type <> 'index'",
                       "linearizable");
  return may_read_time_.emplace(!schema || std::ranges::any_of(*schema, [](const Json& row) {
    return !row.items.empty() && names_current_time(row.items.front().text);
  }));
}

}  // namespace lockstep::shell
