#include "sim/features/changes/change_copy.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <boost/json/basic_parser_impl.hpp>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <map>
#include <string_view>
#include <utility>
#include <variant>

#include "api/json/json_response.h"
#include "base/check.h"
#include "sim/features/changes/event_members.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/differential.h"

namespace lockstep::sim {
namespace {

namespace json = boost::json;

// Builds the value for parse_exactly(). The parser gets the whole text at once, so a number never
// comes in parts.
struct ExactValueBuilder {
  using Text = json::string_view;
  using Code = boost::system::error_code;
  // NOLINTBEGIN(readability-identifier-naming): Boost.JSON prescribes these names.
  static constexpr std::size_t max_object_size = SIZE_MAX;
  static constexpr std::size_t max_array_size = SIZE_MAX;
  static constexpr std::size_t max_key_size = SIZE_MAX;
  static constexpr std::size_t max_string_size = SIZE_MAX;
  // NOLINTEND(readability-identifier-naming)

  bool on_document_begin(Code&) { return stack.reset(), true; }
  bool on_document_end(Code&) { return true; }
  bool on_object_begin(Code&) { return true; }
  bool on_object_end(std::size_t size, Code&) { return stack.push_object(size), true; }
  bool on_array_begin(Code&) { return true; }
  bool on_array_end(std::size_t size, Code&) { return stack.push_array(size), true; }
  bool on_key_part(Text text, std::size_t, Code&) { return stack.push_chars(text), true; }
  bool on_key(Text text, std::size_t, Code&) { return stack.push_key(text), true; }
  bool on_string_part(Text text, std::size_t, Code&) { return stack.push_chars(text), true; }
  bool on_string(Text text, std::size_t, Code&) { return stack.push_string(text), true; }
  bool on_number_part(Text, Code&) { return true; }
  bool on_int64(std::int64_t value, Text, Code&) { return stack.push_int64(value), true; }
  bool on_uint64(std::uint64_t value, Text, Code&) { return stack.push_uint64(value), true; }
  bool on_double(double, Text text, Code&) {
    stack.push_double(std::strtod(std::string(text.data(), text.size()).c_str(), nullptr));
    return true;
  }
  bool on_bool(bool value, Code&) { return stack.push_bool(value), true; }
  bool on_null(Code&) { return stack.push_null(), true; }
  bool on_comment_part(Text, Code&) { return true; }
  bool on_comment(Text, Code&) { return true; }

  json::value_stack stack;
};

// The feed has this in place of invalid UTF-8.
constexpr std::string_view kReplacementCharacter = "\xef\xbf\xbd";

bool is_replaced_text(const json::value& value) {
  // The feed replaces invalid UTF-8 with U+FFFD, so such a value does not identify a row.
  return value.is_string() &&
         std::string_view(value.get_string().data(), value.get_string().size())
             .contains(kReplacementCharacter) &&
         excluded("invalid UTF-8 in the change feed");
}

// Builds one statement with parameters.
class RowStatement {
 public:
  std::string parameter(const json::value& value) {
    wire::Value& bound = statement_.parameters.emplace_back().value;
    if (value.is_int64()) bound = value.get_int64();
    if (value.is_double()) bound = value.get_double();
    if (value.is_string())
      bound = std::string_view(value.get_string().data(), value.get_string().size());
    if (value.is_array()) {
      std::string& bytes = blobs_.emplace_back();
      for (const json::value& byte : value.get_array()) bytes += static_cast<char>(byte.as_int64());
      bound = wire::BlobBytes{bytes};
    }
    return "?";
  }

  sql::StatementResult run(PlainSqlite& database, const std::string& text) {
    statement_.sql = text;
    return database
        .run({.kind = wire::CommandKind::request, .stamp = {}, .statements = {statement_}})
        .statements.at(0);
  }

