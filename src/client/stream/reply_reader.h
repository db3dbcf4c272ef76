// Reads the body of one response of /v3/pipeline (docs/reference/hrana.md) into a Reply as it
// arrives. It builds no JSON tree, which would cost more than the rest of a small request.
//
// The result does not depend on how the bytes were split, or on the order of an object's members.
// Unknown members are skipped, and of two scalars with one name the first counts. Its fuzz target
// is fuzz_answer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/stream/json_parser.h"
#include "client/stream/pipeline.h"
#include "client/stream/row_decoder.h"
#include "client/stream/spool.h"

namespace lockstep::client {

class ReplyReader final : private JsonSink {
 public:
  explicit ReplyReader(std::size_t statement_count);

  // Errc::no_space: the rows cannot be kept. Any other error: the body is not such a response.
  Status put(std::string_view bytes);
  Result<Reply> finish();

 private:
  // What a JSON value means at its place in the body.
  enum class Role : std::uint8_t {
    skipped,
    body,
    stamps,
    outcomes,  // The body's member `results`.
    outcome,
    response,
    result,
    step_results,
    step_errors,
    error,
    columns,
    column,
    parameters,
    parameter,
    rows,
  };

  // A member that should be a scalar. Its text stays empty if it is null, an array or an object.
  struct Field {
    std::string text;
    bool is_present = false;
    bool is_string = false;
  };
  struct ErrorFields {
    Field code, message, extended_code;
  };
  struct BodyFields {
    Field baton, ticket, schema_version, fixed_time;
    ErrorFields error;
    bool has_outcomes = false;
  };
  struct ResponseFields {
    Field type, is_autocommit, used_writer, last_insert_rowid, changes, total_changes;
  };
  struct ResultFields {
    Field affected_row_count, last_insert_rowid, is_readonly, is_explain;
    std::vector<Column> columns;
    std::vector<std::string> parameters;
    bool has_columns = false;
  };
  struct ColumnFields {
    Field name, declared_type, database, table, origin;
  };

  void open(Json::Kind kind) override;
  void close() override;
  void key(std::string_view name) override;
  void scalar(Json::Kind kind, std::string_view part, bool is_last) override;

  Role begin_value(Json::Kind kind);
  void end_value(Role role);
  void read_field(Field& field);
  void read_body_key(std::string_view name);
  void read_error_key(std::string_view name, ErrorFields& error);
  void read_response_key(std::string_view name);
  void read_result_key(std::string_view name);
  void read_column_key(std::string_view name);
  void end_response();
  Status end_result();
  Status join_parts(StatementResult& last);
  static Result<Reply> reply_of(const ErrorFields& error);

  const std::size_t statement_count_;
  Status status_;
  JsonParser parser_{*this};
  std::vector<Role> open_;  // The arrays and objects that have not ended, except those in rows.
  // The last key has set these two for its value.
  Role member_ = Role::skipped;
  Field* field_ = nullptr;

  // Lines of rows may precede the response proper. They belong to its last result.
  bool is_in_part_ = false;
  bool is_past_parts_ = false;
  Spool parts_;
  RowDecoder part_decoder_{parts_, status_};
  Spool rows_;  // Those of the result that is being read.
  RowDecoder result_decoder_{rows_, status_};
  RowDecoder* decoder_ = nullptr;  // Inside an array of rows, it gets all events.
  std::size_t row_depth_ = 0;

  // These are the objects that are being read.
  ResponseFields response_;
  ResultFields result_;
  ColumnFields column_;  // A parameter uses its name.

  BodyFields body_;
  std::map<std::size_t, Field> stamps_;
  std::vector<StatementResult> results_;
  std::optional<ErrorFields> first_error_;
  std::optional<ResponseFields> state_;  // The first response that has `is_autocommit`.
  bool has_description_ = false;
};

}  // namespace lockstep::client
