// A Hrana request as its client means it, and the response as the client reads it. The clients and
// the oracles share these types with each other, but no code with the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/clients/hrana/options.h"
#include "sql/result.h"

namespace lockstep::sim::hrana {

// Each statement that writes contains a tag: a unique number from this one on, as a literal, an
// argument or a comment. The tag identifies the statement in the log. No other number is as large.
inline constexpr std::int64_t kFirstTag = 7'000'000'000;
// This table never exists.
inline constexpr char kMissingTable[] = "hr_missing";
// Triggers insert only into this table, and only its rows hold the time or random numbers.
inline constexpr char kEventTable[] = "hr_events";
// Clients insert both generated rowids and their own into these two. The second is also dropped.
inline constexpr char kClaimTable[] = "hr_claims";
inline constexpr char kChangingTable[] = "hr_extra";
// This is the only table with AUTOINCREMENT.
inline constexpr char kAutoincrementTable[] = "hr_bookings";

// A text that is not UTF-8, and what JSON makes of it.
inline constexpr char kInvalidText[] = "caf\xe9 \xff";
inline constexpr char kReplacedText[] = "caf\xef\xbf\xbd \xef\xbf\xbd";

enum class Role : std::uint8_t {
  read,
  write,
  setting,  // A PRAGMA that changes the stream's state.
  begin,
  begin_read_only,
  begin_immediate,  // Also BEGIN EXCLUSIVE.
  commit,
  rollback,
  // The last word of these three is the savepoint's name.
  savepoint,
  release,
  rollback_to,
};

struct Argument {
  std::string name;  // Empty for a positional argument.
  sql::Cell value;
};

struct Statement {
  Role role = Role::read;
  std::string sql = {};
  std::vector<Argument> arguments = {};

  // Returns 0 if the statement has no tag.
  [[nodiscard]] std::int64_t tag() const;
  [[nodiscard]] bool uses_clock_or_random() const;
  [[nodiscard]] bool reads_counters() const { return sql.contains("changes()"); }
  [[nodiscard]] bool rolls_back_on_conflict() const { return sql.contains("OR ROLLBACK"); }
  [[nodiscard]] bool inserts() const {
    return sql.contains("INSERT") || sql.starts_with("REPLACE");
  }
  [[nodiscard]] bool begins() const {
    return role == Role::begin || role == Role::begin_read_only || role == Role::begin_immediate;
  }
  [[nodiscard]] bool is_commit_or_rollback() const {
    return role == Role::commit || role == Role::rollback;
  }
  [[nodiscard]] bool may_commit() const { return role == Role::commit || role == Role::release; }
  [[nodiscard]] bool may_end_transaction() const {
    return may_commit() || role == Role::rollback || rolls_back_on_conflict();
  }
  // The SQL and its arguments, for a report.
  [[nodiscard]] std::string text() const;
};

// The result of a statement or of another operation, or the error of a whole request.
struct Outcome {
  enum class Status : std::uint8_t { skipped, ok, error };
  Status status = Status::skipped;
  std::string code = {};
  std::string message = {};
  std::string columns = {};                         // Of `describe`, the whole description.
  std::vector<std::vector<std::string>> rows = {};  // See literal_of().
  std::string affected = {};
  std::string rowid = {};      // Empty if it is null.
  bool is_autocommit = false;  // Only of `get_autocommit`.
  // text() leaves the following out. These three are empty without the option `c-api`.
  std::string extended_code = {};
  std::string origins = {};  // Of `describe`: "DATABASE.TABLE.COLUMN;" for each column.
  std::vector<std::string> counters = {};  // last_insert_rowid, changes and total_changes.
  // POST / reports only the names of the columns, in place of `columns` and `rowid`.
  std::optional<std::vector<std::string>> names = {};

  [[nodiscard]] bool is_ok() const { return status == Status::ok; }
  [[nodiscard]] bool has_failed() const { return status == Status::error; }
  [[nodiscard]] std::string text() const;
};

// The value as an SQL literal. Values of different types have different literals.
std::string literal_of(const sql::Cell& value);

struct Condition {
  enum class Kind : std::uint8_t { ok, error, negation, all, any, is_autocommit };
  Kind kind = Kind::ok;
  std::size_t step = 0;
  std::vector<Condition> operands = {};

  [[nodiscard]] bool holds(const std::vector<Outcome>& steps, bool is_autocommit) const;
};

struct Step {
  Statement statement;
  std::optional<Condition> condition = {};
  std::optional<int> sql_id = {};  // It is sent in place of the statement's text.
  bool wants_rows = true;
};

struct Operation {
  enum class Kind : std::uint8_t {
    execute,
    batch,
    sequence,
    describe,
    store_sql,
    close_sql,
    get_autocommit,
    close,
  };
  Kind kind = Kind::execute;
  std::vector<Step> steps = {};
  std::optional<int> sql_id = {};  // Of `store_sql`, `close_sql` and a stored `sequence`.
  std::string sql = {};            // Of `store_sql` and `sequence`.
};

// A mistake that the client makes on purpose. The request must then have no effect.
enum class Flaw : std::uint8_t {
  none,
  invalid_body,
  old_baton,      // A successful request has used the baton.
  unknown_baton,  // No node has issued it.
  taken_key,      // Another request has committed with the key.
  other_cluster,  // The request names a cluster that does not exist.
};

// Whether a request exceeds one of the server's limits, and must then be refused.
enum class Excess : std::uint8_t { none, possible, certain };

// One HTTP request, which may be sent more than once.
struct Call {
  enum class Endpoint : std::uint8_t { v2, v3, cursor };
  Endpoint endpoint = Endpoint::v3;
  std::string baton = {};  // Empty: the request opens a stream.
  std::vector<Operation> operations = {};
  std::string key = {};
  // An earlier run of the transaction, on another stream, has sent this COMMIT with this key.
  bool is_rerun = false;
  Flaw flaw = Flaw::none;
  Excess excess = Excess::none;
  Options options = {};

  [[nodiscard]] bool closes() const {
    return !operations.empty() && operations.back().kind == Operation::Kind::close;
  }
  // The statements that it can execute, in order. Those that it only describes are left out.
  [[nodiscard]] std::vector<Statement> statements() const;
};

struct Reply {
  unsigned status = 200;
  Outcome error = {};      // If the status is not 200.
  std::string baton = {};  // Empty if it is null.
  // For each operation, the outcomes of its steps if it is a batch, and otherwise one outcome.
  std::vector<std::vector<Outcome>> results = {};

  // The first error in the results, or null.
  [[nodiscard]] const Outcome* first_error() const;
};

// Whether the outcome is the error of a node that could not reach the stream, or no longer has it.
[[nodiscard]] bool reports_loss(const Outcome* error);

// Describes a step that a lost stream has reported as skipped, although its condition is the
// success of a step with an unknown outcome. Returns "" if there is none.
[[nodiscard]] std::string wrongly_skipped_step(const Call& call, const Reply& reply);

}  // namespace lockstep::sim::hrana
