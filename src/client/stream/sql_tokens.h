// Splits SQL into tokens, as far as a client must to tell the kinds of statements apart.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

namespace lockstep::client {

// Takes the next word, quoted text or sign off `sql`, skipping comments. Returns "" at the end.
std::string_view next_token(std::string_view& sql);

// Ignores the case of ASCII letters in `token`. The `words` are in lower case.
bool is_one_of(std::string_view token, std::initializer_list<std::string_view> words);

// Returns the token in lower case and without its quotes.
std::string bare_name(std::string_view token);

}  // namespace lockstep::client
