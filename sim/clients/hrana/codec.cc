#include "sim/clients/hrana/codec.h"

#include <fmt/format.h>

#include <array>
#include <boost/json.hpp>
#include <cmath>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/base64.h"
#include "sim/clients/requests.h"

namespace lockstep::sim::hrana {
namespace {

namespace json = boost::json;
using Status = Outcome::Status;

// In the order of their enumerations.
constexpr std::array kOperationTypes = {"execute",   "batch",     "sequence",       "describe",
                                        "store_sql", "close_sql", "get_autocommit", "close"};
constexpr std::array kConditionTypes = {"ok", "error", "not", "and", "or", "is_autocommit"};
constexpr std::array kPaths = {"/v2/pipeline", "/v3/pipeline", "/v3/cursor"};

std::string json_text(const std::string& text) {
  return json::serialize(json::string(text));
}

template <class Range, class Encode>
std::string json_list(const Range& range, Encode encode) {
  std::string text;
  for (const auto& each : range) text += (text.empty() ? "" : ",") + encode(each);
  return "[" + text + "]";
}

struct ValueEncoder {
  std::string operator()(wire::Null) const { return R"({"type":"null"})"; }
  std::string operator()(std::int64_t value) const {
    return fmt::format(R"({{"type":"integer","value":"{}"}})", value);
  }
  std::string operator()(double value) const {
    const char* const infinity = value < 0 ? "-1e999" : "1e999";
    return fmt::format(R"({{"type":"float","value":{}}})",
                       std::isinf(value) ? infinity : fmt::format("{}", value));
  }
  std::string operator()(const std::string& value) const {
    if (value == kInvalidText) return as_base64("text", value);
    return fmt::format(R"({{"type":"text","value":{}}})", json_text(value));
  }
  std::string operator()(const sql::Bytes& blob) const { return as_base64("blob", blob.value); }
  // Drivers differ in whether they pad.
  static std::string as_base64(const char* type, const std::string& bytes) {
    std::string text;
    append_base64(text, bytes);
    while (bytes.size() % 2 == 0 && text.ends_with('=')) text.pop_back();
    return fmt::format(R"({{"type":"{}","base64":"{}"}})", type, text);
  }
};

std::string encode_text(const std::string& sql, std::optional<int> id) {
  return id ? fmt::format(R"("sql_id":{})", *id) : R"("sql":)" + json_text(sql);
}

std::string encode_statement(const Step& step) {
  const std::vector<Argument>& arguments = step.statement.arguments;
  std::string text = "{" + encode_text(step.statement.sql, step.sql_id);
  if (!arguments.empty()) {
    text += arguments.front().name.empty() ? R"(,"args":)" : R"(,"named_args":)";
    text += json_list(arguments, [](const Argument& each) {
      const std::string value = std::visit(ValueEncoder{}, each.value);
      return each.name.empty() ? value
                               : fmt::format(R"({{"name":"{}","value":{}}})", each.name, value);
    });
  }
  // The default is true.
  if (!step.wants_rows || !arguments.empty())
    text += fmt::format(R"(,"want_rows":{})", step.wants_rows);
  return text + "}";
}

std::string encode_condition(const Condition& condition) {
  using enum Condition::Kind;
  std::string text =
      fmt::format(R"({{"type":"{}")", kConditionTypes.at(std::to_underlying(condition.kind)));
  if (condition.kind == ok || condition.kind == error)
    text += fmt::format(R"(,"step":{})", condition.step);
  if (condition.kind == negation)
    text += R"(,"cond":)" + encode_condition(condition.operands.front());
  if (condition.kind == all || condition.kind == any)
    text += R"(,"conds":)" + json_list(condition.operands, encode_condition);
  return text + "}";
}

std::string encode_batch(const Operation& operation) {
  return R"("batch":{"steps":)" +
         json_list(operation.steps,
                   [](const Step& step) {
                     const std::string condition =
                         step.condition ? encode_condition(*step.condition) : "null";
                     return fmt::format(R"({{"condition":{},"stmt":{}}})", condition,
                                        encode_statement(step));
                   }) +
         "}";
}

std::string encode_operation(const Operation& operation) {
  using enum Operation::Kind;
  std::string text =
      fmt::format(R"({{"type":"{}")", kOperationTypes.at(std::to_underlying(operation.kind)));
  if (operation.kind == execute) text += R"(,"stmt":)" + encode_statement(operation.steps.front());
  if (operation.kind == batch) text += "," + encode_batch(operation);
  if (operation.kind == describe)
    text +=
        "," + encode_text(operation.steps.front().statement.sql, operation.steps.front().sql_id);
  if (operation.kind == sequence || operation.kind == store_sql || operation.kind == close_sql)
    text += "," + encode_text(operation.sql, operation.sql_id);
  if (operation.kind == store_sql) text += "," + encode_text(operation.sql, std::nullopt);
  return text + "}";
}

// "Lost streams" in docs/reference/hrana.md lists the errors that come with X-Lockstep-Reason.
bool needs_reason(const Reply& reply) {
  const auto has_reason = [](const Outcome& outcome) {
    const std::string& code = outcome.code;
    return code == "STREAM_EXPIRED" || code == "BATON_REUSED" || code == "TRANSACTION_ABORTED" ||
           code == "TRANSACTION_TIMEOUT" || code == "OUTCOME_UNKNOWN";
  };
  return has_reason(reply.error) ||
         std::ranges::any_of(reply.results, [&has_reason](const std::vector<Outcome>& outcomes) {
           return std::ranges::any_of(outcomes, has_reason);
         });
}

// Reads a response. After a missing member or a wrong type it goes on with empty values.
class ReplyDecoder {
 public:
  explicit ReplyDecoder(const Call& call) : call_(call) {}

