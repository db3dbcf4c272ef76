#include "shell/completion.h"

#include <algorithm>
#include <iterator>

#include "base/text/sql_tokens.h"
#include "shell/commands/commands.h"
#include "shell/output/rows.h"
#include "shell/util/text.h"

namespace lockstep::shell {
namespace {

constexpr std::string_view kKeywords =
    "ABORT ADD AFTER ALL ALTER ALWAYS ANALYZE AND AS ASC ATTACH AUTOINCREMENT BEFORE BEGIN BETWEEN "
    "BY "
    "CASCADE CASE CAST CHECK COLLATE COLUMN COMMIT CONFLICT CONSTRAINT CREATE CROSS CURRENT "
    "CURRENT_DATE CURRENT_TIME CURRENT_TIMESTAMP DEFAULT DEFERRABLE DEFERRED DELETE DESC DISTINCT "
    "DO "
    "DROP EACH ELSE END ESCAPE EXCEPT EXCLUDE EXCLUSIVE EXISTS EXPLAIN FAIL FILTER FIRST FOLLOWING "
    "FOR "
    "FOREIGN FROM FULL GENERATED GLOB GROUP GROUPS HAVING IF IGNORE IMMEDIATE IN INDEX INDEXED "
    "INITIALLY INNER INSERT INSTEAD INTERSECT INTO IS ISNULL JOIN KEY LAST LEFT LIKE LIMIT MATCH "
    "MATERIALIZED NATURAL NO NOT NOTHING NOTNULL NULL NULLS OF OFFSET ON OR ORDER OTHERS OUTER "
    "OVER "
    "PARTITION PLAN PRAGMA PRECEDING PRIMARY QUERY RANGE RECURSIVE REFERENCES REGEXP REINDEX "
    "RELEASE "
    "RENAME REPLACE RESTRICT RETURNING RIGHT ROLLBACK ROW ROWS SAVEPOINT SELECT SET STRICT TABLE "
    "THEN "
    "TIES TO TRANSACTION TRIGGER UNBOUNDED UNION UNIQUE UPDATE USING VACUUM VALUES VIEW VIRTUAL "
    "WHEN "
    "WHERE WINDOW WITH WITHOUT";

bool is_name(char c) {
  return c == '_' || c == '$' || (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z') ||
         static_cast<unsigned char>(c) >= 0x80;
}

bool begins(std::string_view word, std::string_view typed) {
  return word.size() >= typed.size() && same_word(word.substr(0, typed.size()), typed);
}

std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> words;
  while (!(text = trimmed(text)).empty()) {
    const std::size_t end = std::min(text.find_first_of(" ,"), text.size());
    if (end > 0) words.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

// The argument of a command is one of few words, or a file.
Completion complete_argument(std::string_view command, std::string_view typed, std::size_t begin,
                             const Names& names) {
  Completion found{.begin = begin, .is_file = false, .candidates = {}};
  const auto is = [&](std::string_view name) { return same_word(command, name); };
  std::vector<std::string> words;
  for (const Command& each : all_commands()) {
    if (!is(each.name)) continue;
    found.is_file = each.usage.starts_with("FILE") || each.usage.starts_with("[FILE");
    if (each.usage == "[on|off]") words = {"on", "off"};
    if (each.usage == "[TABLE]" || each.usage == "[NAME]")
      for (const auto& [table, columns] : names) words.push_back(table);
  }
  if (is(".mode")) words = words_of(all_modes());
  if (is(".consistency")) words = {"none", "weak", "linearizable", "strong", "auto"};
  if (is(".nodes")) words = {"all"};
  for (const std::string& word : words)
    if (begins(word, typed)) found.candidates.push_back(word);
  return found;
}

Completion complete_command(std::string_view line, const Names& names) {
  const std::size_t blank = line.find(' ');
  if (blank != std::string_view::npos) {
    const std::size_t begin = line.rfind(' ') + 1;
    return complete_argument(line.substr(0, blank), line.substr(begin), begin, names);
  }
  Completion found;
  for (const Command& each : all_commands())
    if (begins(each.name, line)) found.candidates.emplace_back(each.name);
  return found;
}

// Within quotes nothing is known.
bool is_in_string(std::string_view line) {
  std::string_view last;
  for (auto token = next_token(line); !token.empty(); token = next_token(line)) last = token;
  return first_sql_token(last).missing() == "'";
}

std::string in_case_of(std::string_view keyword, std::string_view typed) {
  std::string word(keyword);
  const bool small = !typed.empty() && typed.back() >= 'a' && typed.back() <= 'z';
  if (small)
    for (char& c : word) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c + 32) : c;
  return word;
}

// A name that could be typed as it is.
bool is_plain(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, is_name) && !(name[0] >= '0' && name[0] <= '9');
}

}  // namespace

Completion complete(std::string_view line, const Names& names) {
  if (line.starts_with('.')) return complete_command(line, names);
  Completion found{.begin = line.size(), .is_file = false, .candidates = {}};
  if (is_in_string(line)) return found;
  while (found.begin > 0 && is_name(line[found.begin - 1])) --found.begin;
  const std::string_view typed = line.substr(found.begin);

  std::string_view table;  // "table.col"
  if (found.begin > 0 && line[found.begin - 1] == '.') {
    std::size_t begin = found.begin - 1;
    while (begin > 0 && is_name(line[begin - 1])) --begin;
    table = line.substr(begin, found.begin - 1 - begin);
  }
  for (const auto& [name, columns] : names) {
    if (table.empty() && begins(name, typed)) found.candidates.push_back(name);
    if (!table.empty() && !same_word(name, table)) continue;
    std::ranges::copy_if(columns, std::back_inserter(found.candidates),
                         [&](const std::string& column) { return begins(column, typed); });
  }
  if (table.empty() && !typed.empty())
    for (const std::string& keyword : words_of(kKeywords))
      if (begins(keyword, typed)) found.candidates.push_back(in_case_of(keyword, typed));
  for (std::string& each : found.candidates)
    if (!is_plain(each)) each = quoted_name(each);
  std::ranges::sort(found.candidates);
  const auto same = std::ranges::unique(found.candidates);
  found.candidates.erase(same.begin(), same.end());
  return found;
}

std::string common_beginning(const std::vector<std::string>& words) {
  std::string_view common = words.front();
  for (const std::string& word : words) {
    const auto differ = std::ranges::mismatch(common, word);
    common = common.substr(0, static_cast<std::size_t>(differ.in1 - common.begin()));
  }
  return std::string(common);
}

}  // namespace lockstep::shell
