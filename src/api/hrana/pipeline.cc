#include "api/hrana/pipeline.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

#include "api/db/statements.h"
#include "api/hrana/json_tree.h"
#include "api/json/json_number.h"
#include "api/text/go_format.h"
#include "api/text/lenient_base64.h"
#include "base/base64.h"
#include "base/bugs.h"
#include "base/hash.h"
#include "sql/util/nesting.h"
#include "sql/util/schema_text.h"
#include "sql/util/sql_text.h"
#include "wire/command.h"

namespace lockstep::api::hrana {
namespace {

// Of one SQL text, and of one statement with its arguments.
constexpr Tunable<std::size_t> kStatementBytesMax{"hrana_statement_bytes_max", kCommandBytesMax};

using Json = JsonTree::Value;

// In the order of their enumerations.
constexpr auto kOperationNames =
    std::to_array<std::string_view>({"close", "execute", "batch", "sequence", "describe",
                                     "store_sql", "close_sql", "get_autocommit"});
constexpr auto kConditionNames =
    std::to_array<std::string_view>({"ok", "error", "not", "and", "or", "is_autocommit"});
constexpr auto kJsonTypeNames = std::to_array<std::string_view>(
    {"null", "true or false", "a number", "a string", "an array", "an object"});
enum class ValueType : std::uint8_t { null, integer, real, text, blob };
constexpr auto kValueTypeNames =
    std::to_array<std::string_view>({"null", "integer", "float", "text", "blob"});

wire::CommandWriter writer_of(std::string_view sql) {
  wire::CommandWriter writer(wire::CommandKind::request, false, false, {});
  writer.statement(sql);
  return writer;
}

bool is_update_or_delete(std::string_view sql) {
  const std::string word = sql::first_word(sql);
  if (word != "with") return word == "update" || word == "delete";
  // Only INSERT and REPLACE have the keyword INTO, and an upsert has UPDATE as well.
  return !sql::has_word(sql, "into") &&
         (sql::has_word(sql, "update") || sql::has_word(sql, "delete"));
}

// An error's text is the path from the value being read, a colon, and the complaint. Each caller
// puts its own part of the path in front, so a valid body costs no path.
std::unexpected<Error> wrong(std::string_view member, std::string_view complaint) {
  return fail(Errc::invalid, fmt::format("{}{}: {}", member.empty() ? "" : ".", member, complaint));
}

template <class T>
Result<T> inside(std::string_view member, Result<T> result) {
  if (!result) result.error().text.insert(0, fmt::format(".{}", member));
  return result;
}

Result<std::optional<Json>> optional_member(Json object, std::string_view name, JsonType type) {
  if (object.type() != JsonType::object) return wrong("", "must be an object");
  const std::optional<Json> found = object.find(name);
  if (!found || found->type() == type) return found;
  return wrong(name, fmt::format("must be {}", kJsonTypeNames.at(std::to_underlying(type))));
}

Result<Json> member(Json object, std::string_view name, JsonType type) {
  TRY_ASSIGN(const std::optional<Json> found, optional_member(object, name, type));
  if (!found) return wrong(name, "is missing");
  return *found;
}

// Calls read(element) for each element of the array `name`.
template <class Read>
Status for_each_in(Json object, std::string_view name, bool is_required, Read read) {
  TRY_ASSIGN(const std::optional<Json> array, optional_member(object, name, JsonType::array));
  if (!array) return is_required ? Status(wrong(name, "is missing")) : Status();
  std::size_t index = 0;
  for (const Json element : *array) {
    if (Status status = read(element); !status)
      return inside(fmt::format("{}[{}]", name, index), std::move(status));
    ++index;
  }
  return {};
}

template <class Enum, std::size_t Count>
Result<Enum> type_of(Json object, const std::array<std::string_view, Count>& names) {
  TRY_ASSIGN(const Json type, member(object, "type", JsonType::string));
  const auto found = std::ranges::find(names, type.text());
  if (found != names.end()) return static_cast<Enum>(found - names.begin());
  return wrong("type", fmt::format("must be one of {}", fmt::join(names, ", ")));
}

Result<std::int32_t> int32_member(Json object, std::string_view name) {
  TRY_ASSIGN(const Json number, member(object, name, JsonType::number));
  const std::optional<std::int64_t> value = parse_integer(number.text());
  if (!value || !std::in_range<std::int32_t>(*value))
    return wrong(name, "must be a 32-bit integer");
  return static_cast<std::int32_t>(*value);
}

// A number beyond the range of a double is an infinity, as in results.
double real_of(std::string_view number) {
  const double sign = number.starts_with('-') ? -1.0 : 1.0;
  const Result<Number> parsed = parse_number(number);
  if (!parsed) return sign * std::numeric_limits<double>::infinity();
  const double value = std::visit([](auto each) { return static_cast<double>(each); }, *parsed);
  return value == 0 ? sign * 0.0 : value;
}

Result<std::string> base64_member(Json object) {
  TRY_ASSIGN(const Json base64, member(object, "base64", JsonType::string));
  // The lenient decoder first copies the text, which may be many megabytes.
  std::optional<std::string> bytes = from_base64(base64.text());
  if (!bytes) bytes = from_lenient_base64(base64.text());
  if (!bytes) return wrong("base64", "is not valid base64");
  return std::move(*bytes);
}

Status read_argument(Json value, std::string_view name, wire::CommandWriter& writer) {
  TRY_ASSIGN(const ValueType type, type_of<ValueType>(value, kValueTypeNames));
  if (type == ValueType::null) {
    writer.parameter(name, wire::Null{});
  } else if (type == ValueType::integer) {
    const std::optional<Json> digits = value.find("value");
    const auto integer = digits ? parse_integer(digits->text()) : std::nullopt;
    if (!integer) return wrong("value", "must be a 64-bit integer in a string, such as \"42\"");
    writer.parameter(name, *integer);
  } else if (type == ValueType::real) {
    TRY_ASSIGN(const Json number, member(value, "value", JsonType::number));
    writer.parameter(name, real_of(number.text()));
  } else if (type == ValueType::text && (value.find("value") || !value.find("base64"))) {
    TRY_ASSIGN(const Json text, member(value, "value", JsonType::string));
    writer.parameter(name, text.text());
  } else {
    TRY_ASSIGN(const std::string bytes, base64_member(value));
    writer.parameter(name, type == ValueType::text ? wire::Value(std::string_view(bytes))
                                                   : wire::BlobBytes{bytes});
  }
  return {};
}

Status read_named_argument(Json argument, wire::CommandWriter& writer) {
  TRY_ASSIGN(const Json name, member(argument, "name", JsonType::string));
  if (name.text().empty() || name.text().contains('\0'))
    return wrong("name", "must not be empty or contain a zero byte");
  TRY_ASSIGN(const Json value, member(argument, "value", JsonType::object));
  return inside("value", read_argument(value, name.text(), writer));
}

// A value of POST / is plain JSON, but for a blob.
Status read_plain_argument(Json value, std::string_view name, wire::CommandWriter& writer) {
  if (value.type() == JsonType::null) {
    writer.parameter(name, wire::Null{});
  } else if (value.type() == JsonType::boolean) {
    writer.parameter(name, std::int64_t{value.text() == "true" ? 1 : 0});
  } else if (value.type() == JsonType::number) {
    const std::optional<std::int64_t> integer = parse_integer(value.text());
    writer.parameter(name, integer ? wire::Value(*integer) : real_of(value.text()));
  } else if (value.type() == JsonType::string) {
    writer.parameter(name, value.text());
  } else if (value.type() == JsonType::object) {
    TRY_ASSIGN(const std::string bytes, base64_member(value));
    writer.parameter(name, wire::BlobBytes{bytes});
  } else {
    return wrong("", "must not be an array; send a vector or JSON as a string");
  }
  return {};
}

Status read_plain_arguments(Json statement, wire::CommandWriter& writer) {
  const std::optional<Json> named = statement.find("params");
  if (!named || named->type() != JsonType::object)
    return for_each_in(statement, "params", false,
                       [&](Json each) { return read_plain_argument(each, "", writer); });
  for (Json at = named->begin(); at != named->end(); ++at) {
    const std::string_view name = at.text();
    if (name.empty() || name.contains('\0'))
      return wrong("params", "a name must not be empty or contain a zero byte");
    ++at;
    TRY(inside("params", read_plain_argument(at, name, writer)));
  }
  return {};
}

// Closing the stream would roll back an open transaction, whose statements have reported success.
Status check_ends_transaction(const std::vector<Step>& steps) {
  bool is_open = false;
  for (const Step& step : steps) {
    const std::string_view text = wire::first_sql_of(step.command);
    const std::string word = sql::first_word(text);
    if (word == "begin" || word == "savepoint") is_open = true;
    if (word == "commit" || word == "end" || (word == "rollback" && !sql::has_word(text, "to")))
      is_open = false;
  }
  if (!is_open) return {};
  return wrong("statements",
               "a transaction must end with COMMIT or ROLLBACK in the same request; "
               "use /v2/pipeline for one that spans requests");
}

class PipelineReader {
 public:
  PipelineReader(Endpoint endpoint, bool has_claims)
      : pipeline_{.endpoint = endpoint}, has_claims_(has_claims && endpoint == Endpoint::pipeline) {
    digest_.add(std::to_underlying(endpoint));
  }

