#include "sim/features/sql/db_response.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <chrono>
#include <utility>
#include <variant>
#include <vector>

#include "base/base64.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim::generated {
namespace {

namespace json = boost::json;

// The generator stores only whole seconds.
std::string rfc3339_of(std::int64_t number) {
  const std::int64_t time = number > 1'000'000'000'000 ? number / 1'000 : number;
  const std::chrono::year_month_day day{std::chrono::sys_days(std::chrono::days(time / 86'400))};
  return fmt::format("{}-{:02}-{:02}T{:02}:{:02}:{:02}Z", static_cast<int>(day.year()),
                     static_cast<unsigned>(day.month()), static_cast<unsigned>(day.day()),
                     time / 3'600 % 24, time / 60 % 60, time % 60);
}

struct ExpectedValue {
  const DbRequest& request;
  std::string_view type;

  [[nodiscard]] bool converts(std::string_view name) const {
    return !request.stored_values && type == name;
  }
  [[nodiscard]] json::value invalid_text() const {
    if (!request.stored_values) return json::string(hrana::kReplacedText);
    std::string text;
    append_base64(text, hrana::kInvalidText);
    return json::object({{"text", text}});
  }
  json::value operator()(wire::Null) const { return nullptr; }
  json::value operator()(double value) const { return value; }
  json::value operator()(std::int64_t value) const {
    if (converts("boolean")) return value > 0;
    if (converts("datetime")) return json::string(rfc3339_of(value));
    return value;
  }
  json::value operator()(const std::string& value) const {
    if (value == hrana::kInvalidText) return invalid_text();
    if (!converts("datetime")) return json::string(value);
    return json::string(value.substr(0, 10) + "T" + value.substr(11) + "Z");
  }
  json::value operator()(const sql::Bytes& blob) const {
    std::string text;
    if (converts("") || converts("text") || converts("varchar(20)")) {
      // This is the only byte of the generator's blobs that is not ASCII.
      for (const char c : blob.value) text += c == '\xff' ? "\xef\xbf\xbd" : std::string(1, c);
      return json::string(text);
    }
    append_base64(text, blob.value);
    if (request.stored_values) return json::object({{"blob", text}});
    if (!request.blob_array) return json::string(text);
    json::array bytes;
    for (const char c : blob.value) bytes.emplace_back(std::int64_t{static_cast<std::uint8_t>(c)});
    return bytes;
  }
};

std::string reported_type(const DbRequest& request, const sql::Rows& rows, std::size_t column) {
  if (!rows.columns[column].type.empty() || rows.cells.empty()) return rows.columns[column].type;
  const std::array names = {"", "integer", "real", "text", request.stored_values ? "" : "text"};
  return names.at(rows.cells[column].index());
}

json::object by_name(const json::array& names, const json::array& values) {
  json::object object;
  for (std::size_t i = 0; i < names.size(); ++i) object[names[i].get_string()] = values[i];
  return object;
}

json::object expected_rows(const DbRequest& request, const sql::Rows& rows) {
  json::array names;
  json::array types;
  for (const sql::Column& column : rows.columns) {
    const bool is_qualified = request.qualify_columns && !column.table.empty();
    names.emplace_back(is_qualified ? column.table + "." + column.name : column.name);
    types.emplace_back(reported_type(request, rows, types.size()));
  }
  json::array values;
  for (std::size_t i = 0; i < rows.cells.size(); ++i) {
    const std::size_t column = i % names.size();
    if (column == 0) values.emplace_back(json::array());
    values.back().get_array().push_back(
        std::visit(ExpectedValue{request, types[column].get_string().c_str()}, rows.cells[i]));
  }
  json::object result;
  if (request.associative) {
    for (json::value& row : values) row = by_name(names, row.get_array());
    if (!names.empty()) result["types"] = by_name(names, types);
    result["rows"] = std::move(values);
  } else if (!names.empty()) {
    result["columns"] = std::move(names);
    result["types"] = std::move(types);
    if (!values.empty()) result["values"] = std::move(values);
  }
  return result;
}

// `got` supplies only what the manual leaves open.
json::object expected_result(const DbRequest& request, const sql::StatementResult& result,
                             const json::object& got) {
  json::object expected;
  if (const auto* const error = std::get_if<sql::SqlError>(&result.outcome)) {
    if (request.associative && got.contains("rows")) expected["rows"] = json::array();
    expected["error"] = error->text;
    return expected;
  }
  if (const auto* const counters = std::get_if<sql::Counters>(&result.outcome)) {
    const auto add = [&](const char* name, std::int64_t value) {
      if (value == kUnknownCounter ? got.contains(name) : value != 0) expected[name] = value;
    };
    add("last_insert_id", counters->last_insert_id);
    add("rows_affected", counters->rows_affected);
    if (request.associative) expected["rows"] = nullptr;
  } else {
    const auto* const rows = std::get_if<sql::Rows>(&result.outcome);
    expected = expected_rows(request, rows == nullptr ? sql::Rows{} : *rows);
  }
  if (request.timings && got.contains("time")) expected["time"] = got.at("time");
  return expected;
}

struct JsonMatcher {
  bool marks_reals;  // A whole REAL has a point too.

  bool operator()(const json::value& got, const json::value& expected) const {
    if (expected.is_int64() && expected.get_int64() == kUnknownCounter) return got.is_int64();
    if (expected.is_double())
      return (marks_reals ? got.is_double() : got.is_number()) &&
             hrana::literal_of(got.to_number<double>()) == hrana::literal_of(expected.get_double());
    if (got.is_array() && expected.is_array())
      return std::ranges::equal(got.get_array(), expected.get_array(), *this);
    if (!got.is_object() || !expected.is_object()) return got == expected;
    return got.get_object().size() == expected.get_object().size() &&
           std::ranges::all_of(expected.get_object(), [&](const json::key_value_pair& member) {
             const json::value* const found = got.get_object().if_contains(member.key());
             return found != nullptr && (*this)(*found, member.value());
           });
  }
};

std::string member_text(const json::object& object, const char* name) {
  const json::value* const found = object.if_contains(name);
  if (found == nullptr) return "";
  return found->is_string() ? std::string(found->get_string()) : json::serialize(*found);
}

std::string compare_queued(const json::object& got, const sql::CommandResult& expected) {
  std::vector<std::string> errors;
  if (!expected.error.empty()) errors.push_back(expected.error);
  for (const sql::StatementResult& each : expected.statements)
    if (sql::failed(each)) errors.push_back(std::get<sql::SqlError>(each.outcome).text);
  const std::string first = member_text(got, "first_error");
  // The queue shortens a long error.
  const bool is_right = errors.empty()
                            ? first.empty() && !got.contains("errors")
                            : !first.empty() && errors.front().starts_with(first) &&
                                  member_text(got, "errors") == std::to_string(errors.size());
  if (is_right) return "";
  return fmt::format("got {}; expected {} errors, the first being '{}'", json::serialize(got),
                     errors.size(), errors.empty() ? "" : errors.front());
}

}  // namespace

ResponseDifference compare_response(const DbRequest& request, std::string_view body,
                                    const sql::CommandResult& expected, std::size_t first) {
  json::object got = std::move(json::parse({body.data(), body.size()}).as_object());
  if (body.starts_with("{\n") != request.pretty || (got.contains("time") && !request.timings))
    return {fmt::format("the response does not follow `pretty` or `timings`: {:.200}", body),
            first};
  if (request.route == DbRequest::Route::queue) return {compare_queued(got, expected)};
  const json::array* const results = got["results"].if_array();
  if (member_text(got, "error") != expected.error || results == nullptr ||
      results->size() != expected.statements.size())
    return {fmt::format("got {:.300}; expected {} results and the error '{}'", json::serialize(got),
                        expected.statements.size(), expected.error),
            first};
  for (std::size_t i = first; i < results->size(); ++i) {
    const json::value& result = (*results)[i];
    if (!result.is_object()) return {fmt::format("result {} is not an object", i + 1), i};
    const json::value right = expected_result(request, expected.statements[i], result.get_object());
    if (!JsonMatcher{request.stored_values}(result, right))
      return {fmt::format("result {}: {}", i + 1,
                          difference(json::serialize(result), json::serialize(right))),
              i};
  }
  return {};
}

bool is_error_of_statements(std::string_view error) {
  return error.starts_with("transaction left open") || error == "FOREIGN KEY constraint failed";
}

}  // namespace lockstep::sim::generated