  std::optional<Reply> decode(const api::Response& response) {
    Reply reply{.status = response.status};
    std::string_view rest = response.body;
    const bool has_lines = response.status == 200 && call_.endpoint == Call::Endpoint::cursor;
    Outcome parts;
    while (call_.options.parts && rest.starts_with('[')) {
      const json::value rows = parse(take_line(rest));
      for (const json::value& row : list_of(rows)) add_row(row, parts);
    }
    const bool is_in_parts = !parts.rows.empty();
    require(has_header(response, "Content-Type", "application/x-ndjson") == is_in_parts);
    is_lost_ = has_header(response, "X-Lockstep-Stream", "lost");
    is_stored_ = has_header(response, "X-Lockstep-Replayed", "true");
    // Without the option, only this header hints at a lost stream.
    may_be_lost_ =
        call_.options.loss ? is_lost_ : !header_of(response, "X-Lockstep-Reason").empty();
    const json::value head = parse(has_lines ? take_line(rest) : rest);
    if (response.status != 200) {
      reply.error = error_of(head);
      require(text_at(head, "error") == reply.error.message &&
              reply.error.message.ends_with("(" + reply.error.code + ")") ==
                  (reply.error.code != "SQLITE_ERROR" && reply.error.code != "SQLITE_FULL"));
    } else {
      if (!at(head, "baton").is_null()) reply.baton = text_at(head, "baton");
      require(at(head, "base_url").is_null());
      require(!is_stored_ || call_.options.resume || reply.baton.empty());
      // Without a key, the transcript judges a missing baton.
      require(!reply.baton.empty() || call_.closes() || call_.key.empty() || is_stored_);
      if (has_lines) reply.results.push_back(cursor_of(rest));
      if (!has_lines) reply.results = results_of(list_at(head, "results"));
      if (is_in_parts) put_first(std::move(parts), reply);
    }
    if (!is_stored_ && !is_in_parts && needs_reason(reply))
      require(!header_of(response, "X-Lockstep-Reason").empty());
    const Outcome* const error = reply.first_error();
    require(is_lost_ ? call_.options.loss
                     : !call_.options.loss || error == nullptr ||
                           !error->message.starts_with("the stream was lost"));
    return is_valid_ ? std::optional(std::move(reply)) : std::nullopt;
  }

