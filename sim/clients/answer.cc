#include "sim/clients/answer.h"
#include "sim/machine/util/excluded.h"
#include "sim/oracles/errors.h"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>
#include <string_view>

namespace lockstep::sim {
namespace {

namespace json = boost::json;

check::Value cell_text(const json::value& cell) {
  if (cell.is_null()) return std::nullopt;
  if (cell.is_string()) return std::string(cell.get_string());
  return json::serialize(cell);
}

StatementAnswer read_statement(const json::object& object) {
  StatementAnswer answer;
  if (const auto* error = object.if_contains("error"); error != nullptr && error->is_string()) {
    answer.error = std::string(error->get_string());
  }
  if (const auto* count = object.if_contains("rows_affected");
      count != nullptr && count->is_int64()) {
    answer.rows_affected = count->get_int64();
  }
  const auto* values = object.if_contains("values");
  if (values == nullptr || !values->is_array()) return answer;
  for (const json::value& row : values->get_array()) {
    auto& cells = answer.rows.emplace_back();
    if (!row.is_array()) continue;
    for (const json::value& cell : row.get_array()) cells.push_back(cell_text(cell));
  }
  return answer;
}

void read_body(std::string_view body, Answer& answer) {
  boost::system::error_code problem;
  const json::value parsed = json::parse(body, problem);
  if (problem || !parsed.is_object()) {
    answer.error = "unreadable body";
    return;
  }
  const json::object& object = parsed.get_object();
  if (const auto* error = object.if_contains("error"); error != nullptr && error->is_string()) {
    answer.error = std::string(error->get_string());
    answer.outcome = effect_of_request_error(answer.error) == ErrorEffect::none
                         ? check::Outcome::fail
                         : check::Outcome::info;
    return;
  }
  if (const auto* index = object.if_contains("raft_index"); index != nullptr) {
    if (index->is_int64()) answer.raft_index = static_cast<std::uint64_t>(index->get_int64());
  }
  if (const auto* error = object.if_contains("first_error"); error != nullptr && error->is_string())
    answer.first_error = std::string(error->get_string());
  if (const auto* number = object.if_contains("sequence_number"); number && number->is_int64())
    answer.sequence_number = number->get_int64();
  const auto* results = object.if_contains("results");
  if (results == nullptr || !results->is_array()) {
    answer.error = "body without results";
    return;
  }
  for (const json::value& each : results->get_array()) {
    answer.results.push_back(each.is_object()
                                 ? read_statement(each.get_object())
                                 : StatementAnswer{.error = "not an object", .rows = {}});
  }
  // The ledger of causes judges these errors.
  const bool gave_way =
      std::ranges::any_of(answer.results, is_load_error, &StatementAnswer::error) &&
      excluded("reads that give way to other work");
  answer.outcome = gave_way ? check::Outcome::fail : check::Outcome::ok;
}

// The rows of a table in a dump: numbers alone, each row a line.
void read_dump(std::string_view text, Answer& answer) {
  constexpr std::string_view kValues = " VALUES(";
  StatementAnswer& statement = answer.results.emplace_back();
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size() - 1);
    std::string_view line = text.substr(0, end);
    text.remove_prefix(end + 1);
    const std::size_t at = line.find(kValues);
    if (!line.starts_with("INSERT INTO ") || at == std::string_view::npos) continue;
    auto& cells = statement.rows.emplace_back();
    for (line.remove_prefix(at + kValues.size()); !line.empty();) {
      const std::size_t cell = std::min(line.find_first_of(",)"), line.size());
      cells.emplace_back(std::string(line.substr(0, cell)));
      if (cell >= line.size() || line[cell] == ')') break;
      line.remove_prefix(cell + 1);
    }
  }
  answer.outcome = check::Outcome::ok;
}

bool says(const Answer& answer, std::string_view error) {
  return std::ranges::any_of(answer.results,
                             [&](const StatementAnswer& each) { return each.error == error; });
}

bool is_dump(const api::Response& response) {
  return std::ranges::any_of(response.headers, [](const auto& header) {
    return header.first == "Content-Type" && header.second == "application/sql";
  });
}

}  // namespace

std::optional<std::int64_t> to_integer(const check::Value& cell) {
  if (!cell) return std::nullopt;
  std::int64_t value = 0;
  const char* end = cell->data() + cell->size();
  const auto [stop, problem] = std::from_chars(cell->data(), end, value);
  if (problem != std::errc{} || stop != end) return std::nullopt;
  return value;
}

Answer read_answer(const Exchange& exchange) {
  Answer answer;
  if (exchange.fate == Fate::refused) answer.outcome = check::Outcome::fail;
  if (exchange.fate != Fate::answered) return answer;
  const api::Response& response = exchange.response;
  if (response.status == 200 && is_dump(response)) {
    read_dump(response.body, answer);
    return answer;
  }
  if (response.status == 200) {
    read_body(response.body, answer);
  } else {
    answer.error = response.body;
    if (effect_of_status(response.status, response.body) == ErrorEffect::none)
      answer.outcome = check::Outcome::fail;
  }
  // A client may believe the text or the header, so the oracles hold the server to both promises.
  if (effect_of_header(response) == ErrorEffect::none) answer.outcome = check::Outcome::fail;
  return answer;
}

std::vector<std::string> results_in(const std::string& body) {
  const json::value parsed = json::parse(body);
  std::vector<std::string> results;
  for (const json::value& each : parsed.at("results").as_array()) {
    const json::value* error = each.is_object() ? each.get_object().if_contains("error") : nullptr;
    results.push_back(cell_text(error != nullptr ? *error : each).value_or(""));
  }
  return results;
}

void take_lack_of_room_for_failure(Answer& answer) {
  constexpr std::string_view kFull = "database or disk is full";
  const bool lacked = answer.first_error.starts_with(kFull) ||
                      std::ranges::any_of(answer.results, [&](const StatementAnswer& each) {
                        return each.error.starts_with(kFull);
                      });
  // A write may fail on a full disk, and must then have no effect.
  if (lacked && answer.outcome == check::Outcome::ok && excluded("writes that fail on a full disk"))
    answer.outcome = check::Outcome::fail;
}

void take_db_timeout_for_failure(Answer& answer) {
  if (says(answer, "execute timeout") && excluded("writes that hit a resource limit"))
    answer.outcome = check::Outcome::fail;
}

std::string answering_node(const Exchange& exchange, const std::string& asked) {
  for (const auto& [name, value] : exchange.response.headers) {
    if (name == "X-Rqlite-Served-By" && value != asked + ":4001") return "";
  }
  return asked;
}

}  // namespace lockstep::sim
