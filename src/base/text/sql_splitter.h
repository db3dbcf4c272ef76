// Splits SQL into statements, for the server, the shell and the library. A valid statement ends
// where sqlite3_prepare() ends it, and any other text where sqlite3_complete() would. Everything
// here accepts any bytes. fuzz/fuzz_scanner.cc compares it with SQLite.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/text/sql_tokens.h"

namespace lockstep {

// Decides whether a semicolon ends a statement. The others belong to the body of a trigger, which
// ends with "; END", or to the arguments of a virtual table.
class StatementEnd {
 public:
  // Call this for each token that is not blank. Returns true for the semicolon that ends a
  // statement. The next token then begins another.
  bool is_at(std::string_view token) {
    return (state_ != State::plain || token == ";") && advance(token);
  }

  [[nodiscard]] bool is_in_trigger() const { return state_ >= State::trigger; }
  [[nodiscard]] bool is_in_module_arguments() const { return open_parentheses_ > 0; }

 private:
  enum class State : std::uint8_t {
    start,
    plain,
    explain,
    create,
    virtual_table,
    trigger,
    trigger_semicolon,
    trigger_end,
  };

  bool advance(std::string_view token);

  State state_ = State::start;
  std::size_t open_parentheses_ = 0;  // They are counted only in CREATE VIRTUAL TABLE.
};

// The bytes [begin, end) of a text, from a statement's first token to its last.
struct SqlSpan {
  std::size_t begin = 0;
  std::size_t end = 0;
  bool has_semicolon = false;  // The last token is the semicolon that ends the statement.
};

// Returns the first statement that is not empty, and reads no further. If it has its semicolon,
// more text cannot change it.
std::optional<SqlSpan> find_statement(std::string_view sql);

struct SplitStatement {
  std::string sql;         // It runs from the first token to the semicolon, and is never empty.
  std::uint64_t line = 1;  // The line, from 1, on which it begins.
};

// Splits a text that arrives in pieces, such as the lines that a user types. The statements do not
// depend on the pieces. They keep their trailing comments, but not their semicolons. A long string
// or comment is read only once.
//
// Unlike find_statement(), and like the sqlite3 shell, it also ends a CREATE VIRTUAL TABLE at a
// semicolon that ends a line. A missing parenthesis would otherwise hide the rest of the input.
class SqlSplitter {
 public:
  void add(std::string_view text);

  // Returns the next complete statement of what was added.
  std::optional<SplitStatement> next() { return scan(false); }
  // Call this once next() has returned nothing. Returns what is left as a statement, unless that is
  // only white space and comments. The splitter then starts afresh, but keeps counting lines.
  std::optional<SplitStatement> rest();

  // The next four functions describe the text that next() has read.

  // A statement or a /* comment has begun, and is not complete.
  [[nodiscard]] bool is_inside() const { return start_ != kNone || closing_ == "*/"; }
  // The text ends inside quotes, a /* comment, parentheses or a trigger.
  [[nodiscard]] bool is_nested() const;
  // A semicolon on a line of its own would end the statement, which may be empty.
  [[nodiscard]] bool can_end() const;
  // The line, from 1, of the next byte.
  [[nodiscard]] std::uint64_t line() const { return line_; }

 private:
  static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

  std::optional<SplitStatement> scan(bool is_last);
  bool read_blanks(std::size_t end);
  bool finish_token();
  void move_to(std::size_t offset);
  std::optional<SplitStatement> take(std::size_t end);

  std::string text_;
  std::size_t at_ = 0;             // The next byte of `text_` to read.
  std::size_t start_ = kNone;      // The first byte of the current statement.
  std::size_t semicolon_ = kNone;  // The last token, if it is a semicolon in module arguments.
  std::uint64_t line_ = 1;         // The line of `at_`.
  std::uint64_t start_line_ = 1;
  std::string_view closing_;  // The bytes that finish the token in which `at_` is, or "".
  std::int64_t open_parentheses_ = 0;
  StatementEnd end_;
};

}  // namespace lockstep
