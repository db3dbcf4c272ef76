// A transaction that is buffered until its end, so that a stalled pipe blocks no writer.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/stream/statement.h"
#include "shell/sql/result_order.h"

namespace lockstep::shell {

inline bool is_read(const client::Statement& statement) {
  return statement.kind == client::Statement::Kind::read;
}
// A read that is not a PRAGMA.
inline bool is_query(const client::Statement& statement) {
  return is_read(statement) && statement.pragma.empty();
}
bool has_returning(const client::Statement& statement);
// Whether a RETURNING can give many more rows than the statement's text has.
bool returns_stored_rows(const client::Statement& statement);
bool prints_rows(const client::Statement& statement);
// Whether the text of a statement asks for the current time, or defines something that does.
bool names_time(std::span<const client::Statement> statements);

struct ScriptTransaction {
  // Returns whether the statement prints rows.
  bool add(client::Statement statement, std::uint64_t line, std::string place);

  [[nodiscard]] bool only_reads() const { return std::ranges::all_of(statements, is_read); }
  // Whether the statements that print rows are reads, and nothing is written after them.
  [[nodiscard]] bool prints_only_at_end() const;

  std::vector<client::Statement> statements;  // Without BEGIN and COMMIT.
  std::vector<std::uint64_t> lines;           // Where each statement begins in its source.
  std::vector<std::string> places;            // The same, as Session::place.
  std::vector<std::size_t> printing;          // The indexes of the statements that print rows.
  ResultOrder order;
  std::size_t bytes = 0;
  bool is_spoilt = false;  // A statement could not be kept.
  // The open savepoints, if the first of them has begun the transaction, which then ends with it.
  std::vector<std::string> savepoints;
};

}  // namespace lockstep::shell
