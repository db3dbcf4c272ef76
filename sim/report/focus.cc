#include "sim/report/focus.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstddef>
#include <optional>
#include <vector>

namespace lockstep::sim {
namespace {

// Runs of letters, digits, underscores and decimal points.
std::vector<std::string_view> words_of(std::string_view text) {
  const auto is_part = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '.'; };
  std::vector<std::string_view> words;
  for (auto at = text.begin(); (at = std::find_if(at, text.end(), is_part)) != text.end();) {
    const auto end = std::find_if_not(at, text.end(), is_part);
    std::string_view word(at, end);
    while (word.ends_with('.')) word.remove_suffix(1);
    words.push_back(word);
    at = end;
  }
  return words;
}

std::optional<std::uint64_t> whole_number(std::string_view word) {
  std::uint64_t value = 0;
  const auto [end, problem] = std::from_chars(word.data(), word.data() + word.size(), value);
  if (problem != std::errc{} || end != word.data() + word.size()) return std::nullopt;
  return value;
}

void add_line(std::string_view line, Focus& focus) {
  const auto words = words_of(line);
  // Past either end, where an unsigned position wraps around, there are empty words.
  const auto word = [&words](std::size_t i) { return i < words.size() ? words[i] : ""; };
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string_view before = word(i - 1);
    if (word(i).starts_with('n') && whole_number(word(i).substr(1))) {
      if (focus.nodes.empty()) focus.subject = word(i);
      focus.nodes.emplace(word(i));
    }
    if (word(i + 1) == "s" && (word(i + 2) == "to" || word(i - 2) == "sent"))
      focus.invoked_at.emplace(word(i));
    const auto number = whole_number(word(i));
    if (!number) continue;
    if (before == "tag" || before == "op") focus.operations.insert(*number);
    if (before == "element") focus.elements.insert(*number);
    const bool is_second = word(i - 2) == "again" || word(i - 3) == "indexes";
    if (before == "index" || before == "indexes" || before == "entry" || before == "Entry" ||
        is_second)
      focus.indexes.insert(*number);
  }
}

}  // namespace

Focus focus_of(std::string_view text) {
  Focus focus;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (!is_bystander_line(line)) add_line(line, focus);
    text.remove_prefix(std::min(text.size(), line.size() + 1));
  }
  return focus;
}

std::optional<std::uint64_t> stuck_entry_in(std::string_view text) {
  const std::size_t end = text.find(" cannot be applied");
  if (end == std::string_view::npos) return std::nullopt;
  const auto words = words_of(text.substr(0, end));
  return words.empty() ? std::nullopt : whole_number(words.back());
}

bool mentions_number(std::string_view text, std::uint64_t number) {
  return std::ranges::count(words_of(text), std::to_string(number)) > 0;
}

std::uint64_t first_number(std::string_view text) {
  for (const std::string_view word : words_of(text))
    if (const auto number = whole_number(word)) return *number;
  return 0;
}

bool is_bystander_line(std::string_view line) {
  const std::string_view first = line.substr(0, line.find('\n'));
  const bool is_level =
      first.starts_with("  ") && (first.contains(": invalid - ") || first.ends_with(": valid"));
  if (is_level) return !first.starts_with("  strict-serializable");
  return line.starts_with("  concurrent:") || line.starts_with("  and ");
}

std::string without_bystander_lines(std::string_view text) {
  std::string kept;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, std::min(text.find('\n'), text.size() - 1) + 1);
    if (!is_bystander_line(line)) kept += line;
    text.remove_prefix(line.size());
  }
  return kept;
}

}  // namespace lockstep::sim