  Result<Pipeline> read(Json body) {
    if (pipeline_.endpoint == Endpoint::pipeline) {
      TRY(for_each_in(body, "requests", true, [this](Json each) { return read_operation(each); }));
    } else if (pipeline_.endpoint == Endpoint::v1_execute) {
      Operation& operation = pipeline_.operations.emplace_back(Operation::Kind::execute);
      TRY(read_statement(body, operation.steps.emplace_back()));
    } else if (pipeline_.endpoint == Endpoint::root) {
      std::vector<Step>& steps = pipeline_.operations.emplace_back(Operation::Kind::batch).steps;
      TRY(for_each_in(body, "statements", true,
                      [&](Json each) { return read_plain_step(each, steps); }));
      TRY(check_ends_transaction(steps));
    } else {
      TRY(read_batch(body, pipeline_.operations.emplace_back(Operation::Kind::batch)));
    }
    if (is_without_baton(pipeline_.endpoint)) {
      pipeline_.operations.emplace_back(Operation::Kind::close);
    } else {
      TRY_ASSIGN(const std::optional<Json> baton, optional_member(body, "baton", JsonType::string));
      if (baton && !baton->text().empty()) pipeline_.baton = baton->text();
      TRY_ASSIGN(pipeline_.claim, read_kept(body, "claim", node::decode_ticket));
    }
    pipeline_.digest = digest_.value();
    return std::move(pipeline_);
  }
  [[nodiscard]] bool exceeded_limit() const { return exceeded_limit_; }