 private:
  static bool has_header(const api::Response& response, const char* name, const char* value) {
    return std::ranges::count(response.headers, api::Headers::value_type(name, value)) > 0;
  }
  static bool has_member(const json::value& object, const char* name) {
    return object.is_object() && object.get_object().contains(name);
  }
  // The rows of the parts belong to the last statement, unless that has failed.
  void put_first(Outcome parts, Reply& reply) {
    std::size_t end = reply.results.size();
    while (end > 0 && call_.operations[end - 1].steps.empty()) --end;
    if (!require(end > 0)) return;
    Outcome& last = reply.results[end - 1].back();
    require(last.status != Status::skipped);
    if (last.is_ok()) last.rows.insert(last.rows.begin(), parts.rows.begin(), parts.rows.end());
  }
  // Checks `used_writer` against the statements of this request that precede the operation.
  void check_writer_use(const json::value& response,
                        const std::vector<std::vector<Outcome>>& done) {
    const bool is_reported = has_member(response, "used_writer");
    if (!call_.options.writer || is_lost_) require(!is_reported);
    if (!call_.options.writer || (may_be_lost_ && !is_reported)) return;
    bool has_written = false;
    bool only_reads = call_.baton.empty();
    for (std::size_t i = 0; i < done.size(); ++i) {
      const Operation& operation = call_.operations[i];
      if (operation.kind == Operation::Kind::describe) continue;
      for (std::size_t step = 0; step < operation.steps.size(); ++step) {
        const Role role = operation.steps[step].statement.role;
        has_written |= role == Role::write && done[i][std::min(step, done[i].size() - 1)].is_ok();
        only_reads &= role == Role::read;
      }
    }
    require(flag_at(response, "used_writer") ? !only_reads : !has_written);
  }

  bool require(bool condition) {
    is_valid_ = is_valid_ && condition;
    return condition;
  }
  json::value parse(std::string_view text) {
    boost::system::error_code error;
    json::value value = json::parse({text.data(), text.size()}, error);
    require(!error);
    return value;
  }
  std::string_view take_line(std::string_view& text) {
    const std::size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(require(end != std::string_view::npos) ? end + 1 : text.size());
    return line;
  }
  const json::value& at(const json::value& object, const char* name) {
    const json::value* const found =
        object.is_object() ? object.get_object().if_contains(name) : nullptr;
    return require(found != nullptr) ? *found : null_;
  }
  std::string text_at(const json::value& object, const char* name) {
    const json::value& value = at(object, name);
    return require(value.is_string()) ? std::string(value.get_string()) : "";
  }
  std::string text_or_null_at(const json::value& object, const char* name) {
    return at(object, name).is_null() ? "null" : text_at(object, name);
  }
  bool flag_at(const json::value& object, const char* name) {
    const json::value& value = at(object, name);
    return require(value.is_bool()) && value.get_bool();
  }
  const json::array& list_of(const json::value& value) {
    return require(value.is_array()) ? value.get_array() : empty_;
  }
  const json::array& list_at(const json::value& object, const char* name) {
    return list_of(at(object, name));
  }

  std::string literal_at(const json::value& cell) {
    const std::string type = text_at(cell, "type");
    if (type == "null") return literal_of(wire::Null{});
    if (type == "integer") return text_at(cell, "value");
    if (type == "text") return literal_of(text_of_cell(cell));
    if (type == "float") {
      const json::value& number = at(cell, "value");
      return require(number.is_number()) ? literal_of(number.to_number<double>()) : "";
    }
    require(type == "blob");
    return literal_of(sql::Bytes{bytes_of_cell(cell)});
  }
  // The workload has one text that is not UTF-8. Only a client that asks gets its exact bytes.
  std::string text_of_cell(const json::value& cell) {
    std::string text = text_at(cell, "value");
    const bool is_replaced = text == kReplacedText;
    const bool is_exact = is_replaced && call_.options.bytes;
    require(cell.get_object().contains("base64") == is_exact);
    if (is_exact) return bytes_of_cell(cell);
    return is_replaced ? kInvalidText : text;
  }
  std::string bytes_of_cell(const json::value& cell) {
    std::string base64 = text_at(cell, "base64");
    require(!base64.ends_with('='));
    base64.append((4 - base64.size() % 4) % 4, '=');
    const auto bytes = from_base64(base64);
    return require(bytes.has_value()) ? *bytes : "";
  }
  void add_row(const json::value& row, Outcome& outcome) {
    std::vector<std::string>& cells = outcome.rows.emplace_back();
    for (const json::value& cell : list_of(row)) cells.push_back(literal_at(cell));
  }
  Outcome columns_of(const json::value& result) {
    Outcome outcome{.status = Status::ok};
    for (const json::value& column : list_at(result, "cols"))
      outcome.columns +=
          fmt::format("{} {};", text_at(column, "name"), text_or_null_at(column, "decltype"));
    return outcome;
  }
  void add_counters(const json::value& result, Outcome& outcome) {
    outcome.affected = json::serialize(at(result, "affected_row_count"));
    if (!at(result, "last_insert_rowid").is_null())
      outcome.rowid = text_at(result, "last_insert_rowid");
  }
  Outcome error_of(const json::value& error) {
    Outcome outcome{.status = Status::error,
                    .code = text_at(error, "code"),
                    .message = text_at(error, "message")};
    if (has_member(error, "extended_code") && require(call_.options.c_api))
      outcome.extended_code = json::serialize(at(error, "extended_code"));
    else if (call_.options.c_api)
      outcome.extended_code = "null";
    return outcome;
  }
  // A stored response may lack the counters.
  Outcome state_of(const json::value& response) {
    Outcome outcome{.status = Status::ok, .is_autocommit = flag_at(response, "is_autocommit")};
    const bool has_counters = has_member(response, "changes");
    require(has_counters ? call_.options.c_api : !call_.options.c_api || is_stored_);
    for (const char* name : {"last_insert_rowid", "changes", "total_changes"})
      if (has_counters) outcome.counters.push_back(text_at(response, name));
    return outcome;
  }
  Outcome statement_of(const json::value& result) {
    Outcome outcome = columns_of(result);
    for (const json::value& row : list_at(result, "rows")) add_row(row, outcome);
    add_counters(result, outcome);
    return outcome;
  }
  Outcome description_of(const json::value& result) {
    Outcome outcome = columns_of(result);
    for (const json::value& column : list_at(result, "cols")) {
      if (!require(has_member(column, "origin") == call_.options.c_api) || !call_.options.c_api)
        break;
      outcome.origins +=
          fmt::format("{}.{}.{};", text_or_null_at(column, "database"),
                      text_or_null_at(column, "table"), text_or_null_at(column, "origin"));
    }
    for (const json::value& parameter : list_at(result, "params"))
      outcome.columns += fmt::format(" parameter {};", text_or_null_at(parameter, "name"));
    outcome.columns += fmt::format(" explain {}; read-only {}", flag_at(result, "is_explain"),
                                   flag_at(result, "is_readonly"));
    return outcome;
  }

