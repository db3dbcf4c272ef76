#include "sim/apptest/app/clients/shown_values.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cmath>
#include <cstdlib>
#include <variant>
#include <vector>

#include "api/text/lenient_base64.h"
#include "sim/apptest/app/clients/json_slices.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/machine/trace.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kArgumentBytesShown = 60;
constexpr std::size_t kRowBytesShown = 40;
constexpr std::size_t kBlobBytesShown = 8;
constexpr char kNoRows[] = "no rows";

std::string real_literal(double number) {
  if (std::isinf(number)) return number < 0 ? "-1e999" : "1e999";
  std::string literal = fmt::format("{}", number);
  if (literal.find_first_of(".e") == std::string::npos) literal += ".0";
  return literal;
}

// Clients spell numbers differently: the SQLite library sends 100.0 as 1e+02.
std::string real_literal(const std::string& json) {
  char* end = nullptr;
  const double number = std::strtod(json.c_str(), &end);
  return json.empty() || *end != '\0' ? json : real_literal(number);
}

// A longer text is cut anyway.
std::string text_literal(std::string_view text) {
  std::string literal = "'";
  for (const char c : text.substr(0, kArgumentBytesShown)) literal.append(c == '\'' ? 2 : 1, c);
  return literal + '\'';
}

std::string blob_literal(std::string_view bytes) {
  std::string literal = "x'";
  for (const unsigned char byte : bytes.substr(0, kBlobBytesShown))
    literal += fmt::format("{:02x}", byte);
  if (bytes.size() <= kBlobBytesShown) return literal + '\'';
  return fmt::format("{}...' ({} bytes)", literal, bytes.size());
}

struct SqlLiteral {
  std::string operator()(wire::Null /*null*/) const { return "NULL"; }
  std::string operator()(std::int64_t number) const { return std::to_string(number); }
  std::string operator()(double number) const { return real_literal(number); }
  std::string operator()(std::string_view text) const { return text_literal(text); }
  std::string operator()(wire::BlobBytes blob) const { return blob_literal(blob.bytes); }
};

// The content of a JSON string. Any other value, or a malformed one, stays as it is.
std::string decoded_json(std::string_view slice) {
  const std::string_view text = json_value(slice);
  if (!text.starts_with('"')) return std::string(text);
  boost::system::error_code error;
  const boost::json::value value = boost::json::parse({text.data(), text.size()}, error);
  if (error) return std::string(text);
  return {value.get_string().data(), value.get_string().size()};
}

std::string hrana_literal(std::string_view value) {
  const std::string type = decoded_json(json_member(value, "type"));
  if (type == "null") return "NULL";
  if (const std::string_view base64 = json_member(value, "base64"); base64.starts_with('"')) {
    const auto bytes = api::from_lenient_base64(decoded_json(base64));
    if (!bytes) return "(invalid base64)";
    // Such a text is not UTF-8.
    return type == "text" ? fmt::format("CAST({} AS TEXT)", blob_literal(*bytes))
                          : blob_literal(*bytes);
  }
  const std::string content = decoded_json(json_member(value, "value"));
  if (type == "text") return text_literal(content);
  return type == "float" ? real_literal(content) : content;
}

void add_to_list(std::string& list, std::string_view item) {
  list.append(list.empty() ? "" : ", ").append(item);
}

// Adds the values of an array until the list is longer than any that is shown.
void add_hrana_values(std::string& list, std::string_view values, bool are_named = false) {
  JsonItems items(values);
  for (auto item = items.next(); !item.empty() && list.size() <= kArgumentBytesShown;
       item = items.next())
    add_to_list(list, hrana_literal(are_named ? json_member(item, "value") : item));
}

// Several rows are told apart by parentheses.
class RowList {
 public:
  // Returns whether another row would be shown.
  bool add(std::string_view values) {
    std::string& row = rows_.emplace_back();
    add_hrana_values(row, values);
    bytes_ += row.size() + 1;
    return rows_.size() == 1 || bytes_ <= kRowBytesShown;
  }

  [[nodiscard]] ShownRows shown() const {
    if (rows_.empty()) return {.text = kNoRows};
    std::string text;
    for (const std::string& row : rows_)
      add_to_list(text, rows_.size() == 1 ? row : fmt::format("({})", row));
    return {.text = abbreviate(text, kRowBytesShown), .has_rows = true};
  }

 private:
  std::vector<std::string> rows_;
  std::size_t bytes_ = 0;
};

ShownRows shown_row_array(std::string_view rows) {
  RowList list;
  JsonItems items(rows);
  std::string_view row = items.next();
  while (!row.empty() && list.add(row)) row = items.next();
  return list.shown();
}

bool has_elements(std::string_view array) {
  return !json_element(array, 0).empty();
}

