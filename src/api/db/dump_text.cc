#include "api/db/dump_text.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "api/db/text_encoding.h"
#include "sql/util/schema_text.h"
#include "sql/util/script.h"
#include "sql/util/tokens.h"

namespace lockstep::api {
namespace {

using sql::ScriptStatement;

bool commits(const ScriptStatement& statement) {
  return statement.has(0, "commit") || statement.has(0, "end");
}

bool sets_pragma(const ScriptStatement& statement, std::string_view name) {
  return statement.has(0, "pragma") && statement.has(1, name);
}

// Refuses text that would succeed, or fail without a clear cause, having loaded nothing.
Status check_complete(std::string_view dump) {
  std::optional<std::size_t> begin_at;     // of the open transaction
  std::optional<std::size_t> rollback_at;  // if only PRAGMAs have followed
  bool has_statement = false;
  sql::Script script(dump);
  while (const auto statement = script.next()) {
    has_statement = true;
    const bool rolls_back = statement->has(0, "rollback") && !sql::has_word(statement->text, "to");
    if (statement->has(0, "begin")) begin_at = statement->offset;
    if (rolls_back || commits(*statement)) begin_at.reset();
    if (!statement->has(0, "pragma")) rollback_at.reset();
    if (rolls_back) rollback_at = statement->offset;
  }
  const auto line = [dump](std::size_t at) { return std::to_string(sql::line_at(dump, at)); };
  if (!has_statement)
    return fail(Errc::invalid,
                "nothing to load: the request body is empty or has no SQL statement");
  if (begin_at)
    return fail(Errc::invalid, "the transaction that begins on line " + line(*begin_at) +
                                   " has no COMMIT, so the dump is probably truncated; nothing was "
                                   "loaded");
  if (rollback_at)
    return fail(Errc::invalid, "the dump ends with ROLLBACK on line " + line(*rollback_at) +
                                   ", which sqlite3 writes when the source database is corrupt; "
                                   "nothing was loaded. Try `sqlite3 FILE .recover`");
  return {};
}

// The value of unistr(literal) as an expression without line breaks. Nullopt: it has an escape
// other than the two that the sqlite3 shell writes, \\ and \uXXXX.
std::optional<std::string> without_unistr(std::string_view literal) {
  std::string plain;
  for (std::size_t at = 0; at < literal.size(); ++at) {
    if (literal[at] != '\\' || literal.substr(at).starts_with("\\\\")) {
      plain += literal[at];
      if (literal[at] == '\\') ++at;
      continue;
    }
    const std::string_view escape = literal.substr(at, 6);
    unsigned code = 0;
    if (escape.size() < 6 || escape[1] != 'u' ||
        std::from_chars(escape.data() + 2, escape.data() + 6, code, 16).ptr != escape.data() + 6 ||
        code == 0 || code == '\'' || (code >= 0xd800 && code < 0xe000))
      return std::nullopt;
    // The byte 0 occurs in no SQL text, and stands for a line break here.
    append_utf8(plain, code == '\n' ? 0 : code);
    at += 5;
  }
  if (!plain.contains('\0')) return plain;
  std::string mark = "\\n";
  for (int i = 0; plain.contains(mark); ++i) mark = "(\\n" + std::to_string(i) + ')';
  std::string call = "replace(";
  for (const char c : plain) c == '\0' ? call += mark : call += c;
  return call + ",'" + mark + "',char(10))";
}

void append_insert(std::string& text, std::string_view insert) {
  std::size_t copied = 0;
  sql::Tokens tokens(insert.contains("unistr('") ? insert : "");
  for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (token != "unistr") continue;
    const std::size_t begin = tokens.begin();
    if (tokens.next() != "(") continue;
    const std::string_view literal = tokens.next();
    if (!literal.starts_with('\'') || tokens.next() != ")") continue;
    if (const auto plain = without_unistr(literal)) {
      text += insert.substr(copied, begin - copied);
      text += *plain;
      copied = tokens.end();
    }
  }
  text += insert.substr(copied);
}

// A database keeps sqlite_sequence after its last AUTOINCREMENT table is dropped, and its dump then
// empties that table without creating it.
bool empties_sequence(const ScriptStatement& statement) {
  return statement.has(0, "delete") && statement.has(2, "sqlite_sequence") &&
         statement.first[3].empty();
}

}  // namespace

Result<std::string> loadable_text(std::string_view dump) {
  TRY(check_complete(dump));
  std::string text;
  text.reserve(dump.size());
  std::optional<std::size_t> commit_at;  // of the last one, behind all statistics
  std::optional<std::size_t> pragma_at;  // of foreign_keys, if nothing has followed
  bool has_statistics = false;
  bool has_statement = false;
  bool has_autoincrement = false;
  std::size_t copied = 0;
  sql::Script script(dump);
  while (const auto statement = script.next()) {
    text += dump.substr(copied, statement->offset - copied);
    copied = statement->offset + statement->text.size();
    const bool creates = statement->has(0, "create");
    if (creates && sql::has_word(statement->text, "autoincrement")) has_autoincrement = true;
    const bool is_statistic =
        statement->inserts_into("sqlite_stat1") || statement->inserts_into("sqlite_stat4");
    if (is_statistic) {
      has_statistics = true;
      commit_at.reset();
    }
    // Newer shells write CREATE TABLE IF NOT EXISTS sqlite_sequence.
    if (is_statistic || sets_pragma(*statement, "writable_schema") ||
        (creates && statement->has(1, "table") && statement->has(5, "sqlite_sequence")) ||
        (empties_sequence(*statement) && !has_autoincrement && dump.starts_with(kDumpFirstLine))) {
      text.append(static_cast<std::size_t>(std::ranges::count(statement->text, '\n')), '\n');
      continue;
    }
    if (commits(*statement)) commit_at = text.size();
    pragma_at.reset();
    if (sets_pragma(*statement, "foreign_keys") && has_statement) pragma_at = text.size();
    has_statement = true;
    if (statement->has(0, "insert"))
      append_insert(text, statement->text);
    else
      text += statement->text;
  }
  if (pragma_at) text.resize(*pragma_at);
  // A last statement may lack its semicolon.
  if (has_statistics)
    text.insert(commit_at.value_or(text.size()), commit_at ? "ANALYZE;" : ";ANALYZE;");
  return text;
}

bool edits_schema(std::string_view dump) {
  sql::Script script(dump);
  while (const auto statement = script.next())
    if (statement->edits_schema()) return true;
  return false;
}

}  // namespace lockstep::api
