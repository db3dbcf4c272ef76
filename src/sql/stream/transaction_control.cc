#include "sql/stream/transaction_control.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "base/text/sql_tokens.h"
#include "sql/util/sql_text.h"

namespace lockstep::sql {
namespace {

// The tokens in lower case, joined by spaces. Empty if the text cannot be a plain form.
std::string control_words(std::string_view sql) {
  constexpr std::size_t kLongestForm = 32;
  if (!is_transaction_word(first_word(sql))) return {};
  std::string words;
  SqlTokens tokens(sql);
  for (auto token = tokens.next(); !token.empty(); token = tokens.next()) {
    if (token == ";" && words.empty()) continue;
    if (token == ";" && is_blank(sql.substr(tokens.end()))) break;
    if (words.size() + token.size() > kLongestForm) return {};
    words += (words.empty() ? "" : " ") + to_lower(token);
  }
  return words;
}

}  // namespace

TransactionControl transaction_control_of(std::string_view sql) {
  using enum TransactionControl;
  constexpr auto kForms = std::to_array<std::pair<std::string_view, TransactionControl>>(
      {{"begin", begin_deferred},
       {"begin transaction", begin_deferred},
       {"begin deferred", begin_deferred},
       {"begin deferred transaction", begin_deferred},
       {"begin readonly", begin_read_only},
       {"begin transaction readonly", begin_read_only},
       {"begin readonly transaction", begin_read_only},
       {"commit", commit},
       {"commit transaction", commit},
       {"end", commit},
       {"end transaction", commit},
       {"rollback", rollback},
       {"rollback transaction", rollback}});
  const std::string words = control_words(sql);
  const auto* const form = std::ranges::find(kForms, words, &decltype(kForms)::value_type::first);
  return form == kForms.end() ? none : form->second;
}

WriteLock write_lock_of(std::string_view sql) {
  const std::string words = control_words(sql);
  if (words == "begin immediate" || words == "begin immediate transaction")
    return WriteLock::immediate;
  if (words == "begin exclusive" || words == "begin exclusive transaction")
    return WriteLock::exclusive;
  return WriteLock::none;
}

bool is_transaction_word(std::string_view word) {
  return word == "begin" || word == "commit" || word == "end" || word == "rollback" ||
         word == "savepoint" || word == "release";
}

bool is_writing_word(std::string_view word) {
  constexpr auto kWords = std::to_array<std::string_view>(
      {"insert", "update", "delete", "replace", "create", "drop", "alter", "attach", "detach",
       "vacuum", "analyze", "reindex"});
  return std::ranges::find(kWords, word) != kWords.end();
}

}  // namespace lockstep::sql
