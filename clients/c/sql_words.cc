#include "sql_words.h"

#include "client/stream/sql_tokens.h"

namespace lockstep::library {
namespace {

// The tokenizer ends a token at a doubled quote, so this takes the following parts off `rest`.
std::string whole_word(std::string_view token, std::string_view& rest) {
  std::string word = client::bare_name(token);
  const char quote = token.front();
  while (std::string_view("'\"`").contains(quote) && rest.starts_with(quote))
    word += quote + client::bare_name(client::next_token(rest));
  return word;
}

}  // namespace

SqlWords words_of(std::string_view sql, std::size_t most) {
  SqlWords words;
  for (auto token = client::next_token(sql); !token.empty() && words.size() < most;
       token = client::next_token(sql))
    if (token != ";") words.push_back(whole_word(token, sql));
  return words;
}

bool has_unqualified_name(std::string_view sql, const std::string& name) {
  std::string_view previous;
  for (auto token = client::next_token(sql); !token.empty();
       previous = token, token = client::next_token(sql)) {
    // Where SQLite expects a table, it takes a string for a name.
    const bool is_name =
        token.front() != '\'' || client::is_one_of(previous, {"from", "into", "join", "update"});
    if (whole_word(token, sql) == name && is_name && previous != ".") return true;
  }
  return false;
}

}  // namespace lockstep::library
