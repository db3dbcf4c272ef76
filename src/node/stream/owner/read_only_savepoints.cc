#include "node/stream/owner/read_only_savepoints.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "base/hash.h"
#include "base/instruments.h"
#include "base/text/sql_tokens.h"
#include "sql/util/sql_text.h"

namespace lockstep::node {
namespace {

constexpr Tunable<std::size_t> kReadOnlySavepointsMax{"read_only_savepoints_max", 10'000};

struct SavepointStatement {
  enum class Verb : std::uint8_t { create, release, roll_back };
  Verb verb = Verb::create;
  std::string name = {};
};

std::optional<SavepointStatement> parse_savepoint_statement(std::string_view text) {
  using enum SavepointStatement::Verb;
  SqlTokens tokens(text);
  std::string_view token = tokens.next();
  const auto accept = [&](std::string_view word) {
    if (!is_keyword(token, word)) return false;
    token = tokens.next();
    return true;
  };
  while (token == ";") token = tokens.next();
  SavepointStatement statement;
  if (accept("release")) {
    statement.verb = release;
  } else if (accept("rollback")) {
    accept("transaction");
    if (!accept("to")) return std::nullopt;
    statement.verb = roll_back;
  }
  if (!accept("savepoint") && statement.verb == create) return std::nullopt;
  const bool is_name = tokens.kind() == SqlToken::Kind::word ||
                       tokens.kind() == SqlToken::Kind::quoted_name ||
                       tokens.kind() == SqlToken::Kind::string;
  if (!is_name || !sql::is_blank(text.substr(tokens.end()))) return std::nullopt;
  statement.name = unquoted(token);
  return statement;
}

StatementReply savepoint_error(std::string text) {
  constexpr int kGenericError = 1;
  return std::unexpected(StreamError{StreamError::Kind::sql, std::move(text), kGenericError});
}

}  // namespace

std::optional<StatementReply> ReadOnlySavepoints::execute(std::string_view sql) {
  using enum SavepointStatement::Verb;
  const std::optional<SavepointStatement> statement = parse_savepoint_statement(sql);
  if (!statement) return std::nullopt;
  const std::uint64_t name = hash64(sql::to_lower(statement->name));
  if (statement->verb == create) {
    if (names_.size() == kReadOnlySavepointsMax())
      return savepoint_error("a read-only transaction can have at most " +
                             std::to_string(kReadOnlySavepointsMax()) +
                             " open savepoints; release some of them");
    names_.push_back(name);
    return StatementReply();
  }
  const auto newest = std::find(names_.rbegin(), names_.rend(), name);
  if (newest == names_.rend()) return savepoint_error("no such savepoint: " + statement->name);
  names_.erase(newest.base(), names_.end());
  if (statement->verb == release) names_.pop_back();
  return StatementReply();
}

}  // namespace lockstep::node