 private:
  wire::Statement statement_;
  std::deque<std::string> blobs_;
};

std::string error_in(const sql::StatementResult& result) {
  const auto* const error = std::get_if<sql::SqlError>(&result.outcome);
  return error == nullptr ? "" : error->text;
}

// A row is removed only if it has all the values of `before`.
std::string remove_row(PlainSqlite& copy, const json::object& event) {
  RowStatement statement;
  std::string text = fmt::format("DELETE FROM \"{}\" WHERE 1", text_member(event, "table"));
  if (event.contains("old_row_id"))
    text += " AND rowid=" + statement.parameter(event.at("old_row_id"));
  for (const auto& column : event.at("before").as_object())
    if (!is_replaced_text(column.value()))
      text +=
          fmt::format(" AND \"{}\" IS {}", column.key_c_str(), statement.parameter(column.value()));
  const sql::StatementResult result = statement.run(copy, text);
  const auto* const counters = std::get_if<sql::Counters>(&result.outcome);
  if (counters == nullptr) return error_in(result);
  return counters->rows_affected == 1 ? "" : "the copy has no row with the values of \"before\"";
}

std::string insert_row(PlainSqlite& copy, const json::object& event) {
  const std::string table = text_member(event, "table");
  const sql::StatementResult columns = RowStatement().run(
      copy, fmt::format("SELECT name FROM pragma_table_xinfo('{}') WHERE hidden=0", table));
  RowStatement statement;
  std::string names;
  std::string values;
  if (event.contains("new_row_id")) {
    names = ",rowid";
    values = "," + statement.parameter(event.at("new_row_id"));
  }
  for (const sql::Cell& cell : std::get<sql::Rows>(columns.outcome).cells) {
    const auto& name = std::get<std::string>(cell);
    const auto* const value = event.at("after").as_object().if_contains(name);
    if (value == nullptr) return "\"after\" lacks the column " + name;
    names += ",\"" + name + '"';
    values += "," + statement.parameter(*value);
  }
  if (names.empty()) return "the copy has no such table";
  return error_in(statement.run(copy, fmt::format("INSERT INTO \"{}\"({}) VALUES({})", table,
                                                  names.substr(1), values.substr(1))));
}

std::string rows_text(const sql::CommandResult& rows) {
  std::string text = api::render({.result = &rows, .error = {}, .time = {}, .raft_index = {}}, {})
                         .value_or("rows that JSON cannot represent");
  // An invalid byte is rendered as an escape, and the character that stands for it is not.
  constexpr std::string_view kEscape = "\\ufffd";
  for (std::size_t at = text.find(kEscape); at != std::string::npos; at = text.find(kEscape, at))
    text.replace(at, kEscape.size(), kReplacementCharacter);
  return text;
}

}  // namespace

json::value parse_exactly(std::string_view text) {
  json::basic_parser<ExactValueBuilder> parser(json::parse_options{});
  boost::system::error_code error;
  const std::size_t parsed = parser.write_some(false, text.data(), text.size(), error);
  CHECK(!error && parsed == text.size());
  return parser.handler().stack.release();
}

// The events include what triggers did, so the copy has none.
ChangeCopy::ChangeCopy(std::string file) : copy_(std::move(file)) {
  // A stream may have written its rows with this PRAGMA.
  RowStatement().run(copy_, "PRAGMA ignore_check_constraints = ON");
  const sql::StatementResult objects =
      RowStatement().run(copy_,
                         "SELECT type, name FROM sqlite_schema WHERE type = 'trigger' OR sql LIKE "
                         "'CREATE VIRTUAL%'");
  const auto& cells = std::get<sql::Rows>(objects.outcome).cells;
  for (std::size_t i = 0; i < cells.size(); i += 2) {
    const auto& name = std::get<std::string>(cells[i + 1]);
    if (std::get<std::string>(cells[i]) == "table") {
      virtual_tables_.insert({name, name + "_content"});
      continue;
    }
    const std::string error =
        error_in(RowStatement().run(copy_, fmt::format("DROP TRIGGER \"{}\"", name)));
    CHECK(error.empty());
  }
}

std::string ChangeCopy::apply(const std::string& event_text) {
  const json::object event = parse_exactly(event_text).as_object();
  const std::string op = text_member(event, "op");
  const std::string table = text_member(event, "table");
  const std::string sql = text_member(event, "sql");
  if (sql.starts_with("CREATE VIRTUAL")) virtual_tables_.insert({table, table + "_content"});
  if (virtual_tables_.contains(table) || sql.starts_with("CREATE TRIGGER") ||
      sql.starts_with("DROP TRIGGER"))
    return "";
  if (op == "SCHEMA") return error_in(RowStatement().run(copy_, sql));
  if (event.contains("error")) return "no such event was expected";
  std::string error = op == "INSERT" ? "" : remove_row(copy_, event);
  return error.empty() && op != "DELETE" ? insert_row(copy_, event) : error;
}

std::string ChangeCopy::difference_from(std::string file) {
  std::map<std::string, sql::CommandResult> copied = copy_.tables();
  std::map<std::string, sql::CommandResult> right = PlainSqlite(std::move(file)).tables();
  for (const auto& [name, rows] : copied) right.try_emplace(name);
  for (const auto& [name, rows] : right) {
    if (name == "sqlite_schema" || virtual_tables_.contains(name)) continue;
    const std::string got = rows_text(copied[name]);
    const std::string expected = rows_text(rows);
    if (got != expected)
      return fmt::format("the copy of table {}: {}", name, difference(got, expected));
  }
  return "";
}

}  // namespace lockstep::sim
