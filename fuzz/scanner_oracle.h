// Compares the SQL tokenizer and splitter of src/base/text with SQLite itself. It is shared by
// fuzz_scanner and by tests/base/sql_scanner_test.cc.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/text/sql_splitter.h"
#include "base/text/sql_tokens.h"

namespace lockstep {

// Returns the statements of `text` when it is added `step` bytes at a time.
inline std::vector<SplitStatement> split_in_pieces(std::string_view text, std::size_t step) {
  SqlSplitter splitter;
  std::vector<SplitStatement> found;
  for (std::size_t at = 0; at < text.size(); at += step) {
    splitter.add(text.substr(at, step));
    while (auto statement = splitter.next()) found.push_back(*std::move(statement));
  }
  if (auto statement = splitter.rest()) found.push_back(*std::move(statement));
  CHECK(!splitter.is_inside());
  return found;
}

class ScannerOracle {
 public:
  // The numbers of comparisons so far.
  struct Counts {
    std::size_t tokens = 0;
    std::size_t tails = 0;
    std::size_t completions = 0;
  };

  ScannerOracle() {
    CHECK(sqlite3_open(":memory:", &db_) == SQLITE_OK);
    CHECK(sqlite3_exec(db_, "CREATE TABLE t(a)", nullptr, nullptr, nullptr) == SQLITE_OK);
    // Nothing is run, but a PRAGMA would take effect while it is compiled.
    const auto authorize = [](void*, int action, const char*, const char*, const char*,
                              const char*) {
      return action == SQLITE_PRAGMA ? SQLITE_IGNORE : SQLITE_OK;
    };
    sqlite3_set_authorizer(db_, authorize, nullptr);
  }
  ~ScannerOracle() { sqlite3_close(db_); }
  ScannerOracle(const ScannerOracle&) = delete;
  ScannerOracle& operator=(const ScannerOracle&) = delete;

  // Describes the first difference, or returns "". The time is quadratic in the text's length.
  std::string difference(std::string_view text, std::size_t step) {
    std::string found = compare_pieces(text, step);
    const std::string sql(text.substr(0, text.find('\0')));
    // Digit separators came with SQLite 3.46.
    if (sqlite3_libversion_number() < 3'046'000 && sql.contains('_')) return found;
    if (found.empty()) found = compare_tokens(sql);
    if (found.empty()) found = compare_tails(sql);
    if (found.empty() && is_known_to_complete(sql)) found = compare_completion(sql);
    return found;
  }

  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  using Kind = SqlToken::Kind;
  using Prepared = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;
  struct ReportedToken {
    std::size_t begin = 0;
    std::string text;  // It is empty at the end of the SQL.
    bool is_illegal = false;
  };

  Prepared prepare(const char* sql, const char** tail = nullptr) {
    sqlite3_stmt* statement = nullptr;
    sqlite3_prepare_v2(db_, sql, -1, &statement, tail);
    return {statement, sqlite3_finalize};
  }

  // Only one keyword may follow `start`, so SQLite's error quotes any other first token of `sql`.
  ReportedToken token_after(const std::string& start, const std::string& sql) {
    prepare((start + sql).c_str());
    const std::string error = sqlite3_errmsg(db_);
    const bool is_illegal = error.starts_with("unrecognized token");
    if (!is_illegal && !error.starts_with("near ")) return {sql.size(), "", false};
    const std::size_t quote = error.find('"');
    return {static_cast<std::size_t>(sqlite3_error_offset(db_)) - start.size(),
            error.substr(quote + 1, error.rfind('"') - quote - 1), is_illegal};
  }

  std::string compare_tokens(const std::string& sql) {
    SqlTokens tokens(sql);
    for (std::size_t at = 0;;) {
      const std::string rest = sql.substr(at);
      ReportedToken expected =
          std::ranges::min(token_after("DELETE/**/", rest), token_after("ALTER/**/", rest), {},
                           &ReportedToken::begin);
      const std::size_t begin = at + expected.begin;
      at = begin + expected.text.size();
      // These two are the tokenizer's documented differences.
      if (expected.text == "\v") continue;
      if (sql.substr(begin) == "/*") expected = {};
      const std::string token(tokens.next());
      if (token != expected.text || (tokens.kind() == Kind::illegal) != expected.is_illegal ||
          (!token.empty() && tokens.begin() != begin))
        return "the token is <" + token + ">, but SQLite's is <" + expected.text + ">";
      if (token.empty()) return "";
      if (!has_meaning(token, tokens.kind())) return "<" + token + "> has the wrong kind or value";
      ++counts_.tokens;
    }
  }

