#include "sql/restore/dump_text.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text/sql_tokens.h"
#include "sql/util/nesting.h"
#include "sql/util/schema_text.h"

namespace lockstep::sql {
namespace {

bool ends_with_commit(const ScriptStatement& statement) {
  return statement.has(0, "commit") || statement.has(0, "end");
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
  SqlTokens tokens(insert);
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

// Stops before the values of an INSERT, which may be long.
std::array<std::string_view, InternalTables::kTokens> leading_tokens(
    const ScriptStatement& statement) {
  std::array<std::string_view, InternalTables::kTokens> first;
  SqlTokens tokens(statement.text);
  for (std::string_view& token : first) {
    token = tokens.next();
    if (token == "(") break;
  }
  return first;
}

std::string with_lf(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (std::size_t at = 0; at < text.size(); ++at)
    if (!text.substr(at).starts_with("\r\n")) out += text[at];
  return out;
}

// Finds text that would succeed, or fail without a clear cause, having loaded nothing.
class CompletenessCheck {
 public:
  void add(const ScriptStatement& statement, std::uint64_t line) {
    has_statement_ = true;
    const bool rolls_back = statement.has(0, "rollback") && !has_word(statement.text, "to");
    if (statement.has(0, "begin")) begin_line_ = line;
    if (rolls_back || ends_with_commit(statement)) begin_line_ = 0;
    if (!statement.has(0, "pragma")) rollback_line_ = rolls_back ? line : 0;
  }

  [[nodiscard]] Status finish() const {
    if (!has_statement_)
      return fail(Errc::invalid,
                  "nothing to load: the request body is empty or has no SQL statement");
    if (begin_line_ != 0)
      return fail(Errc::invalid, "the transaction that begins on line " +
                                     std::to_string(begin_line_) +
                                     " has no COMMIT, so the dump is probably truncated; nothing "
                                     "was loaded");
    if (rollback_line_ != 0)
      return fail(Errc::invalid, "the dump ends with ROLLBACK on line " +
                                     std::to_string(rollback_line_) +
                                     ", which sqlite3 writes when the source database is corrupt; "
                                     "nothing was loaded. Try `sqlite3 FILE .recover`");
    return {};
  }

 private:
  bool has_statement_ = false;
  std::uint64_t begin_line_ = 0;     // Of the open transaction.
  std::uint64_t rollback_line_ = 0;  // If only PRAGMAs have followed.
};

}  // namespace

Result<DumpFacts> check_dump(env::File& file, const std::function<bool()>& keep_going) {
  StatementReader reader(file);
  CompletenessCheck completeness;
  DumpFacts facts;
  InternalTables internal_tables;
  while (keep_going()) {
    TRY_ASSIGN(const auto statement, reader.next());
    if (!statement) {
      TRY(completeness.finish());
      facts.is_dump = reader.decoder().is_dump();
      facts.was_converted_to_crlf = reader.decoder().was_converted_to_crlf();
      facts.filled_virtual_tables = internal_tables.filled_virtual_tables();
      return facts;
    }
    if (const auto deep = find_too_deep(statement->text, kAdmittedNesting))
      return fail(Errc::invalid, "the statement on line " + std::to_string(reader.line()) +
                                     " is nested too deeply: " + deep->reason +
                                     ". Nothing was executed");
    completeness.add(*statement, reader.line());
    facts.deferred_keys.add(*statement);
    internal_tables.replace(statement->text, leading_tokens(*statement), [](const auto&) {});
    facts.edits_schema = facts.edits_schema || statement->edits_schema();
  }
  return fail(Errc::cancelled, "the load was interrupted");
}

bool DumpReader::is_skipped(const ScriptStatement& statement) {
  if (statement.has(0, "create") && has_word(statement.text, "autoincrement"))
    has_autoincrement_ = true;
  if ((statement.has(0, "pragma") && statement.has(1, "writable_schema")) ||
      (empties_sequence(statement) && !has_autoincrement_ && facts_.is_dump))
    return true;
  const auto tokens = leading_tokens(statement);
  if (const TableAction action = TableAction::of(tokens); action.is_on_statistics()) {
    if (action.verb == TableAction::Verb::insert) owes_analyze_ = true;
    return true;
  }
  return internal_tables_.replace(statement.text, tokens,
                                  [this](const std::string& sql) { replacements_.push_back(sql); });
}

Status DumpReader::advance() {
  while (replacements_.empty()) {
    TRY_ASSIGN(current_, reader_.next());
    if (!current_ || !is_skipped(*current_)) return {};
  }
  rewrite(std::move(replacements_.front()));
  replacements_.pop_front();
  return {};
}

void DumpReader::rewrite(std::string text) {
  rewritten_ = std::move(text);
  current_ = Script(rewritten_).next();
}

Result<std::optional<ScriptStatement>> DumpReader::next() {
  current_ = std::exchange(held_back_, std::nullopt);
  if (!current_) TRY(advance());
  if ((!current_ || ends_with_commit(*current_)) && std::exchange(owes_analyze_, false)) {
    held_back_ = current_;
    rewrite("ANALYZE;");
  }
  if (!current_) return current_;
  if (facts_.was_converted_to_crlf && current_->text.contains('\r'))
    rewrite(with_lf(current_->text));
  if (current_ && current_->has(0, "insert") && current_->text.contains("unistr('")) {
    std::string plain;
    append_insert(plain, current_->text);
    rewrite(std::move(plain));
  }
  return current_;
}

std::string DumpReader::place() const {
  return place_of(reader_.line(), current_ ? current_->text : "");
}

}  // namespace lockstep::sql
