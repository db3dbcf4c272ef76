// The SQL tokenizer of the server, the shell and the library. Its tokens begin and end where those
// of SQLite do, which fuzz/fuzz_scanner.cc checks. It accepts any bytes and never allocates.
//
// It differs in three ways, which do not affect any text that SQLite accepts in full:
// - A vertical tab is always white space. SQLite allows it only after other white space.
// - "/*" at the very end of the text is a comment, and not two signs.
// - A zero byte does not end the text. Outside quotes and comments, it is an illegal token.
// Replicas use these rules when they replay a log of statements, so the rules must not change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace lockstep {

struct SqlToken {
  enum class Kind : std::uint8_t {
    end,      // The text is empty.
    space,    // A run of white space, or one byte order mark.
    comment,  // The line break after a "--" comment is not part of it.
    word,     // A keyword, or a name without quotes.
    quoted_name,
    string,
    blob,
    number,
    parameter,
    sign,     // An operator or a punctuation mark.
    illegal,  // SQLite reports an "unrecognized token".
  };

  [[nodiscard]] bool is_blank() const { return kind == Kind::space || kind == Kind::comment; }
  // Returns the text that would finish the token, or "" if it is finished.
  [[nodiscard]] std::string_view missing() const;

  std::string_view text;
  Kind kind = Kind::end;
  bool is_unfinished = false;  // The text ends inside this token's quotes or comment.
};

// Returns the token with which `sql` begins, even if it is white space or a comment.
SqlToken first_sql_token(std::string_view sql);

// Reads the tokens of a text, and skips white space and comments. A copy reads on independently.
class SqlTokens {
 public:
  // The text must outlive the tokens, which point into it.
  explicit SqlTokens(std::string_view sql) : sql_(sql) {}

  // Returns "" at the end of the text.
  std::string_view next();
  [[nodiscard]] std::string_view peek() const { return SqlTokens(*this).next(); }

  // These describe the token that next() has returned last. Offsets count from the text's start.
  [[nodiscard]] SqlToken::Kind kind() const { return kind_; }
  [[nodiscard]] std::size_t begin() const { return begin_; }
  [[nodiscard]] std::size_t end() const { return end_; }

 private:
  std::string_view sql_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  SqlToken::Kind kind_ = SqlToken::Kind::end;
};

// Takes the next token off `sql`, with the white space and comments before it. Returns "" at the
// end of the text.
std::string_view next_token(std::string_view& sql);
// Returns `sql` without the white space, comments and empty statements at its start.
std::string_view skip_to_statement(std::string_view sql);

bool is_sql_space(char c);
// The byte can be part of a name without quotes.
bool is_in_sql_name(char c);

// The next three functions ignore the case of ASCII letters in `token`, and expect their other
// argument in lower case. Only is_named() also accepts a token in quotes.
bool is_keyword(std::string_view token, std::string_view word);
bool is_one_of(std::string_view token, std::initializer_list<std::string_view> words);
bool is_named(std::string_view token, std::string_view name);

// The token is a string or a quoted name, with both of its quotes.
bool is_in_quotes(std::string_view token);
// Returns the value of a string or a quoted name, and any other text unchanged.
std::string unquoted(std::string_view token);
// Returns unquoted() with its ASCII letters in lower case.
std::string bare_name(std::string_view token);

}  // namespace lockstep