  bool has_meaning(const std::string& token, Kind kind) {
    const Prepared alias = prepare(("SELECT 1 AS " + token).c_str());
    if (alias)
      return (kind == Kind::word || kind == Kind::quoted_name || kind == Kind::string) &&
             unquoted(token) == sqlite3_column_name(alias.get(), 0);
    if (kind == Kind::quoted_name || kind == Kind::string) return false;
    const Prepared value = prepare(("SELECT " + token).c_str());
    // That leaves keywords, signs, and numbers or parameters that are out of range.
    if (!value) return kind != Kind::blob;
    if (sqlite3_bind_parameter_count(value.get()) > 0) return kind == Kind::parameter;
    CHECK(sqlite3_step(value.get()) == SQLITE_ROW);
    const int type = sqlite3_column_type(value.get(), 0);
    return kind == (type == SQLITE_BLOB   ? Kind::blob
                    : type == SQLITE_NULL ? Kind::word
                                          : Kind::number);
  }

  std::string compare_tails(const std::string& sql) {
    for (std::size_t at = 0; at < sql.size();) {
      const std::optional<SqlSpan> span = find_statement(std::string_view(sql).substr(at));
      const std::size_t end = span && span->has_semicolon ? at + span->end : sql.size();
      const char* tail = nullptr;
      const Prepared statement = prepare(sql.c_str() + at, &tail);
      if (sqlite3_errcode(db_) == SQLITE_OK) {
        if (tail != sql.c_str() + end || span.has_value() != (statement != nullptr))
          return "the statement is <" + sql.substr(at, end - at) + ">, but SQLite's is <" +
                 std::string(sql.c_str() + at, tail) + ">";
        ++counts_.tails;
      }
      at = end;
    }
    return "";
  }

  // sqlite3_complete() has a simpler tokenizer than SQLite's parser, and knows no virtual tables.
  static bool is_known_to_complete(const std::string& sql) {
    if (sql.contains('\v') || sql.contains("\xEF\xBB\xBF")) return false;
    for (SqlTokens tokens(sql); !tokens.peek().empty();) {
      const std::string_view token = tokens.next();
      if (tokens.kind() == Kind::parameter || is_keyword(token, "virtual") ||
          (tokens.kind() == Kind::illegal && !first_sql_token(token).is_unfinished))
        return false;
    }
    return true;
  }

  std::string compare_completion(const std::string& sql) {
    SqlSplitter splitter;
    splitter.add(sql + '\n');
    while (splitter.next()) continue;
    if (splitter.can_end() != (sqlite3_complete((sql + "\n;").c_str()) != 0))
      return "can_end() differs from sqlite3_complete()";
    for (std::string_view rest = sql; const std::optional<SqlSpan> span = find_statement(rest);) {
      const std::string text(rest.substr(span->begin));
      std::size_t end = text.find(';');
      while (end != std::string::npos && sqlite3_complete(text.substr(0, end + 1).c_str()) == 0)
        end = text.find(';', end + 1);
      if (end != (span->has_semicolon ? span->end - span->begin - 1 : std::string::npos))
        return "sqlite3_complete() ends <" + text + "> elsewhere";
      ++counts_.completions;
      rest.remove_prefix(span->end);
    }
    return "";
  }

  static std::string compare_pieces(std::string_view text, std::size_t step) {
    const std::vector<SplitStatement> statements = split_in_pieces(text, step);
    const auto is_same = [](const SplitStatement& one, const SplitStatement& other) {
      return one.sql == other.sql && one.line == other.line;
    };
    if (!std::ranges::equal(statements, split_in_pieces(text, text.size() + 1), is_same))
      return "the statements depend on the pieces";
    // A semicolon at the end of a line ends the arguments of a virtual table only in SqlSplitter.
    if (bare_name(text).contains("virtual") && text.contains('\n')) return "";
    std::vector<SplitStatement> expected;
    for (std::size_t at = 0; const auto span = find_statement(text.substr(at));) {
      const std::size_t begin = at + span->begin;
      std::string sql(
          text.substr(begin, span->has_semicolon ? span->end - span->begin - 1 : text.size()));
      sql.erase(sql.find_last_not_of(" \t\n\v\f\r") + 1);
      const auto breaks = static_cast<std::size_t>(std::ranges::count(text.substr(0, begin), '\n'));
      expected.push_back({std::move(sql), breaks + 1});
      at += span->end;
    }
    return std::ranges::equal(statements, expected, is_same)
               ? ""
               : "SqlSplitter differs from find_statement()";
  }

  sqlite3* db_ = nullptr;
  Counts counts_;
};

}  // namespace lockstep
