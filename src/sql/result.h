// What SQL answers: values of one statement, in the form rqlite's API shows them (api/json renders
// it).
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/hash.h"
#include "base/ids.h"
#include "base/time.h"
#include "wire/command.h"

namespace lockstep::sql {

struct Bytes {
  std::string value;  // a BLOB
  friend bool operator==(const Bytes&, const Bytes&) = default;
};
using Cell = std::variant<wire::Null, std::int64_t, double, std::string, Bytes>;

// A statement that reports counters: {"last_insert_id":..,"rows_affected":..}
struct Counters {
  std::int64_t last_insert_id = 0;
  std::int64_t rows_affected = 0;
};

struct Column {
  std::string name;
  std::string type = {};      // as declared, in lower case; "" for none
  std::string table = {};     // "" for none
  std::string declared = {};  // `type` in its original case
};

// Immutable, so that all answers of one prepared statement share them, on any lane.
class Columns {
 public:
  Columns() = default;
  explicit Columns(std::vector<Column> all)
      : all_(std::make_shared<const std::vector<Column>>(std::move(all))) {}
  Columns(std::initializer_list<Column> all) : Columns(std::vector<Column>(all)) {}

  [[nodiscard]] std::size_t size() const { return all_ ? all_->size() : 0; }
  [[nodiscard]] bool empty() const { return size() == 0; }
  [[nodiscard]] const Column* begin() const { return all_ ? all_->data() : nullptr; }
  [[nodiscard]] const Column* end() const { return begin() + size(); }
  const Column& operator[](std::size_t i) const { return (*all_)[i]; }
  // Bytes of all their texts, which a short statement may owe to the schema; and of those that an
  // answer may repeat in each row.
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] std::uint64_t bytes_of_names() const;

 private:
  std::shared_ptr<const std::vector<Column>> all_;
};

// A statement that reports rows. `cells` is row-major, columns.size() a row.
struct Rows {
  Columns columns;
  std::vector<Cell> cells = {};
};

struct SqlError {
  std::string text;
  bool rows_wanted =
      false;     // it failed where rows were expected: associative form is {"rows":[],"error":..}
  int code = 0;  // SQLite's extended result code; 0 if there is none. It is not stored with a key.
};

// monostate: a statement without effect or columns (a comment): {}
struct StatementResult {
  std::variant<std::monostate, Counters, Rows, SqlError> outcome;
  Duration time{};  // how long it took here; only for `timings`, not part of the replicated result
};

inline StatementResult error_result(std::string text, bool rows_wanted) {
  return {.outcome = SqlError{.text = std::move(text), .rows_wanted = rows_wanted}, .time = {}};
}
inline bool failed(const StatementResult& result) {
  return std::holds_alternative<SqlError>(result.outcome);
}

// Why a load or a chunk of its upload was refused (sql/load_errors.h).
enum class LoadErrc : std::uint8_t {
  none,
  chunk_missing,  // The chunk came before its predecessor, or its upload is gone.
  upload_lost,
  too_many_uploads,
  text_refused,
  no_room_for_key,  // The write has had no effect and has stored no key. An upload is kept.
};

struct CommandResult {
  std::vector<StatementResult> statements;
  std::string error;  // request-level error (top-level "error"); statements are then empty
  // The request has a key (wire::Command::key) and was answered before: the entry that did it, of
  // which this is the answer. Index 0: it was not.
  LogIndex first_done = {};
  // Its key is that of another request. Nothing was done; `error` says so.
  bool key_taken = false;
  LoadErrc code = LoadErrc::none;  // Classifies `error`.
};

// Of the request, not of one of its statements.
inline CommandResult whole_error(std::string text) {
  CommandResult result;
  result.error = std::move(text);
  return result;
}

// Adds all but `time` to a trace hash.
void add_to(RunningHash& hash, const CommandResult& result);
void add_to(RunningHash& hash, const StatementResult& result);

// A hash of rows that arrive in parts. It does not depend on where the parts end.
class RowsHash {
 public:
  void add(const Rows& part);
  [[nodiscard]] std::uint64_t value() const { return hash_.value(); }

 private:
  RunningHash hash_;
  bool has_columns_ = false;
};

// In place of what a request came to that has left its transaction open, and is rolled back. Mostly
// that was for a statement's error, which nobody would be told otherwise: the text names it.
CommandResult left_open(const CommandResult& result);
// If it is one of those, and names an error: that becomes its only statement's.
void blame_statement(CommandResult& result);

}  // namespace lockstep::sql
