#include "client/stream/reply_reader.h"

#include <utility>

#include "client/stream/value.h"

namespace lockstep::client {
namespace {

using namespace std::string_view_literals;

// The columns of a batch's result are nested most deeply.
constexpr std::size_t kUsualDepth = 9;
constexpr std::size_t kUsualColumns = 4;

std::unexpected<Error> malformed(const std::string& part) {
  return fail(Errc::invalid, "the response lacks " + part);
}

}  // namespace

ReplyReader::ReplyReader(std::size_t statement_count) : statement_count_(statement_count) {
  open_.reserve(kUsualDepth);
}

Status ReplyReader::put(std::string_view bytes) {
  while (!is_past_parts_ && !bytes.empty() && status_) {
    is_in_part_ = is_in_part_ || bytes.front() == '[';
    is_past_parts_ = !is_in_part_;
    if (is_past_parts_) break;
    const std::size_t end = bytes.find('\n');
    TRY(parser_.put(bytes.substr(0, end)));
    if (end == std::string_view::npos) return status_;
    TRY(parser_.finish());
    is_in_part_ = false;
    bytes.remove_prefix(end + 1);
  }
  if (is_past_parts_) TRY(parser_.put(bytes));
  return status_;
}

void ReplyReader::open(Json::Kind kind) {
  if (decoder_ != nullptr) return decoder_->open(kind, row_depth_++);
  field_ = nullptr;
  open_.push_back(begin_value(kind));
  member_ = Role::skipped;
  if (open_.back() == Role::rows && kind == Json::Kind::array)
    decoder_ = is_in_part_ ? &part_decoder_ : &result_decoder_;
}

void ReplyReader::close() {
  if (row_depth_ > 0) return decoder_->close(--row_depth_);
  decoder_ = nullptr;
  end_value(open_.back());
  open_.pop_back();
  member_ = Role::skipped;
}

void ReplyReader::scalar(Json::Kind kind, std::string_view part, bool is_last) {
  if (decoder_ != nullptr) return decoder_->scalar(kind, part, row_depth_);
  if (field_ != nullptr) {
    field_->text += part;
    field_->is_string = kind == Json::Kind::string;
    if (is_last) field_ = nullptr;
  } else if (is_last) {
    // A scalar in the place of an object counts as one without members.
    end_value(begin_value(kind));
  }
}

ReplyReader::Role ReplyReader::begin_value(Json::Kind kind) {
  if (open_.empty()) return is_in_part_ ? Role::rows : Role::body;
  switch (open_.back()) {
    case Role::outcomes:
      return Role::outcome;
    case Role::step_results:
      result_ = {};  // The members of the batch are not those of its first step.
      return Role::result;
    case Role::step_errors:
      if (kind == Json::Kind::null || first_error_) return Role::skipped;
      first_error_ = ErrorFields{};
      return Role::error;
    case Role::columns:
      return Role::column;
    case Role::parameters:
      return Role::parameter;
    default:
      return member_;
  }
}

void ReplyReader::end_value(Role role) {
  if (role == Role::column) {
    result_.columns.reserve(kUsualColumns);
    result_.columns.emplace_back(std::move(column_.name.text),
                                 std::move(column_.declared_type.text),
                                 std::move(column_.database.text), std::move(column_.table.text),
                                 std::move(column_.origin.text));
    column_ = {};
  } else if (role == Role::parameter) {
    result_.parameters.push_back(std::exchange(column_, {}).name.text);
  } else if (role == Role::result) {
    if (status_ && result_.has_columns) status_ = end_result();
    result_ = {};
  } else if (role == Role::response) {
    end_response();
  }
}

void ReplyReader::key(std::string_view name) {
  if (decoder_ != nullptr) return decoder_->key(name, row_depth_);
  member_ = Role::skipped;
  switch (open_.back()) {
    case Role::body:
      return read_body_key(name);
    case Role::stamps:
      if (const auto position = integer_of(name))
        read_field(stamps_[static_cast<std::size_t>(*position)]);
      return;
    case Role::outcome:
      if (name == "response"sv) member_ = Role::response;
      if (name == "error"sv && !first_error_) {
        first_error_ = ErrorFields{};
        member_ = Role::error;
      }
      return;
    case Role::error:
      return read_error_key(name, first_error_.value());
    case Role::response:
      return read_response_key(name);
    case Role::result:
      return read_result_key(name);
    case Role::column:
    case Role::parameter:
      return read_column_key(name);
    default:
      return;
  }
}

void ReplyReader::read_field(Field& field) {
  if (!std::exchange(field.is_present, true)) field_ = &field;
}

void ReplyReader::read_body_key(std::string_view name) {
  if (name == "baton"sv) return read_field(body_.baton);
  if (name == "ticket"sv) return read_field(body_.ticket);
  if (name == "schema_version"sv) return read_field(body_.schema_version);
  if (name == "fixed_time"sv) return read_field(body_.fixed_time);
  if (name == "stamps"sv) member_ = Role::stamps;
  if (name == "results"sv && !std::exchange(body_.has_outcomes, true)) member_ = Role::outcomes;
  read_error_key(name, body_.error);
}

void ReplyReader::read_error_key(std::string_view name, ErrorFields& error) {
  if (name == "code"sv) return read_field(error.code);
  if (name == "message"sv) return read_field(error.message);
  if (name == "extended_code"sv) return read_field(error.extended_code);
}

void ReplyReader::read_response_key(std::string_view name) {
  if (name == "type"sv) return read_field(response_.type);
  if (name == "is_autocommit"sv) return read_field(response_.is_autocommit);
  if (name == "used_writer"sv) return read_field(response_.used_writer);
  if (name == "last_insert_rowid"sv) return read_field(response_.last_insert_rowid);
  if (name == "changes"sv) return read_field(response_.changes);
  if (name == "total_changes"sv) return read_field(response_.total_changes);
  if (name == "result"sv) member_ = Role::result;
}

// The result is that of a statement, a description or a batch.
void ReplyReader::read_result_key(std::string_view name) {
  if (name == "affected_row_count"sv) return read_field(result_.affected_row_count);
  if (name == "last_insert_rowid"sv) return read_field(result_.last_insert_rowid);
  if (name == "is_readonly"sv) return read_field(result_.is_readonly);
  if (name == "is_explain"sv) return read_field(result_.is_explain);
  if (name == "cols"sv && !std::exchange(result_.has_columns, true)) member_ = Role::columns;
  if (name == "rows"sv) member_ = Role::rows;
  if (name == "params"sv) member_ = Role::parameters;
  if (name == "step_results"sv) member_ = Role::step_results;
  if (name == "step_errors"sv) member_ = Role::step_errors;
}

void ReplyReader::read_column_key(std::string_view name) {
  if (name == "name"sv) return read_field(column_.name);
  if (name == "decltype"sv) return read_field(column_.declared_type);
  if (name == "database"sv) return read_field(column_.database);
  if (name == "table"sv) return read_field(column_.table);
  if (name == "origin"sv) return read_field(column_.origin);
}

void ReplyReader::end_response() {
  has_description_ = has_description_ || response_.type.text == "describe"sv;
  if (!state_ && response_.is_autocommit.is_present) state_ = std::move(response_);
  response_ = {};
}

Status ReplyReader::end_result() {
  StatementResult& result = results_.emplace_back();
  result.columns = std::move(result_.columns);
  result.rows = std::exchange(rows_, {});
  result.changes = integer_of(result_.affected_row_count.text).value_or(0);
  result.last_insert_rowid = integer_of(result_.last_insert_rowid.text);
  result.parameters = std::move(result_.parameters);
  result.is_read_only = result_.is_readonly.text == "true"sv;
  result.is_explain = result_.is_explain.text == "true"sv;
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

Result<Reply> ReplyReader::reply_of(const ErrorFields& error) {
  Reply reply(ErrorCode::parse(error.code.text), error.message.text);
  if (reply.is_ok() || !error.message.is_present) return malformed("an error's code");
  reply.extended_code = static_cast<int>(integer_of(error.extended_code.text).value_or(0));
  return reply;
}

Result<Reply> ReplyReader::finish() {
  if (!is_past_parts_) return malformed("a JSON object");
  TRY(parser_.finish());
  TRY(status_);
  if (!body_.has_outcomes) return reply_of(body_.error);
  Reply reply;
  if (first_error_) {
    TRY_ASSIGN(reply, reply_of(*first_error_));
    // A description has no condition, so it can follow a statement that failed.
    if (has_description_ && !results_.empty()) results_.pop_back();
    if (results_.size() >= statement_count_) return malformed("the statement that failed");
  } else if (results_.size() != statement_count_) {
    return malformed("a result for each statement");
  } else if (parts_.width() != 0 && !results_.empty()) {
    TRY(join_parts(results_.back()));
  }
  if (!state_) return malformed("the state of the stream");
  reply.in_transaction = state_->is_autocommit.text == "false"sv;
  if (state_->used_writer.is_present) reply.used_writer = state_->used_writer.text == "true"sv;
  const auto rowid = integer_of(state_->last_insert_rowid.text);
  const auto changes = integer_of(state_->changes.text);
  const auto total = integer_of(state_->total_changes.text);
  if (rowid && changes && total) reply.counters = Counters{*rowid, *changes, *total};
  if (body_.baton.is_string) reply.baton = std::move(body_.baton.text);
  reply.ticket = std::move(body_.ticket.text);
  for (auto& [position, stamp] : stamps_) reply.stamps.emplace(position, std::move(stamp.text));
  reply.schema_version = integer_of(body_.schema_version.text);
  reply.has_fixed_time = body_.fixed_time.text == "true"sv;
  reply.results = std::move(results_);
  reply.has_run = true;
  return reply;
}

}  // namespace lockstep::client
