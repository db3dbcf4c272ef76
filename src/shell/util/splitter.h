// Splitter: typed or read text into the statements it is made of. A semicolon ends a statement
// unless it stands in a string, a quoted name, a comment or the body of a trigger. It looks at each
// byte once, however the text comes. Its fuzz target is fuzz_shell.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::shell {

struct Statement {
  std::string sql;  // without the semicolon, and the blanks and comments before it; never empty
  std::uint64_t line = 1;  // on which it begins, from 1
};

class Splitter {
 public:
  void add(std::string_view text);

  // The next whole statement of what was added.
  std::optional<Statement> next() { return scan(false); }
  // What is left, as if a semicolon followed; nothing if that is only blanks and comments. The
  // splitter is as new afterwards, but for the line.
  std::optional<Statement> rest();

  // A statement, or a comment of several lines, has begun and is not complete.
  [[nodiscard]] bool is_inside() const { return start_ != kNone || within_ == '*'; }
  // What was added ends in a string, a quoted name, a comment, parentheses or a trigger's body.
  [[nodiscard]] bool is_nested() const;
  // Of the next byte, from 1.
  [[nodiscard]] std::uint64_t line() const { return line_; }

 private:
  // How far a trigger is recognised: the statements of its body end with semicolons too. It ends
  // with the one that follows an END that follows another.
  enum class Trigger { start, create, head, body, body_semicolon, body_end, none };
  static constexpr std::size_t kNone = static_cast<std::size_t>(-1);

  std::optional<Statement> scan(bool last);
  bool skip_quoted(bool last);
  void open(char closing, std::size_t bytes);
  bool ends_here();
  void see_word(std::string_view word);
  void see_other();
  std::optional<Statement> take(std::size_t end);

  std::string text_;
  std::size_t at_ = 0;            // the next byte to look at
  std::size_t start_ = kNone;     // where the present statement begins
  std::uint64_t line_ = 1;        // at at_
  std::uint64_t start_line_ = 1;  // at start_
  char within_ = 0;               // what ends the quotes; '\n' and '*' end comments
  Trigger trigger_ = Trigger::start;
  int parentheses_ = 0;  // that are open
};

}  // namespace lockstep::shell
