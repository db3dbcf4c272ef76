// A Hrana request as its client means it, and the response as the client reads it. The clients and
// the oracles share these types with each other, but no code with the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sql/result.h"

namespace lockstep::sim::hrana {

// Each statement that writes contains a tag: a unique number from this one on, as a literal, an
// argument or a comment. The tag identifies the statement in the log. No other number is as large.
inline constexpr std::int64_t kFirstTag = 7'000'000'000;
// This table never exists.
inline constexpr char kMissingTable[] = "hr_missing";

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
};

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

  [[nodiscard]] bool closes() const {
    return !operations.empty() && operations.back().kind == Operation::Kind::close;
  }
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

}  // namespace lockstep::sim::hrana