  std::vector<Outcome> batch_of(const json::value& result, std::size_t steps) {
    const json::array& results = list_at(result, "step_results");
    const json::array& errors = list_at(result, "step_errors");
    std::vector<Outcome> outcomes(steps);
    if (!require(results.size() == steps && errors.size() == steps)) return outcomes;
    for (std::size_t i = 0; i < steps; ++i) {
      require(results[i].is_null() || errors[i].is_null());
      if (!results[i].is_null()) outcomes[i] = statement_of(results[i]);
      if (!errors[i].is_null()) outcomes[i] = error_of(errors[i]);
    }
    return outcomes;
  }

  std::vector<Outcome> outcomes_of(const json::value& result, const Operation& operation) {
    using enum Operation::Kind;
    if (operation.kind != batch && text_at(result, "type") == "error")
      return {error_of(at(result, "error"))};
    const json::value& response = at(result, "response");
    require(text_at(result, "type") == "ok" &&
            text_at(response, "type") == kOperationTypes.at(std::to_underlying(operation.kind)));
    if (operation.kind == batch) return batch_of(at(response, "result"), operation.steps.size());
    if (operation.kind == execute) return {statement_of(at(response, "result"))};
    if (operation.kind == describe) return {description_of(at(response, "result"))};
    if (operation.kind == get_autocommit) return {state_of(response)};
    return {{.status = Status::ok}};
  }

  std::vector<std::vector<Outcome>> results_of(const json::array& results) {
    std::vector<std::vector<Outcome>> all;
    // The transcript reports a request that should have been refused.
    if (call_.flaw == Flaw::invalid_body || !require(results.size() == call_.operations.size()))
      return all;
    for (std::size_t i = 0; i < results.size(); ++i) {
      if (call_.operations[i].kind == Operation::Kind::get_autocommit)
        check_writer_use(at(results[i], "response"), all);
      all.push_back(outcomes_of(results[i], call_.operations[i]));
    }
    return all;
  }

  std::vector<Outcome> cursor_of(std::string_view lines) {
    std::vector<Outcome> outcomes(call_.operations.front().steps.size());
    Outcome* open = nullptr;
    std::int64_t previous = -1;
    while (!lines.empty() && is_valid_) {
      const json::value entry = parse(take_line(lines));
      const std::string type = text_at(entry, "type");
      if (open != nullptr) {
        require(type == "row" || type == "step_end");
        if (type == "row") add_row(at(entry, "row"), *open);
        if (type == "step_end") add_counters(entry, *std::exchange(open, nullptr));
        continue;
      }
      const std::int64_t* const step = at(entry, "step").if_int64();
      if (!require(step != nullptr && *step > previous && *step < std::ssize(outcomes))) break;
      previous = *step;
      Outcome& outcome = outcomes[static_cast<std::size_t>(*step)];
      require(type == "step_begin" || type == "step_error");
      outcome = type == "step_begin" ? columns_of(entry) : error_of(at(entry, "error"));
      if (outcome.is_ok()) open = &outcome;
    }
    require(open == nullptr);
    return outcomes;
  }