 private:
  Status within(std::size_t count, std::size_t limit, std::string_view what) {
    if (count <= limit) return {};
    exceeded_limit_ = true;
    return wrong("", fmt::format("exceeds the limit of {} {}", limit, what));
  }
  Status count_step() { return within(++steps_, kStepsMax(), "requests and steps in one body"); }

  // Reads a text that the client has kept from an earlier response.
  template <class T>
  Result<std::optional<T>> read_kept(Json object, std::string_view name,
                                     std::optional<T> (*decode)(std::string_view)) const {
    if (!has_claims_) return std::optional<T>();
    TRY_ASSIGN(const std::optional<Json> text, optional_member(object, name, JsonType::string));
    const std::optional<T> value = text ? decode(text->text()) : std::nullopt;
    if (text && !value) return wrong(name, "is malformed; send it as a response has given it");
    return value;
  }

  Status read_operation(Json request) {
    using enum Operation::Kind;
    TRY(count_step());
    if (pipeline_.closes()) return wrong("", "follows a request that closes the stream");
    TRY_ASSIGN(const Operation::Kind kind, type_of<Operation::Kind>(request, kOperationNames));
    digest_.add(name_of(kind));
    Operation& operation = pipeline_.operations.emplace_back(kind);
    if (kind == execute) return read_statement(request, operation.steps.emplace_back());
    if (kind == batch) return read_batch(request, operation);
    if (kind == close || kind == get_autocommit) return {};
    std::string_view text;
    if (kind == sequence || kind == describe) {
      TRY_ASSIGN(text, read_text_or_id(request, operation.sql));
    } else {
      TRY(read_id(request, operation.sql));
    }
    if (kind == store_sql) {
      TRY_ASSIGN(text, read_text(request));
    }
    if (kind == describe) {
      operation.steps.push_back({command_of(text), std::exchange(operation.sql, {})});
    } else if (kind == store_sql || !operation.sql.id) {
      operation.sql.text = std::make_shared<const std::string>(text);
    }
    return {};
  }

