// The journal of a session: the application's newest requests, with what the client saw of each and
// what the cluster did with it. Reports and advice are derived from it alone.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/http/message.h"
#include "base/time.h"
#include "sim/apptest/app/clients/client_kind.h"
#include "sim/apptest/app/clients/faults.h"
#include "sim/apptest/app/clients/shown_values.h"
#include "sim/apptest/app/clients/sql_access.h"
#include "sim/check/history/history.h"

namespace lockstep::sim {

// Older requests are dropped.
inline constexpr std::size_t kJournalRequestsMax = 10'000;

struct RequestRecord {
  std::uint64_t id = 0;               // Counts all requests of the session, from 1.
  std::optional<RequestPlace> place;  // Only a request with SQL has one, and no claim does.
  TimePoint sent{};
  std::size_t node = 0;
  std::string route;  // The method and the path.
  std::string sql;    // The beginning of the first statement, with its values.
  std::string key;    // The Idempotency-Key.
  bool is_hrana = false;
  ClientKind client_kind = ClientKind::http;
  bool is_lookup = false;  // Hrana without SQL or a baton, as when a driver looks for the leader.
  // It prepares its statement with Hrana's `describe`. `access` is that of the statement.
  bool only_describes = false;
  bool is_from_driver = false;  // Its SQL is a query that a driver sends for its own use.
  // With it, a driver claims a transaction or repeats a request of it (docs/reference/claims.md).
  // The application has not sent it, and never sees its response.
  bool is_claim = false;
  bool may_commit_empty = false;  // It is a COMMIT that gets no entry if nothing has changed.
  bool is_queued = false;
  bool is_local_read = false;  // It asks for level `none`.
  // Equal for requests with the same statements and values. For Hrana it is known only once the
  // request commits, and covers the whole transaction.
  std::uint64_t fingerprint = 0;
  // Likewise, but without the values, numbers and strings. It is known once the request is
  // proposed.
  std::uint64_t shape = 0;

  ClientId client = 0;  // 0 for what the cluster sends to the application.
  // Its position in the order, from 1; 0 if it was not ordered. A claim shares the one before it.
  std::uint64_t turn = 0;
  std::uint64_t late_turn =
      0;                      // The position at which its response was delivered, if that was held.
  RequestPlace own_place;     // Like `place`, but among the requests of its client.
  std::uint64_t content = 0;  // A hash of its target and body, without the baton.
  SqlAccess access;
  StatementPosition shown_statement;  // Where the statement in `sql` stands in the request.
  std::string arguments;              // The first values of the statement in `sql`, if it is Hrana.
  // The statements of an ordered request as wire::Commands, unless they are long, and their time.
  std::vector<std::string> queries;
  WallTime wall_time{};
  std::string baton;
  std::string next_baton;
  std::string ticket;              // Only the first request of a claim has one.
  std::string next_ticket;         // From its response.
  std::uint64_t transaction = 0;   // The ID of the request that began its transaction, or 0.
  std::uint64_t late_copy_of = 0;  // It is this delayed request, which has now arrived.

  bool invites_pause = false;  // Its client may hold a lease afterwards, while another one waits.
  std::optional<AppFault> fault;
  std::string fault_effect;  // What that did, as a phrase.
  bool is_fault_on_demand = false;

  // `ok` includes SQL errors and bad requests; `fail` and `info` call for a retry.
  std::optional<check::Outcome> outcome;  // Empty while the request is open.
  std::string result;                     // What the client saw.
  std::string returned;  // The first rows of the statement in `sql`, even if they were lost.
  bool changes_rows = false;
  bool changes_no_row = false;  // Its only statement is a write, whose count of rows was 0.
  bool is_refused = false;  // Its only statement failed, so its entry can hold nothing but its key.
  bool is_conflict = false;         // A statement failed because of another transaction.
  TableNames published;             // The tables whose changes it made visible to other clients.
  bool is_proposed = false;         // A leader has executed it as a write.
  std::uint64_t proposed_in = 0;    // The newest term in which one has.
  std::uint64_t committed_at = 0;   // The log index, if it changed the database.
  std::uint64_t missed_commit = 0;  // A write that this local read came too early to see.
  std::uint64_t sent_after = 0;     // The last log index that was committed when it was sent.

  [[nodiscard]] bool has_fault(AppFaultKind kind) const { return fault && fault->kind == kind; }
  [[nodiscard]] bool was_aborted() const {
    return has_fault(AppFaultKind::abort_transaction) && outcome == check::Outcome::fail;
  }
};

using Journal = std::deque<RequestRecord>;

// The baton of a Hrana request or response, or "" if it is null.
std::string baton_in(std::string_view json);
// Fills in what the request itself says.
RequestRecord describe_request(const api::Request& request);
// Fills in `queries`, if the request uses a table.
void describe_queries(const api::Request& request, RequestRecord& record);
// The beginning of the target and the body, without `baton`.
std::string request_text(const api::Request& request, std::string_view baton);
// Fills in what the cluster's response says about the statements, before a fault can drop it.
void describe_effects(const api::Response& response, RequestRecord& record);
// Fills in `outcome` and `result`. `response` is null if the connection is reset.
void describe_response(const api::Response* response, RequestRecord& record);

struct StatementsSummary {
  std::uint64_t fingerprint = 0;
  std::uint64_t shape = 0;
  std::string sql;              // As in RequestRecord.
  std::size_t shown_index = 0;  // Of that statement.
  SqlAccess access;
};
// Of encoded wire::Commands. The summary shows the first statement that is not a SELECT or BEGIN.
StatementsSummary summarize_commands(const std::vector<std::string>& commands);

// Whether a report leaves the request out, because it executed none of the application's statements
// and nothing went wrong with it.
bool is_routine(const RequestRecord& record);
// "request 7.2", "a claim", or the route of a request without SQL.
std::string request_name(const RequestRecord& record);
// Its statement and values, or the route of a request without SQL.
std::string request_sql(const RequestRecord& record);
// The same for any one statement.
std::string statement_text(const wire::Statement& statement);
// What it did to the database, such as ", committed at index 7", or "".
std::string request_effect(const RequestRecord& record);
// One printable line without its end.
std::string request_line(const RequestRecord& record, bool shows_client = false);

}  // namespace lockstep::sim
