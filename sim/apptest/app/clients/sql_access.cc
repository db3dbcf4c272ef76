#include "sim/apptest/app/clients/sql_access.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>
#include <span>
#include <vector>

#include "base/hash.h"

namespace lockstep::sim {
namespace {

// Longer SQL is usually a list of values.
constexpr std::size_t kScannedBytesMax = 64U << 10U;
constexpr std::size_t kTablesMax = 16;
constexpr std::size_t kWordBytesMax = 64;

constexpr auto kControlVerbs = std::to_array<std::string_view>(
    {"begin", "commit", "end", "rollback", "savepoint", "release", "pragma"});

using Words = std::vector<std::string>;

bool is_word_byte(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return std::isalnum(byte) != 0 || c == '_' || byte >= 0x80;
}

// Removes the text up to and including the first `end` at or after `from`, and returns what lay
// between.
std::string_view take_until(std::string_view& sql, std::size_t from, std::string_view end) {
  const std::size_t at = std::min(sql.find(end, from), sql.size());
  const std::string_view inside = sql.substr(from, at - from);
  sql.remove_prefix(std::min(sql.size(), at + end.size()));
  return inside;
}

// Removes one token. Returns "" for white space, comments, strings and numbers.
std::string_view take_token(std::string_view& sql) {
  const char first = sql.front();
  if (first == '"' || first == '`') return take_until(sql, 1, sql.substr(0, 1));
  if (first == '[') return take_until(sql, 1, "]");
  if (first == '\'' || sql.starts_with("--") || sql.starts_with("/*")) {
    take_until(sql, 1, first == '\'' ? "'" : first == '-' ? "\n" : "*/");
    return "";
  }
  std::size_t length = 1;
  while (is_word_byte(first) && length < sql.size() && is_word_byte(sql[length])) ++length;
  const std::string_view token = sql.substr(0, length);
  sql.remove_prefix(length);
  const bool is_number = first == '-' || (first >= '0' && first <= '9');
  return is_number || std::isspace(static_cast<unsigned char>(first)) != 0 ? "" : token;
}

void add_table(std::span<const std::string> words, TableNames& tables) {
  if (words.size() > 2 && words[0] == "or") words = words.subspan(2);  // UPDATE OR IGNORE
  if (words.size() > 2 && words[1] == ".") words = words.subspan(2);
  if (!words.empty() && words[0] != "(" && words[0] != "set" && tables.size() < kTablesMax)
    tables.insert(words[0]);
}

void add_statement(const Words& words, SqlAccess& access) {
  if (words.empty()) return;
  const std::string& verb = words.front();
  const auto has = [&words](std::string_view word) { return std::ranges::count(words, word) > 0; };
  if (verb == "begin") access.leaves_transaction = true;
  if (verb == "begin" && has("exclusive")) access.is_exclusive = true;
  if (verb == "commit" || verb == "end" || (verb == "rollback" && !has("to"))) {
    access.leaves_transaction = false;
    access.rolls_back = verb == "rollback";
  }
  if (std::ranges::count(kControlVerbs, std::string_view(verb)) == 0 && ++access.work_count == 1)
    for (const std::string& word : words)
      if (word != ".") access.work_shape = hash64(word, access.work_shape);
  if (verb == "create" || verb == "drop" || verb == "alter" || verb == "savepoint" ||
      (verb == "begin" && (has("immediate") || has("exclusive")))) {
    access.takes_writer = true;
    return;
  }
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto rest = std::span(words).subspan(i + 1);
    const bool deletes = words[i] == "from" && i > 0 && words[i - 1] == "delete";
    if (deletes || words[i] == "into" || words[i] == "update")
      add_table(rest, access.writes);
    else if (words[i] == "from" || words[i] == "join")
      add_table(rest, access.reads);
  }
  access.takes_writer = access.takes_writer || !access.writes.empty();
}

}  // namespace

void SqlAccess::add(std::string_view sql) {
  sql = sql.substr(0, kScannedBytesMax);
  Words words;
  while (!sql.empty()) {
    std::string word(take_token(sql).substr(0, kWordBytesMax));
    if (word.empty()) continue;
    for (char& c : word) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    if (word != ".") shape = hash64(word, shape);
    if (word == ";") {
      add_statement(words, *this);
      words.clear();
    } else {
      words.push_back(std::move(word));
    }
  }
  add_statement(words, *this);
}

std::optional<std::string> common_table(const TableNames& first, const TableNames& second) {
  const auto found = std::ranges::find_first_of(first, second);
  return found == first.end() ? std::nullopt : std::optional(*found);
}

}  // namespace lockstep::sim