  Result<std::string_view> read_text(Json object) {
    TRY_ASSIGN(const Json text, member(object, "sql", JsonType::string));
    return checked_text(text, "sql");
  }

  Result<std::string_view> checked_text(Json text, std::string_view name) {
    if (text.text().contains('\0'))
      return wrong(name, "contains a zero byte; pass such a value as an argument");
    TRY(within(text.text().size(), kStatementBytesMax(), "bytes of SQL"));
    if (const auto deep = sql::find_too_deep(text.text(), sql::kAdmittedNesting))
      return wrong(name, "is nested too deeply: " + deep->reason);
    digest_.add(text.text());
    return text.text();
  }

  Status read_id(Json object, SqlText& sql) {
    TRY_ASSIGN(sql.id, int32_member(object, "sql_id"));
    digest_.add(static_cast<std::uint64_t>(*sql.id));
    pipeline_.uses_stored_sql = true;
    return {};
  }

  // Returns an empty text if the object has an id. Precondition: it is an object.
  Result<std::string_view> read_text_or_id(Json object, SqlText& sql) {
    const bool has_text = object.find("sql").has_value();
    if (has_text == object.find("sql_id").has_value())
      return wrong("", "must have exactly one of sql and sql_id");
    if (has_text) return read_text(object);
    TRY(read_id(object, sql));
    return std::string_view();
  }

  Status read_statement(Json parent, Step& step) {
    TRY_ASSIGN(const Json statement, member(parent, "stmt", JsonType::object));
    return inside("stmt", read_statement_members(statement, step));
  }

  Status read_statement_members(Json statement, Step& step) {
    TRY_ASSIGN(const std::string_view text, read_text_or_id(statement, step.stored));
    wire::CommandWriter writer = writer_of(text);
    TRY(for_each_in(statement, "args", false,
                    [&](Json each) { return read_argument(each, "", writer); }));
    TRY(for_each_in(statement, "named_args", false,
                    [&](Json each) { return read_named_argument(each, writer); }));
    TRY_ASSIGN(const std::optional<Json> wants_rows,
               optional_member(statement, "want_rows", JsonType::boolean));
    step.wants_rows = !wants_rows || wants_rows->text() == "true";
    TRY_ASSIGN(const auto stamp, read_kept(statement, "stamp", node::decode_stamp));
    TRY(finish_step(step, text, writer));
    if (stamp) wire::stamp_command(step.command, *stamp);
    return {};
  }

  Status read_plain_step(Json statement, std::vector<Step>& steps) {
    TRY(count_step());
    const bool is_object = statement.type() == JsonType::object;
    if (!is_object && statement.type() != JsonType::string)
      return wrong("", "must be a string or an object");
    TRY_ASSIGN(const Json query, is_object ? member(statement, "q", JsonType::string) : statement);
    TRY_ASSIGN(const std::string_view text, checked_text(query, is_object ? "q" : ""));
    wire::CommandWriter writer = writer_of(text);
    if (is_object) TRY(read_plain_arguments(statement, writer));
    const auto earlier = static_cast<std::uint32_t>(steps.size());
    Step& step = steps.emplace_back();
    if (earlier > 0) step.condition = {.kind = Condition::Kind::ok, .step = earlier - 1};
    return finish_step(step, text, writer);
  }

  Status finish_step(Step& step, std::string_view text, wire::CommandWriter& writer) {
    step.command = writer.take();
    step.has_update_or_delete = is_update_or_delete(text);
    digest_.add(wire::digest_of(step.command));
    digest_.add(step.wants_rows ? 1U : 0U);
    return within(step.command.size(), kStatementBytesMax(), "bytes of SQL and arguments");
  }

  Status read_batch(Json parent, Operation& operation) {
    TRY_ASSIGN(const Json batch, member(parent, "batch", JsonType::object));
    const auto read_step = [&](Json each) -> Status {
      TRY(count_step());
      const std::size_t index = operation.steps.size();
      Step& step = operation.steps.emplace_back();
      TRY_ASSIGN(const std::optional<Json> condition,
                 optional_member(each, "condition", JsonType::object));
      if (condition) TRY(inside("condition", read_condition(*condition, index, 1, step.condition)));
      return read_statement(each, step);
    };
    return inside("batch", for_each_in(batch, "steps", true, read_step));
  }

