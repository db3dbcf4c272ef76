#include "client/stream/pipeline.h"

#include <algorithm>
#include <utility>

namespace lockstep::client {
namespace {

void append_stmt(std::string& out, const Statement& statement) {
  // Without room for the end of the request, large arguments would be copied once more.
  constexpr std::size_t kRestBytes = 512;
  out.reserve(out.size() + (2 * statement.sql.size()) + statement.arguments.size() + kRestBytes);
  out.append(R"("stmt":{"sql":)").append(json_string(statement.sql));
  if (!statement.arguments.empty()) out.append(R"(,"args":[)").append(statement.arguments) += ']';
  if (!statement.stamp.empty()) out.append(R"(,"stamp":)").append(json_string(statement.stamp));
  out += '}';
}

// Returns the member of an object, or null.
const Json& member_of(const Json& object, std::string_view key) {
  static const Json missing;
  const Json* const found = object.find(key);
  return found != nullptr ? *found : missing;
}

std::unexpected<Error> malformed(const std::string& part) {
  return fail(Errc::invalid, "the response lacks " + part);
}

const Json* first_error(const Json& results) {
  for (const Json& each : results.items) {
    if (const Json* const error = each.find("error")) return error;
    const Json& batch = member_of(member_of(each, "response"), "result");
    for (const Json& error : member_of(batch, "step_errors").items)
      if (error.kind != Json::Kind::null) return &error;
  }
  return nullptr;
}

Result<Reply> reply_of_error(const Json& error) {
  Reply reply(ErrorCode::parse(error.text_of("code")), std::string(error.text_of("message")));
  if (reply.is_ok() || error.find("message") == nullptr) return malformed("an error's code");
  reply.extended_code = static_cast<int>(integer_of(error.text_of("extended_code")).value_or(0));
  return reply;
}

Status read_state(const Json& results, Reply& reply) {
  for (const Json& each : results.items) {
    const Json& state = member_of(each, "response");
    if (state.find("is_autocommit") == nullptr) continue;
    reply.in_transaction = state.text_of("is_autocommit") == "false";
    if (const Json* const used = state.find("used_writer"))
      reply.used_writer = used->text == "true";
    const auto rowid = integer_of(state.text_of("last_insert_rowid"));
    const auto changes = integer_of(state.text_of("changes"));
    const auto total = integer_of(state.text_of("total_changes"));
    if (rowid && changes && total) reply.counters = Counters{*rowid, *changes, *total};
    return {};
  }
  return malformed("the state of the stream");
}

void read_claim_members(const Json& body, Reply& reply) {
  reply.ticket = body.text_of("ticket");
  const Json& stamps = member_of(body, "stamps");
  for (std::size_t i = 0; i < stamps.keys.size(); ++i)
    if (const auto position = integer_of(stamps.keys[i]))
      reply.stamps.emplace(static_cast<std::size_t>(*position), stamps.items[i].text);
}

}  // namespace

Reply::Reply(ErrorCode error_code, std::string error_message)
    : code(std::move(error_code)),
      message(std::move(error_message)),
      is_stream_lost(code == Code::stream_expired || code == Code::baton_reused) {}

bool Reply::is_unsettled() const {
  return code.is_one_of({Code::outcome_unknown, Code::unavailable, Code::sqlite_busy});
}

bool Reply::is_transient() const {
  return is_unsettled() ||
         code.is_one_of({Code::sqlite_busy_snapshot, Code::transaction_timeout,
                         Code::transaction_aborted, Code::stream_expired, Code::baton_reused});
}

Pipeline::Pipeline(const std::optional<std::string>& baton,
                   std::span<const Statement* const> statements, bool closes)
    : body(R"({"baton":)" + (baton ? json_string(*baton) : "null") + R"(,"requests":[)"),
      statement_count(statements.size()) {
  const bool describes =
      !statements.empty() && statements.back()->kind == Statement::Kind::describe;
  const auto steps = statements.first(statements.size() - (describes ? 1 : 0));
  if (steps.size() == 1) {
    append_stmt(body += R"({"type":"execute",)", *steps[0]);
    body += "},";
  } else if (!steps.empty()) {
    append_stmt(body += R"({"type":"batch","batch":{"steps":[{)", *steps[0]);
    for (std::size_t i = 1; i < steps.size(); ++i) {
      body.append(R"(},{"condition":{"type":"ok","step":)").append(std::to_string(i - 1)) += "},";
      append_stmt(body, *steps[i]);
    }
    body += "}]}},";
  }
  if (describes)
    body += R"({"type":"describe","sql":)" + json_string(statements.back()->sql) + "},";
  body += R"({"type":"get_autocommit"})";
  body += closes ? R"(,{"type":"close"}]})" : "]}";
}

void Pipeline::add_claim(const std::string& ticket) {
  body.insert(1, R"("claim":)" + json_string(ticket) + ',');
}

ReplyReader::ReplyReader(std::size_t statement_count)
    : statement_count_(statement_count),
      reader_(decoder_, "rows",
              [this](const JsonReader::Place&, Json& value) { return take(value); }) {}

Status ReplyReader::put(std::string_view bytes) {
  while (!is_past_parts_ && !bytes.empty() && status_) {
    is_past_parts_ = !part_ && bytes.front() != '[';
    if (is_past_parts_) break;
    if (!part_) part_.emplace(part_decoder_, std::nullopt);
    const std::size_t end = bytes.find('\n');
    TRY(part_->put(bytes.substr(0, end)));
    if (end == std::string_view::npos) return status_;
    TRY(part_->finish());
    part_.reset();
    bytes.remove_prefix(end + 1);
  }
  if (is_past_parts_) TRY(reader_.put(bytes));
  return status_;
}

// Results leave the tree as soon as they are complete, because it takes much memory.
bool ReplyReader::take(const Json& value) {
  if (value.find("cols") == nullptr) return false;
  if (status_) status_ = add_result(value);
  return true;
}

Status ReplyReader::add_result(const Json& json) {
  StatementResult& result = results_.emplace_back();
  for (const Json& column : member_of(json, "cols").items) {
    const auto text = [&](std::string_view key) { return std::string(column.text_of(key)); };
    result.columns.push_back(
        {text("name"), text("decltype"), text("database"), text("table"), text("origin")});
  }
  result.rows = std::exchange(rows_, {});
  result.changes = integer_of(json.text_of("affected_row_count")).value_or(0);
  result.last_insert_rowid = integer_of(json.text_of("last_insert_rowid"));
  for (const Json& parameter : member_of(json, "params").items)
    result.parameters.emplace_back(parameter.text_of("name"));
  result.is_read_only = json.text_of("is_readonly") == "true";
  result.is_explain = json.text_of("is_explain") == "true";
  const std::size_t width = result.rows.width();
  if (width != 0 && width != result.columns.size()) return malformed("a value for each column");
  return {};
}

Status ReplyReader::join_parts(StatementResult& last) {
  if (parts_.width() != last.columns.size()) return malformed("a value for each column");
  for (Row row;;) {
    TRY_ASSIGN(const bool has_row, last.rows.next(row));
    if (!has_row) break;
    TRY(parts_.take(row));
  }
  last.rows = std::move(parts_);
  return {};
}

Result<Reply> ReplyReader::finish() {
  TRY_ASSIGN(const Json body, reader_.finish());
  TRY(status_);
  const Json* const results = body.find("results");
  if (results == nullptr) return reply_of_error(body);
  Reply reply;
  if (const Json* const error = first_error(*results)) {
    TRY_ASSIGN(reply, reply_of_error(*error));
    // A description has no condition, so it can follow a statement that failed.
    const bool has_description = std::ranges::any_of(results->items, [](const Json& each) {
      return member_of(each, "response").text_of("type") == "describe";
    });
    if (has_description && !results_.empty()) results_.pop_back();
    if (results_.size() >= statement_count_) return malformed("the statement that failed");
  } else if (results_.size() != statement_count_) {
    return malformed("a result for each statement");
  } else if (parts_.width() != 0 && !results_.empty()) {
    TRY(join_parts(results_.back()));
  }
  TRY(read_state(*results, reply));
  if (const Json& baton = member_of(body, "baton"); baton.kind == Json::Kind::string)
    reply.baton = baton.text;
  read_claim_members(body, reply);
  reply.schema_version = integer_of(body.text_of("schema_version"));
  reply.has_fixed_time = body.text_of("fixed_time") == "true";
  reply.results = std::move(results_);
  reply.has_run = true;
  return reply;
}

}  // namespace lockstep::client
