// Tokens: those of SQLite, as far as it matters where they begin and end: words, what is in quotes,
// and single characters. White space and comments are none. Any text will do.
#pragma once

#include <cstddef>
#include <string_view>

namespace lockstep::sql {

// As in a name without quotes.
bool is_in_name(char c);
// Whether the token is that word or name, which is in lower case; in quotes or not.
bool is_named(std::string_view token, std::string_view name);

class Tokens {
 public:
  // The text outlives this, and the tokens point into it.
  explicit Tokens(std::string_view sql) : sql_(sql) {}

  // "" at the end.
  std::string_view next();
  // Where the last token began and ended.
  [[nodiscard]] std::size_t begin() const { return begin_; }
  [[nodiscard]] std::size_t end() const { return at_; }
  // What would end the comment in which the text ends; "": it ends in none.
  [[nodiscard]] std::string_view missing() const { return missing_; }

 private:
  void skip_quoted(char end);
  void skip_blank();
  void skip_comment(std::string_view end);

  std::string_view sql_;
  std::size_t begin_ = 0;
  std::size_t at_ = 0;
  std::string_view missing_;
};

}  // namespace lockstep::sql
