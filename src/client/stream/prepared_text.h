// Follows one prepared statement of a program from its description to its end, and decides whether
// the process may remember that description (statement_cache.h).
//
// A description is remembered once its statement has run, so a program that only probes for a table
// always asks the server. One thread at a time may use the object. No function sends a request, and
// none but the constructor throws.
#pragma once

#include <cstdint>
#include <string>

#include "client/stream/statement_cache.h"

namespace lockstep::client {

// What a program asks about the columns of a statement.
enum class ColumnUse : std::uint8_t {
  names,  // Their number or their names.
  types,  // Their declared types or their origins.
};

class PreparedText {
 public:
  // `description` is the result of Statement::preparing() for the text of `statement`. `cache`
  // outlives the object.
  PreparedText(StatementCache& cache, const Statement& statement,
               const StatementResult& description);

  // Until then, the functions below may take the cache's lock. Afterwards only note_failure() does.
  [[nodiscard]] bool has_succeeded() const { return has_succeeded_; }

  // The program is about to ask about the columns. Returns whether the statement must be described
  // again first, because the answer must be current and its description was remembered.
  [[nodiscard]] bool note_column_use(ColumnUse use) noexcept;
  // Returns whether the statement must be described again: its description was remembered, and it
  // may have run on another schema, where its columns have other origins.
  [[nodiscard]] bool note_success(const StatementResult& result) noexcept;
  // A step has failed with this result code of SQLite.
  void note_failure(int code) noexcept;
  void note_finalization() noexcept;

 private:
  StatementCache& cache_;
  std::string text_;  // It is empty if such a statement is never remembered.
  StatementResult description_;
  bool is_pragma_ = false;
  bool was_stepped_ = false;
  bool has_succeeded_ = false;
};

}  // namespace lockstep::client
