#include "client/stream/sql_words.h"

#include "base/text/sql_tokens.h"

namespace lockstep::client {

SqlWords words_of(std::string_view sql, std::size_t most) {
  SqlWords words;
  for (auto token = next_token(sql); !token.empty() && words.size() < most; token = next_token(sql))
    if (token != ";") words.push_back(bare_name(token));
  return words;
}

bool has_unqualified_name(std::string_view sql, const std::string& name) {
  std::string_view previous;
  for (auto token = next_token(sql); !token.empty(); previous = token, token = next_token(sql)) {
    // Where SQLite expects a table, it takes a string for a name.
    const bool is_name =
        token.front() != '\'' || is_one_of(previous, {"from", "into", "join", "update"});
    if (is_named(token, name) && is_name && previous != ".") return true;
  }
  return false;
}

}  // namespace lockstep::client