ShownRows shown_cursor_rows(JsonItems entries, std::size_t step) {
  std::string_view entry = entries.next();
  while (!entry.empty() && json_value(json_member(entry, "step")) != std::to_string(step))
    entry = entries.next();
  if (!has_elements(json_member(entry, "cols"))) return {};
  RowList list;
  std::string_view row = json_member(entries.next(), "row");
  while (!row.empty() && list.add(row)) row = json_member(entries.next(), "row");
  return list.shown();
}

// Drops the white space between the tokens, which the parameter `pretty` adds.
std::string compact_json(std::string_view slice) {
  std::string text;
  std::string_view rest = json_value(slice);
  while (!rest.empty() && text.size() <= kRowBytesShown) {
    const std::string_view token = rest.starts_with('"') ? json_value(rest) : rest.substr(0, 1);
    if (token != " " && token != "\n") text += token.substr(0, kRowBytesShown + 1);
    rest.remove_prefix(token.size());
  }
  return abbreviate(text, kRowBytesShown);
}

std::string_view db_rows_in(std::string_view result) {
  const std::string_view values = json_member(result, "values");
  return values.empty() ? json_member(result, "rows") : values;
}

struct FoundStatement {
  StatementPosition position;
  std::string_view json;
};

// `request` has a statement, a batch, or neither.
void add_statements(std::string_view request, std::size_t index, std::vector<FoundStatement>& all) {
  if (const std::string_view single = json_member(request, "stmt"); !single.empty())
    all.push_back({{.index = index}, single});
  JsonItems steps(json_member(json_member(request, "batch"), "steps"));
  std::size_t number = 0;
  for (auto step = steps.next(); !step.empty(); step = steps.next())
    all.push_back({{.index = index, .step = number++}, json_member(step, "stmt")});
}

}  // namespace

bool is_preamble(std::string_view sql) {
  const std::string keyword = first_keyword(sql);
  return sql.empty() || keyword == "BEGIN" || keyword == "PRAGMA" || keyword == "SAVEPOINT";
}

std::string parameters_text(std::span<const wire::Parameter> parameters, std::size_t limit) {
  std::string list;
  for (const wire::Parameter& parameter : parameters)
    if (list.size() <= limit) add_to_list(list, std::visit(SqlLiteral{}, parameter.value));
  return abbreviate(list, limit);
}

ShownHranaStatement shown_hrana_statement(std::string_view body) {
  std::vector<FoundStatement> all;
  add_statements(body, 0, all);
  JsonItems requests(json_member(body, "requests"));
  std::size_t index = 0;
  for (auto request = requests.next(); !request.empty(); request = requests.next())
    add_statements(request, index++, all);
  if (all.empty()) return {};
  // A statement without a text refers to stored SQL.
  const auto found = std::find_if(all.begin(), all.end() - 1, [](const FoundStatement& each) {
    const std::string_view sql = json_member(each.json, "sql");
    return !sql.starts_with('"') || !is_preamble(decoded_json(sql));
  });
  ShownHranaStatement shown{.position = found->position};
  shown.position.is_last = found == all.end() - 1;
  shown.position.wants_rows = !json_member(found->json, "want_rows").starts_with("false");
  add_hrana_values(shown.arguments, json_member(found->json, "args"));
  add_hrana_values(shown.arguments, json_member(found->json, "named_args"), true);
  shown.arguments = abbreviate(shown.arguments, kArgumentBytesShown);
  return shown;
}

ShownRows shown_hrana_rows(std::string_view body, StatementPosition position) {
  if (!position.wants_rows) return {};
  JsonItems lines = JsonItems::of_lines(body);
  std::string_view response = lines.next();
  // The rows of the last statement may come in parts, before the response.
  if (response.starts_with('[') && position.is_last) return shown_row_array(response);
  while (response.starts_with('[')) response = lines.next();
  const std::string_view results = json_member(response, "results");
  if (!results.empty()) response = json_member(json_element(results, position.index), "response");
  std::string_view result = json_member(response, "result");
  if (results.empty() && result.empty()) return shown_cursor_rows(lines, position.step);
  if (const std::string_view steps = json_member(result, "step_results"); !steps.empty())
    result = json_element(steps, position.step);
  if (!has_elements(json_member(result, "cols"))) return {};
  return shown_row_array(json_member(result, "rows"));
}

ShownRows shown_db_rows(std::string_view body, StatementPosition position) {
  ShownRows shown;
  JsonItems results(json_member(body, "results"));
  std::size_t index = 0;
  for (auto result = results.next(); !result.empty(); result = results.next(), ++index) {
    const std::string_view rows = db_rows_in(result);
    shown.has_rows = shown.has_rows || has_elements(rows);
    if (index != position.index) continue;
    if (has_elements(rows))
      shown.text = compact_json(rows);
    else if (!json_member(result, "types").empty())
      shown.text = kNoRows;
  }
  return shown;
}

}  // namespace lockstep::sim
