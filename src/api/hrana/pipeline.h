// The body of a request to /v2/pipeline, /v3/pipeline, /v3/cursor, /v1/execute, /v1/batch or /,
// parsed and validated as a whole. Members that the protocol does not define are ignored. Pure; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/hrana/failure.h"
#include "base/instruments.h"
#include "node/stream/ticket.h"

namespace lockstep::api::hrana {

// Of the requests and batch steps in one body, together.
inline constexpr Tunable<std::size_t> kStepsMax{"hrana_steps_max", 250'000};
// Of the conditions in one body, counting those inside others.
inline constexpr Tunable<std::size_t> kConditionsMax{"hrana_conditions_max", 1'000'000};
inline constexpr Tunable<std::size_t> kConditionDepthMax{"hrana_condition_depth_max", 64};

// A request of version 1 has no baton. It becomes its one operation, followed by `close`. So does
// one to `root`, libSQL's API from before Hrana, whose statements become a batch that stops at its
// first error.
enum class Endpoint : std::uint8_t { pipeline, cursor, v1_execute, v1_batch, root };
// It stands for the path of that route, also in metrics, because / has a route for other methods.
inline constexpr std::string_view kRootStatementsRoute = "POST /";
// Precondition: `path` is that of one of these routes.
Endpoint endpoint_at(std::string_view path);
constexpr bool is_without_baton(Endpoint endpoint) {
  return endpoint != Endpoint::pipeline && endpoint != Endpoint::cursor;
}

enum class StepOutcome : std::uint8_t { skipped, ok, error };

struct Condition {
  enum class Kind : std::uint8_t { ok, error, negation, all, any, is_autocommit };
  Kind kind = Kind::all;   // Without operands, this is true.
  std::uint32_t step = 0;  // Of `ok` and `error`. It is an earlier step of the batch.
  std::vector<Condition> operands = {};

  [[nodiscard]] bool holds(const std::vector<StepOutcome>& earlier, bool is_autocommit) const;
};

// A text that is sent along has no id. A stored one has no text until Sessions resolves the id.
struct SqlText {
  std::optional<std::int32_t> id = {};
  std::shared_ptr<const std::string> text = {};
};

struct Step {
  // For node::Streams. If `stored` has an id, the command's SQL is empty: see with_sql().
  std::string command;
  SqlText stored = {};
  bool wants_rows = true;
  Condition condition = {};
  bool has_update_or_delete = false;  // Describes the text in `command`.

  // Whether the statement is an UPDATE or a DELETE. Precondition: stored SQL is resolved.
  [[nodiscard]] bool updates_or_deletes() const;
};

// What the protocol calls a stream request.
struct Operation {
  enum class Kind : std::uint8_t {
    close,
    execute,
    batch,
    sequence,
    describe,
    store_sql,
    close_sql,
    get_autocommit,
  };
  Kind kind = Kind::close;
  std::vector<Step> steps = {};  // `execute` and `describe` have one, and `batch` has any number.
  SqlText sql = {};              // Of `sequence`, `store_sql` and `close_sql`.
};
std::string_view name_of(Operation::Kind kind);

struct Pipeline {
  Endpoint endpoint = Endpoint::pipeline;
  std::optional<std::string> baton = {};
  std::vector<Operation> operations = {};  // A cursor has one batch. Only the last may be `close`.
  std::optional<node::Ticket> claim = {};
  bool uses_stored_sql = false;
  std::uint64_t digest = 0;  // Of the endpoint and the operations, however they were spelled.

  [[nodiscard]] bool closes() const {
    return !operations.empty() && operations.back().kind == Operation::Kind::close;
  }
};

// The message of a failure names the member that is wrong, such as `requests[2].stmt.args[0]`.
// The members `claim` and `stamp` are defined only for a client with the option `claims`. A stamp
// becomes that of its statement's command.
std::expected<Pipeline, Failure> parse_pipeline(std::string_view body, Endpoint endpoint,
                                                bool has_claims = false);

// A command without arguments.
std::string command_of(std::string_view sql);
// The command with its arguments and another text. Precondition: it is the command of a Step.
std::string with_sql(std::string_view command, std::string_view sql);

}  // namespace lockstep::api::hrana
