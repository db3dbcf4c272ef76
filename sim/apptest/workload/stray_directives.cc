#include "sim/apptest/workload/stray_directives.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <utility>

#include "sim/apptest/workload/sql_text.h"
#include "sql/util/sql_text.h"

namespace lockstep::sim {
namespace {

constexpr auto kDirectiveNames =
    std::to_array<std::string_view>({"setup", "transaction", "param", "invariant"});
// The last two are the full-width and the small form.
constexpr auto kAtSigns = std::to_array<std::string_view>({"@", "\xef\xbc\xa0", "\xef\xb9\xab"});
constexpr std::size_t kTyposMax = 2;

bool is_ascii_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

std::size_t edit_distance(std::string_view from, std::string_view to) {
  std::vector<std::size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char c : from) {
    std::size_t diagonal = row[0]++;
    for (std::size_t i = 1; i < row.size(); ++i) {
      const std::size_t replaced = diagonal + (c == to[i - 1] ? 0 : 1);
      diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
    }
  }
  return row.back();
}

// One line of a comment, split at its first word.
struct CommentLine {
  explicit CommentLine(std::string_view line) {
    const auto begin = std::ranges::find_if(line, is_ascii_letter);
    const auto end = std::find_if_not(begin, line.end(), is_ascii_letter);
    margin = std::string_view(line.begin(), begin);
    word = sql::to_lower(std::string_view(begin, end));
    rest = std::string_view(end, line.end());
  }

  [[nodiscard]] bool has_at_sign() const {
    return std::ranges::any_of(kAtSigns, [this](auto sign) { return margin.contains(sign); });
  }

  // The directive that the word resembles, or nothing.
  [[nodiscard]] std::string_view directive() const {
    for (const std::string_view name : kDirectiveNames)
      if (word.starts_with(name) || edit_distance(word, name) <= kTyposMax) return name;
    return {};
  }

  std::string_view margin;
  std::string word;  // In lower case.
  std::string_view rest;
};

// An editor comments a section out by putting "-- " before each of its lines.
bool is_commented_out(const CommentLine& line, const SqlComment& comment) {
  const bool has_two_markers = line.margin.starts_with("-- ") && line.margin.contains(" --");
  return has_two_markers && (comment.next_keyword.empty() || line.directive() == "param");
}

// Whether a line without an "@" has what only a directive would have.
bool lacks_only_at_sign(const CommentLine& line, const SqlComment& comment) {
  if (line.directive() == "transaction")
    return line.rest.contains(" weight=") || line.rest.contains(" retry=");
  if (line.directive() == "setup") return line.rest.contains(" foreign_keys=");
  return line.directive() == "invariant" && comment.follows_statement &&
         (comment.next_keyword == "SELECT" || comment.next_keyword == "WITH");
}

}  // namespace

Status check_stray_directives(std::string_view sql, std::size_t line,
                              std::vector<std::string>& warnings) {
  const std::size_t section_line = line;
  for (const SqlComment& comment : find_comments(sql, line)) {
    line = comment.line;
    for (std::string_view text = comment.text; !text.empty();) {
      const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
      const CommentLine each(text.substr(0, end));
      const std::string_view name = each.directive();
      if (!name.empty() && each.has_at_sign() && !is_commented_out(each, comment))
        return error_at(line, fmt::format("this looks like a directive, but it is not written as "
                                          "one; begin a line of its own with \"-- @{}\", with two "
                                          "dashes and plain spaces, or remove the @",
                                          name));
      if (!each.has_at_sign() && lacks_only_at_sign(each, comment))
        return error_at(line, fmt::format("this looks like a directive without its @; write "
                                          "\"-- @{}\", or begin the comment with another word",
                                          name));
      if (each.word == name && !name.empty() && name != "param" && comment.follows_statement &&
          !comment.next_keyword.empty())
        warnings.push_back(
            fmt::format("line {}: this is a comment, so the SQL below it belongs to the section of "
                        "line {}; to begin a new section, write \"-- @{}\"",
                        line, section_line, name));
      if (text.substr(end).starts_with('\n')) ++line;
      text.remove_prefix(std::min(end + 1, text.size()));
    }
  }
  return {};
}

}  // namespace lockstep::sim
