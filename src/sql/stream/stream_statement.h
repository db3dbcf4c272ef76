// What readers and the executor both do with a statement of a stream (sql/stream.h): prepare, bind
// and describe it, and carry the stream's PRAGMAs from one connection to the next.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "sql/exec/connection.h"
#include "sql/exec/statement.h"
#include "sql/stream.h"

namespace lockstep::sql {

// The only statement of a text. All arguments of the constructor outlive it.
class SingleStatement {
 public:
  SingleStatement(Connection& connection, StatementCache* cache, const wire::Statement& text)
      : connection_(connection), text_(text), preparer_(connection, cache, text.sql) {}

  // Returns SQLite's code. A text without a statement succeeds, and statement() is then null.
  int prepare();
  // The same, for a statement that will be run or described. A PRAGMA may be replaced by one with
  // the stream's results (sql/stream/pragma_results.h). Precondition: the connection uses the
  // stream's settings. Without `has_quoting_pragmas`, those are ignored like any unknown PRAGMA.
  int prepare_for(const StreamState& state, bool has_quoting_pragmas);
  [[nodiscard]] Statement& statement() { return statement_; }
  // The rest needs a successful prepare_for(). This returns the result if the statement is not to
  // be stepped: there is none or more than one, it is only described, or its parameters do not fit.
  std::optional<StatementOutcome> bind_or_describe(bool only_describes);
  // After the statement has succeeded, records it in `state` if it is a PRAGMA that sets something.
  void note_setting(StreamState& state);
  // After the statement has run, successfully or not, removes defer_foreign_keys from `state` if
  // SQLite has switched it off.
  void note_end_of_deferral(StreamState& state);

 private:
  int resume_deferral(const StreamState& state);
  std::optional<std::string> bind();

  Connection& connection_;
  const wire::Statement& text_;
  Preparer preparer_;
  Statement statement_;
  std::string setting_;  // The name of the PRAGMA, if the statement sets one.
  std::string setting_value_;
};

// Equal for statements that have returned the same rows, or the same error.
std::uint64_t digest_of(const StatementResult& result);
// Whether a read on a snapshot that had this digest had the same result. The digest of a streamed
// result is a RowsHash, because digest_of() begins with the number of rows.
bool matches_read(const StatementResult& result, std::uint64_t digest);

}  // namespace lockstep::sql
