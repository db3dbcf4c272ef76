#include "sim/apptest/app/clients/journal.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <utility>
#include <variant>

#include "api/hrana/pipeline.h"
#include "api/http/params.h"
#include "api/http/url.h"
#include "api/json/json_request.h"
#include "api/request/client_options.h"
#include "base/hash.h"
#include "sim/apptest/workload/sql_text.h"
#include "sim/check/history/printable.h"
#include "sim/machine/trace.h"
#include "sim/oracles/errors.h"
#include "sim/report/client_errors.h"
#include "wire/command.h"

namespace lockstep::sim {
namespace {

constexpr std::size_t kSqlBytesShown = 70;
constexpr std::size_t kValueBytesShown = 30;
constexpr std::size_t kResultBytesShown = 60;
// The errors of a whole request are short, so longer responses are not searched for them.
constexpr std::size_t kErrorResponseBytesMax = 16U << 10U;
constexpr std::size_t kRequestTextBytes = 4U << 10U;
constexpr std::size_t kQueryBodyBytesMax = 16U << 10U;
constexpr std::size_t kStatementsScannedMax = 1'000;

// Codes of Hrana's errors, from docs/guide/transactions.md.
constexpr auto kUnknownCodes = std::to_array<std::string_view>({"OUTCOME_UNKNOWN", "BATON_REUSED"});
constexpr auto kTransientCodes = std::to_array<std::string_view>(
    {"STREAM_EXPIRED", "TRANSACTION_ABORTED", "TRANSACTION_TIMEOUT", "UNAVAILABLE"});

// The beginnings of queries of Ruby's driver, of the library's checks of names (also as earlier
// releases send them) and of quoting, and of the checks of the database's path.
constexpr auto kDriverQueries = std::to_array<std::string_view>(
    {"PRAGMA encoding", "PRAGMA main.schema_version", "PRAGMA lockstep_dqs_",
     "SELECT 'function', name FROM pragma_function_list UNION ",
     "SELECT type || ' ' || name, sql FROM sqlite_master ",
     "SELECT kind, name FROM (SELECT 'function' AS kind, ",
     "SELECT type || ' ' || name, sql FROM (SELECT *, ",
     "SELECT 1 FROM pragma_schema_version WHERE CASE ",
     "SELECT 1 FROM main.sqlite_master WHERE name NOT GLOB 'sqlite_*' LIMIT 1",
     "SELECT printf('DROP %s IF EXISTS main."});

// Tells every two values apart.
struct ValueHash {
  RunningHash& hash;

