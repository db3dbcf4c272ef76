#include "shell/session/live_transaction.h"

#include <tuple>
#include <utility>

#include "base/base64.h"

namespace lockstep::shell {
namespace {

constexpr auto kKeepAliveInterval = std::chrono::milliseconds(500);
constexpr unsigned kNoSuchRoute = 404;
constexpr std::string_view kGetAutocommit = R"({"type":"get_autocommit"})";

std::string execute_request(std::string_view sql) {
  return R"({"type":"execute","stmt":{"sql":)" + json_string(sql) + "}}";
}

Json scalar(Json::Kind kind, std::string_view text) {
  return {.kind = kind, .text = std::string(text), .keys = {}, .items = {}};
}

// The member of an object, or null.
const Json& member(const Json& object, std::string_view key) {
  static const Json missing;
  const Json* const found = object.find(key);
  return found != nullptr ? *found : missing;
}

// Converts a Hrana value to the form that rqlite's endpoints give it.
Json cell_of(const Json& value, bool blob_array) {
  const std::string_view type = value.text_of("type");
  if (type == "integer") return scalar(Json::Kind::number, value.text_of("value"));
  if (type != "blob") return member(value, "value");
  std::string base64(value.text_of("base64"));
  base64.append((4 - base64.size() % 4) % 4, '=');
  if (!blob_array) return scalar(Json::Kind::string, base64);
  Json bytes = scalar(Json::Kind::array, "");
  for (const char byte : from_base64(base64).value_or(""))
    bytes.items.push_back(
        scalar(Json::Kind::number, std::to_string(static_cast<unsigned char>(byte))));
  return bytes;
}

Status show(const Json& reply, std::chrono::duration<double> time, bool blob_array,
            Results& results) {
  Json summary = scalar(Json::Kind::object, "");
  const auto add = [&summary](const char* key, std::string_view text) {
    summary.keys.emplace_back(key);
    summary.items.push_back(scalar(Json::Kind::string, text));
  };
  const Json& result = member(member(reply, "response"), "result");
  add("error", member(reply, "error").text_of("message"));
  add("rows_affected", result.text_of("affected_row_count"));
  add("last_insert_id", result.text_of("last_insert_rowid"));
  add("time", std::to_string(time.count()));
  Json names = scalar(Json::Kind::array, "");
  for (const Json& column : member(result, "cols").items)
    names.items.push_back(scalar(Json::Kind::string, column.text_of("name")));
  if (!names.items.empty()) results.begin_rows(names);
  for (const Json& row : member(result, "rows").items) {
    Json cells = scalar(Json::Kind::array, "");
    for (const Json& value : row.items) cells.items.push_back(cell_of(value, blob_array));
    results.row(cells);
  }
  return results.statement(summary);
}

}  // namespace

Result<Json> LiveTransaction::send(std::string_view requests, const client::Patience& patience,
                                   bool commits) {
  const std::optional<std::string> baton = std::exchange(baton_, std::nullopt);
  client::Request request{.method = "POST", .target = "/v3/pipeline"};
  request.headers.emplace_back("Content-Type", "application/json");
  // A baton is unique, so it serves as the key with which a commit can be sent again.
  if (commits && baton) request.headers.emplace_back("Idempotency-Key", "shell-" + *baton);
  request.body = R"({"baton":)" + (baton ? json_string(*baton) : "null") + R"(,"requests":[)" +
                 std::string(requests) + "]}";
  const auto answer = session_.nodes.ask(request, patience,
                                         commits ? client::Repeat::safely : client::Repeat::never);
  last_response_ = std::chrono::steady_clock::now();
  if (!answer && commits)
    return fail(Errc::unknown, answer.error().text + "; the commit may or may not take effect");
  TRY(answer);
  if (answer->status == kNoSuchRoute) return fail(Errc::not_found, session_.refusal(*answer));
  Result<Json> body = parse_json(answer->body);
  if (answer->status != 200) {
    const bool has_message =
        body && !body->text_of("message").empty() && answer->status != kUnauthorized;
    return fail(Errc::refused,
                has_message ? std::string(body->text_of("message")) : session_.refusal(*answer));
  }
  TRY(body);
  if (const Json& next = member(*body, "baton"); next.kind == Json::Kind::string)
    baton_ = next.text;
  return member(*body, "results");
}

Status LiveTransaction::run(const std::string& sql, Kind kind, Results& results) {
  const bool ends = kind == Kind::commit || kind == Kind::rollback;
  if (lost_) {
    is_open_ = !ends;
    if (kind == Kind::rollback) return {};
    return fail(Errc::refused, "the transaction was rolled back: " + *lost_ +
                                   (ends ? "" : ". Type ROLLBACK to go on"));
  }
  std::string requests = execute_request(sql) + ',' + std::string(kGetAutocommit);
  if (!is_open_ && foreign_keys_)
    requests = execute_request(foreign_keys_pragma(*foreign_keys_)) + ',' + requests;
  const auto start = std::chrono::steady_clock::now();
  // A write waits for as long as another transaction holds the writer. Ctrl-C ends the wait.
  Result<Json> replies = send(requests, session_.long_patience(), kind == Kind::commit);
  if (replies && replies->items.size() < 2)
    replies = fail(Errc::invalid, "the node's response lacks the result of the statement");
  if (!replies) {
    if (kind == Kind::rollback) {
      is_open_ = false;
      return {};
    }
    is_open_ = is_open_ && !ends;
    lost_ = replies.error().text;
    return fail(replies.error().code,
                *lost_ + (is_open_ ? ". The transaction is rolled back; type ROLLBACK" : ""));
  }
  const Json& reply = replies->items[replies->items.size() - 2];
  const Json& state = member(replies->items.back(), "response");
  if (!baton_) lost_ = member(reply, "error").text_of("message");
  is_open_ = baton_ ? state.text_of("is_autocommit") == "false" : is_open_ && !ends;
  TRY(show(reply, last_response_ - start, session_.settings.blob_array, results));
  if (!is_open_ && !ends && reply.find("error") != nullptr && kind != Kind::begin)
    session_.note("The transaction has been rolled back.");
  return {};
}

void LiveTransaction::keep_alive() {
  if (!baton_ || std::chrono::steady_clock::now() - last_response_ < kKeepAliveInterval) return;
  // Ctrl-C at the prompt must not cut this request off, because that would lose the baton.
  const Result<Json> replies = send(kGetAutocommit, {session_.settings.timeout, -1});
  if (!baton_) lost_ = replies ? "the node has closed its stream" : replies.error().text;
}

void LiveTransaction::close() {
  is_open_ = false;
  // If this fails, the node rolls the transaction back at its idle limit.
  if (baton_) std::ignore = send(R"({"type":"close"})", session_.patience());
}

}  // namespace lockstep::shell