  // `step` is the index of the step that the condition guards.
  Status read_condition(Json object, std::size_t step, std::size_t depth, Condition& condition) {
    using enum Condition::Kind;
    TRY(within(depth, kConditionDepthMax(), "nested conditions"));
    TRY(within(++conditions_, kConditionsMax(), "conditions in one body"));
    TRY_ASSIGN(condition.kind, type_of<Condition::Kind>(object, kConditionNames));
    const auto read_operand = [&](Json each) {
      return read_condition(each, step, depth + 1, condition.operands.emplace_back());
    };
    if (condition.kind == ok || condition.kind == error) {
      TRY_ASSIGN(const std::int32_t earlier, int32_member(object, "step"));
      if (earlier < 0 || std::cmp_greater_equal(earlier, step))
        return wrong("step", "must be the index of an earlier step");
      condition.step = static_cast<std::uint32_t>(earlier);
    } else if (condition.kind == negation) {
      TRY_ASSIGN(const Json operand, member(object, "cond", JsonType::object));
      TRY(inside("cond", read_operand(operand)));
    } else if (condition.kind != is_autocommit) {
      TRY(for_each_in(object, "conds", true, read_operand));
    }
    digest_.add(kConditionNames.at(std::to_underlying(condition.kind)));
    digest_.add(condition.step + condition.operands.size());
    return {};
  }

  Pipeline pipeline_;
  const bool has_claims_;
  RunningHash digest_;
  std::size_t steps_ = 0;
  std::size_t conditions_ = 0;
  bool exceeded_limit_ = false;
};

}  // namespace

bool Condition::holds(const std::vector<StepOutcome>& earlier, bool is_autocommit) const {
  const auto is_true = [&](const Condition& each) { return each.holds(earlier, is_autocommit); };
  switch (kind) {
    case Kind::ok:
      if (LOCKSTEP_BUG(batch_condition_ignored)) return earlier.at(step) != StepOutcome::error;
      return earlier.at(step) == StepOutcome::ok;
    case Kind::error:
      return earlier.at(step) == StepOutcome::error;
    case Kind::negation:
      return !is_true(operands.front());
    case Kind::all:
      return std::ranges::all_of(operands, is_true);
    case Kind::any:
      return std::ranges::any_of(operands, is_true);
    case Kind::is_autocommit:
      return is_autocommit;
  }
  std::unreachable();
}

bool Step::updates_or_deletes() const {
  return stored.text == nullptr ? has_update_or_delete : is_update_or_delete(*stored.text);
}

Endpoint endpoint_at(std::string_view path) {
  if (path == kRootStatementsRoute) return Endpoint::root;
  if (path == "/v1/execute") return Endpoint::v1_execute;
  if (path == "/v1/batch") return Endpoint::v1_batch;
  return path == "/v3/cursor" ? Endpoint::cursor : Endpoint::pipeline;
}

std::string_view name_of(Operation::Kind kind) {
  return kOperationNames.at(std::to_underlying(kind));
}

std::expected<Pipeline, Failure> parse_pipeline(std::string_view body, Endpoint endpoint,
                                                bool has_claims) {
  const Result<JsonTree> tree = JsonTree::parse(body);
  if (!tree) return std::unexpected(failure(kInvalidRequest, "invalid JSON: " + tree.error().text));
  PipelineReader reader(endpoint, has_claims);
  Result<Pipeline> pipeline = reader.read(tree->root());
  if (pipeline) return std::move(*pipeline);
  const std::string& text = pipeline.error().text;
  return std::unexpected(failure(reader.exceeded_limit() ? kRequestTooLarge : kInvalidRequest,
                                 text.starts_with('.') ? text.substr(1) : "the body" + text));
}

std::string command_of(std::string_view sql) {
  return writer_of(sql).take();
}

std::string with_sql(std::string_view command, std::string_view sql) {
  const wire::Command decoded = wire::decode_command(command).value();
  wire::CommandWriter writer = writer_of(sql);
  for (const wire::Parameter& parameter : decoded.statements.front().parameters)
    writer.parameter(parameter.name, parameter.value);
  std::string changed = writer.take();
  if (const auto stamp = wire::stamp_of(command)) wire::stamp_command(changed, *stamp);
  return changed;
}

}  // namespace lockstep::api::hrana