  const Call& call_;
  const json::value null_;
  const json::array empty_;
  bool is_valid_ = true;
  bool is_lost_ = false;
  bool may_be_lost_ = false;
  bool is_stored_ = false;
};

}  // namespace

api::Request encode_call(const Call& call) {
  const std::string operations =
      call.endpoint == Call::Endpoint::cursor
          ? encode_batch(call.operations.front())
          : R"("requests":)" + json_list(call.operations, encode_operation);
  // libsql-client-go leaves a null baton out.
  const std::string baton = !call.baton.empty() ? R"("baton":)" + json_text(call.baton) + ","
                            : call.endpoint == Call::Endpoint::v2 ? ""
                                                                  : R"("baton":null,)";
  // A node must give up on a lost forwarded request before the final checks expect its response.
  api::Request request{
      .method = "POST",
      .target = std::string(kPaths.at(std::to_underlying(call.endpoint))) + "?timeout=10s",
      .headers = {{"content-type", "application/json"}},
      .body = "{" + baton + operations + "}"};
  if (!call.key.empty()) request.headers.emplace_back("idempotency-key", call.key);
  call.options.add_to(request);
  if (call.flaw == Flaw::other_cluster)
    request.headers.emplace_back("x-lockstep-cluster-id", std::string(32, 'f'));
  return request;
}

void damage_body(api::Request& request, std::uint64_t choice) {
  constexpr std::array kMistakes = {
      R"({"type":"execute")",
      R"(7)",
      R"({"type":"query"})",
      R"({"type":"execute"})",
      R"({"type":"execute","stmt":{}})",
      R"({"type":"execute","stmt":{"sql":7}})",
      R"({"type":"execute","stmt":{"sql":"SELECT 1","sql_id":1}})",
      R"({"type":"execute","stmt":{"sql":"SELECT '\u0000'"}})",
      R"({"type":"execute","stmt":{"sql":"SELECT ?","args":[{"type":"integer","value":"1.5"}]}})",
      R"({"type":"execute","stmt":{"sql":"SELECT ?","args":[{"type":"blob","base64":"!"}]}})",
      R"({"type":"execute","stmt":{"sql":"SELECT :a","named_args":[{"name":"","value":{"type":"null"}}]}})",
      R"({"type":"close_sql","sql_id":4294967296})",
      R"({"type":"sequence","sql_id":-1})",
      R"({"type":"store_sql","sql_id":-1,"sql":""},{"type":"store_sql","sql_id":-1,"sql":""})",
      R"({"type":"store_sql","sql_id":-1,"sql":"SELECT 1"},{"type":"close_sql","sql_id":-1},{"type":"describe","sql_id":-1})",
      R"({"type":"batch","batch":{"steps":[{"condition":{"type":"ok","step":0},"stmt":{"sql":""}}]}})",
      R"({"type":"close"},{"type":"get_autocommit"})"};
  // The last choice exceeds the limit of 64 levels of conditions.
  const std::size_t number = choice % (kMistakes.size() + 1);
  Condition deep{.kind = Condition::Kind::is_autocommit};
  for (int level = 0; number == kMistakes.size() && level < 64; ++level)
    deep = Condition{.kind = Condition::Kind::negation, .operands = {deep}};
  const Operation too_deep{.kind = Operation::Kind::batch,
                           .steps = {{.statement = {}, .condition = deep}}};
  const std::string mistake =
      number < kMistakes.size() ? kMistakes.at(number) : encode_operation(too_deep);
  request.body.insert(request.body.size() - 2, "," + mistake);
}

Result<Reply> decode_reply(const Call& call, const api::Response& response) {
  std::optional<Reply> reply = ReplyDecoder(call).decode(response);
  if (reply) return std::move(*reply);
  return fail(Errc::invalid, fmt::format("the response does not fit the request: HTTP {} {:.600}",
                                         response.status, response.body));
}

}  // namespace lockstep::sim::hrana