  void operator()(wire::Null /*null*/) const {}
  void operator()(std::int64_t number) const { hash.add(static_cast<std::uint64_t>(number)); }
  void operator()(double number) const { hash.add(std::bit_cast<std::uint64_t>(number)); }
  void operator()(std::string_view text) const { hash.add(text); }
  void operator()(wire::BlobBytes blob) const { hash.add(blob.bytes); }
};

std::string on_one_line(std::string_view text, std::size_t limit) {
  std::string line;
  for (const char c : text) {
    const bool is_space = std::string_view(" \t\r\n").contains(c);
    if (!is_space || (!line.empty() && line.back() != ' ')) line += is_space ? ' ' : c;
    if (line.size() > limit + 1) break;
  }
  if (line.ends_with(' ')) line.pop_back();
  return abbreviate(line, limit);
}

std::string without_literals(std::string_view sql) {
  std::string rest;
  bool in_string = false;
  for (const char c : sql) {
    in_string = in_string != (c == '\'');
    if (!in_string && !std::string_view("0123456789-.").contains(c)) rest += c;
  }
  return rest;
}

// The text of the first JSON string that follows `key`, with its escapes as they are.
std::string_view string_after(std::string_view json, std::string_view key) {
  const std::size_t at = json.find(key);
  const std::size_t quote = at == std::string_view::npos ? at : json.find('"', at + key.size());
  if (quote == std::string_view::npos) return "";
  std::size_t end = quote + 1;
  while (end < json.size() && json[end] != '"') end += json[end] == '\\' ? 2 : 1;
  return json.substr(quote + 1, end - quote - 1);
}

// Removes the text up to the value of the next member called `name`. Returns false if there is
// none.
bool skip_to_member(std::string_view& json, std::string_view name) {
  const std::string key = fmt::format("\"{}\"", name);
  for (std::size_t at = 0; (at = json.find(key)) != std::string_view::npos;) {
    json.remove_prefix(at + key.size());
    const std::size_t colon = json.find_first_not_of(" \t\r\n");
    if (colon == std::string_view::npos || json[colon] != ':') continue;
    json.remove_prefix(std::min(json.size(), json.find_first_not_of(" \t\r\n", colon + 1)));
    return !json.empty();
  }
  return false;
}

// An ORM quotes and qualifies every name, and lists all columns. What tells its statements apart is
// the table and the end, so a long one loses the rest first.
std::string short_statement(std::string_view sql) {
  constexpr std::size_t kWholeBytesMax = 16U << 10U;
  constexpr std::size_t kShownBytes = 110;
  constexpr std::size_t kHeadBytes = 45;
  std::string line = on_one_line(sql, kWholeBytesMax);
  if (line.size() <= kSqlBytesShown) return line;
  for (std::size_t dot = 0; (dot = line.find("\".\"", 1)) != std::string::npos;) {
    const std::size_t begin = std::min(dot, line.rfind('"', dot - 1));
    line.erase(begin, dot + 2 - begin);
  }
  std::erase_if(line, [](char c) { return c == '"' || c == '`'; });
  const std::size_t from = line.find(" FROM ");
  if (line.size() > kSqlBytesShown && line.starts_with("SELECT ") && from != std::string::npos)
    line.replace(0, from, "SELECT ...");
  if (line.size() <= kShownBytes) return line;
  const std::size_t tail =
      std::min(line.size(), line.find(' ', line.size() - (kShownBytes - kHeadBytes)));
  return abbreviate(line, kHeadBytes) + line.substr(tail);
}

api::hrana::Endpoint hrana_endpoint(std::string_view path) {
  using api::hrana::Endpoint;
  if (path == "/v3/cursor") return Endpoint::cursor;
  if (path == "/v1/execute") return Endpoint::v1_execute;
  return path == "/v1/batch" ? Endpoint::v1_batch : Endpoint::pipeline;
}

bool only_describes(const std::string& body, std::string_view path) {
  if (!body.contains("\"describe\"")) return false;
  const auto pipeline = api::hrana::parse_pipeline(body, hrana_endpoint(path));
  if (!pipeline || pipeline->uses_stored_sql) return false;
  using Kind = api::hrana::Operation::Kind;
  bool describes = false;
  for (const api::hrana::Operation& operation : pipeline->operations) {
    if (operation.kind == Kind::sequence) return false;
    describes = describes || operation.kind == Kind::describe;
    for (const api::hrana::Step& step : operation.steps)
      if (operation.kind != Kind::describe && !is_preamble(wire::first_sql_of(step.command)))
        return false;
  }
  return describes;
}

// Removes the common table expressions with which the SQLite library hides the system tables.
std::string_view as_application_wrote(std::string_view sql) {
  constexpr std::string_view kEnd = " WHERE name NOT GLOB 'sqlite_lockstep_*') ";
  const std::size_t at = sql.starts_with("WITH ") ? sql.rfind(kEnd) : std::string_view::npos;
  return at == std::string_view::npos ? sql : sql.substr(at + kEnd.size());
}

bool has_member(std::string_view json, std::string_view name) {
  return skip_to_member(json, name);
}

// Decodes the text of a JSON string. unescaped_json() alone leaves white space escaped.
std::string unescaped_sql(std::string_view json) {
  constexpr auto kSpaces =
      std::to_array<std::pair<std::string_view, std::string_view>>({{"\\n", " \n"},
                                                                    {"\\u000a", " \n"},
                                                                    {"\\u000A", " \n"},
                                                                    {"\\r", "  "},
                                                                    {"\\u000d", "  "},
                                                                    {"\\u000D", "  "},
                                                                    {"\\t", "  "},
                                                                    {"\\u0009", "  "}});
  std::string sql;
  while (!json.empty()) {
    std::string_view text = json.substr(0, json.front() == '\\' ? 2 : json.find('\\'));
    std::size_t length = text.size();
    for (const auto& [escape, space] : kSpaces) {
      if (!json.starts_with(escape)) continue;
      text = space;
      length = escape.size();
    }
    sql += text;
    json.remove_prefix(length);
  }
  return unescaped_json(sql);
}

// The value of the first member called `name`, or "" if that is no string.
std::string token_in(std::string_view json, std::string_view name) {
  constexpr std::size_t kTokenBytesMax = 512;
  if (!skip_to_member(json, name) || json.front() != '"') return "";
  return std::string(string_after(json, "").substr(0, kTokenBytesMax));
}

void describe_hrana(std::string_view body, const api::ClientOptions& options,
                    RequestRecord& record) {
  record.baton = baton_in(body);
  if (options.claims) record.ticket = token_in(body, "claim");
  record.may_commit_empty = options.empty_commit;
  if (has_member(body, "sql") || has_member(body, "sql_id")) record.place.emplace();
  record.is_lookup = !record.place && record.baton.empty();
  for (std::size_t i = 0; i < kStatementsScannedMax && skip_to_member(body, "sql"); ++i) {
    if (body.front() != '"') continue;
    const std::string sql = unescaped_sql(string_after(body, ""));
    record.access.add(sql);
    if (!is_preamble(record.sql)) continue;
    record.sql = short_statement(as_application_wrote(sql));
    record.is_from_driver = std::ranges::any_of(
        kDriverQueries, [&sql](std::string_view query) { return sql.starts_with(query); });
  }
}

std::pair<std::string_view, std::string_view> around_baton(std::string_view body,
                                                           std::string_view baton) {
  const std::size_t at = baton.empty() ? std::string_view::npos : body.find(baton);
  if (at == std::string_view::npos) return {body, ""};
  return {body.substr(0, at), body.substr(at + baton.size())};
}

bool counts_a_row(std::string_view json, std::string_view counter) {
  while (skip_to_member(json, counter))
    if (json.front() != '0') return true;
  return false;
}

std::string with_parameters(const std::string& sql, const wire::Statement& statement) {
  if (statement.parameters.empty()) return sql;
  return fmt::format("{} [{}]", sql, parameters_text(statement.parameters, kValueBytesShown));
}

// For the routes below /db.
std::string command_in(const api::Request& request, const api::Params& params) {
  return api::parse_statements(request.body, {})
      .value_or(api::single_statement(params.q.value_or(request.body), {}));
}

}  // namespace

std::string baton_in(std::string_view json) {
  return token_in(json, "baton");
}

void describe_queries(const api::Request& request, RequestRecord& record) {
  if ((record.access.reads.empty() && record.access.writes.empty()) ||
      request.body.size() > kQueryBodyBytesMax)
    return;
  const api::Target target = api::parse_target(request.target).value_or(api::Target{});
  if (!record.is_hrana) {
    record.queries = {
        command_in(request, api::parse_params(target.raw_query).value_or(api::Params{}))};
    return;
  }
  const auto pipeline = api::hrana::parse_pipeline(request.body, hrana_endpoint(target.path));
  if (!pipeline || pipeline->uses_stored_sql) return;
  for (const api::hrana::Operation& operation : pipeline->operations)
    for (const api::hrana::Step& step : operation.steps)
      if (!is_preamble(wire::first_sql_of(step.command)) &&
          first_keyword(wire::first_sql_of(step.command)) != "COMMIT")
        record.queries.push_back(step.command);
}

std::string request_text(const api::Request& request, std::string_view baton) {
  const auto [before, after] = around_baton(request.body, baton);
  return fmt::format("{} {}{}", request.target.substr(0, kRequestTextBytes),
                     before.substr(0, kRequestTextBytes), after.substr(0, kRequestTextBytes));
}

void describe_effects(const api::Response& response, RequestRecord& record) {
  const std::string_view body = std::string_view(response.body).substr(0, kErrorResponseBytesMax);
  const bool counts = counts_a_row(body, record.is_hrana ? "affected_row_count" : "rows_affected");
  if (record.is_hrana) {
    record.next_baton = baton_in(response.body);
    record.next_ticket = token_in(body, "ticket");
    record.is_conflict = body.contains("SQLITE_BUSY");
    record.is_refused = record.access.work_count == 1 && record.transaction == 0 &&
                        body.contains(R"("code":"SQLITE_)");
  }
  ShownRows rows = record.is_hrana ? shown_hrana_rows(response.body, record.shown_statement)
                                   : shown_db_rows(response.body, record.shown_statement);
  if (!record.only_describes) record.returned = std::move(rows.text);
  // The request that it repeats has reported these changes.
  if (record.is_claim) return;
  // On /db/, the rows of RETURNING come without a count.
  record.changes_rows =
      !record.access.writes.empty() && (counts || (rows.has_rows && !record.is_hrana));
  record.changes_no_row = !record.access.writes.empty() && record.access.work_count == 1 &&
                          first_keyword(record.sql) != "SELECT" && !counts && !rows.has_rows &&
                          !record.only_describes && !record.is_queued && response.status == 200 &&
                          !has_member(response.body, record.is_hrana ? "message" : "error");
}

StatementsSummary summarize_commands(const std::vector<std::string>& commands) {
  StatementsSummary summary;
  RunningHash hash;
  RunningHash shape;
  bool shows_write = false;
  std::size_t count = 0;
  for (const std::string& bytes : commands) {
    const auto command = wire::decode_command(bytes);
    if (!command) continue;
    for (const wire::Statement& statement : command->statements) {
      if (++count <= kStatementsScannedMax) summary.access.add(statement.sql);
      hash.add(statement.sql);
      shape.add(without_literals(statement.sql));
      for (const wire::Parameter& parameter : statement.parameters) {
        hash.add(std::uint64_t{parameter.value.index()});
        std::visit(ValueHash{hash}, parameter.value);
      }
      const std::string sql = on_one_line(statement.sql, kSqlBytesShown);
      const std::string keyword = first_keyword(sql);
      const bool writes = keyword != "SELECT" && keyword != "BEGIN";
      if (shows_write || (!writes && !summary.sql.empty())) continue;
      shows_write = writes;
      summary.sql = with_parameters(sql, statement);
      summary.shown_index = count - 1;
    }
  }
  summary.fingerprint = hash.value();
  summary.shape = shape.value();
  return summary;
}

RequestRecord describe_request(const api::Request& request) {
  RequestRecord record;
  const api::Target target = api::parse_target(request.target).value_or(api::Target{});
  const api::Params params = api::parse_params(target.raw_query).value_or(api::Params{});
  const std::string& path = target.path;
  record.route = abbreviate(request.method + " " + path, kSqlBytesShown);
  for (const auto& [name, value] : request.headers)
    if (name == "idempotency-key") record.key = abbreviate(value, wire::kKeyBytesMax);
  record.is_hrana =
      request.method == "POST" &&
      (path.starts_with("/v1/") || path.starts_with("/v2/") || path.starts_with("/v3/"));
  const bool has_statements = path.starts_with("/db/execute") || path.starts_with("/db/query") ||
                              path.starts_with("/db/request");
  if (has_statements || path.starts_with("/db/load")) record.place.emplace();
  if (record.is_hrana) {
    describe_hrana(request.body, api::client_options_of(request), record);
    ShownHranaStatement shown = shown_hrana_statement(request.body);
    record.shown_statement = shown.position;
    record.arguments = std::move(shown.arguments);
    record.only_describes = only_describes(request.body, path);
  }
  record.client_kind = client_kind_of(request, record.is_hrana);
  const auto [before, after] = around_baton(request.body, record.baton);
  record.content = hash64(after, hash64(before, hash64(request.target)));
  if (!has_statements) return record;
  record.is_queued = params.queue;
  record.is_local_read = params.level == api::Level::none && !path.starts_with("/db/execute");
  StatementsSummary summary = summarize_commands({command_in(request, params)});
  record.access = std::move(summary.access);
  record.fingerprint = summary.fingerprint;
  record.sql = std::move(summary.sql);
  record.shown_statement.index = summary.shown_index;
  return record;
}

void describe_response(const api::Response* response, RequestRecord& record) {
  if (response == nullptr) {
    record.outcome = check::Outcome::info;
    record.result = "no response";
    return;
  }
  const std::string_view body = std::string_view(response->body).substr(0, kErrorResponseBytesMax);
  std::string error =
      unescaped_json(string_after(body, record.is_hrana ? "\"message\":" : "\"error\":"));
  if (error.empty() && response->status >= 400) error = body;
  // A quote inside a JSON string is escaped, so this finds only the member of an error.
  const auto has_code = [&](const auto& codes) {
    return record.is_hrana && !error.empty() &&
           std::ranges::any_of(codes, [body](std::string_view code) {
             return body.contains(fmt::format(R"("code":"{}")", code));
           });
  };
  const std::optional<ErrorEffect> effect = effect_of_header(*response);
  // With status 200, this is a read that is stale or has timed out.
  const bool is_refused =
      effect == ErrorEffect::none &&
      (response->status == 200 ? record.access.writes.empty() : response->status == 500);
  record.outcome = check::Outcome::ok;
  if (response->status == 503 || response->status == 408 || is_refused || has_code(kTransientCodes))
    record.outcome = check::Outcome::fail;
  if (record.is_conflict && record.has_fault(AppFaultKind::abort_transaction))
    record.outcome = check::Outcome::fail;
  if (effect == ErrorEffect::unknown || has_code(kUnknownCodes))
    record.outcome = check::Outcome::info;
  record.result = std::to_string(response->status);
  if (!error.empty()) record.result += " " + on_one_line(error, kResultBytesShown);
}

bool is_routine(const RequestRecord& record) {
  if (record.fault || record.late_turn > 0 || record.committed_at > 0) return false;
  if (record.is_lookup) return record.result == "200" || record.result == "301";
  return (record.only_describes || record.is_from_driver) && record.result == "200";
}

std::string request_name(const RequestRecord& record) {
  if (record.is_claim) return "a claim";
  return record.place ? "request " + place_text(*record.place) : check::printable(record.route);
}

std::string request_sql(const RequestRecord& record) {
  if (record.sql.empty()) return record.route;
  if (record.only_describes) return "(prepare) " + record.sql;
  return record.arguments.empty() ? record.sql
                                  : fmt::format("{} [{}]", record.sql, record.arguments);
}

std::string statement_text(const wire::Statement& statement) {
  return with_parameters(short_statement(statement.sql), statement);
}

std::string request_effect(const RequestRecord& record) {
  std::string text = record.changes_no_row ? ", 0 rows changed" : "";
  if (record.committed_at > 0) text += fmt::format(", committed at index {}", record.committed_at);
  return text;
}

std::string request_line(const RequestRecord& record, bool shows_client) {
  std::string line =
      fmt::format("{:>6} {:>10} {}n{} {}", record.place ? place_text(*record.place) : "",
                  seconds_text(record.sent),
                  shows_client && record.turn > 0 ? fmt::format("client {} ", record.client) : "",
                  record.node + 1, record.route);
  if (record.is_claim) line += " (claim)";
  if (!record.sql.empty()) line += " " + request_sql(record);
  line += " -> " + (record.outcome ? record.result : "in progress");
  if (record.late_copy_of > 0) line += ", arrived late";
  if (record.late_turn > 0) line += ", delivered late";
  line += request_effect(record);
  if (record.missed_commit > 0) line += fmt::format(", without index {}", record.missed_commit);
  return check::printable(line);
}

}  // namespace lockstep::sim
