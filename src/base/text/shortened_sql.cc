#include "base/text/shortened_sql.h"

#include <algorithm>
#include <array>
#include <ranges>

namespace lockstep {
namespace {

bool begins_clause(std::string_view item) {
  constexpr auto kWords = std::to_array<std::string_view>(
      {"select ", " from ", " where ", " and ", " or ", " by ", " values", " set ", " returning "});
  const auto folded = [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  };
  return std::ranges::any_of(kWords, [&](std::string_view word) {
    return !std::ranges::search(item, word, {}, folded).empty();
  });
}

}  // namespace

std::string shortened_sql(std::string_view sql, std::size_t bytes_max) {
  if (sql.size() <= bytes_max) return std::string(sql);
  std::string text;
  bool is_in_gap = false;
  for (const auto part : std::views::split(sql, ',')) {
    const std::string_view item(part.begin(), part.end());
    const bool is_kept = text.empty() || item.end() == sql.end() || begins_clause(item);
    if (is_kept || !is_in_gap) text.append(is_kept ? item : " ...").append(",");
    is_in_gap = !is_kept;
  }
  text.pop_back();
  if (text.size() <= bytes_max) return text;

  constexpr std::string_view kGap = " ... ";
  const auto continues_character = [&text](std::size_t at) {
    return (static_cast<unsigned char>(text[at]) & 0xc0U) == 0x80;
  };
  std::size_t head = bytes_max / 4;
  std::size_t tail = text.size() - (bytes_max - head - kGap.size());
  while (head > 0 && continues_character(head)) --head;
  while (continues_character(tail)) ++tail;
  return text.replace(head, tail - head, kGap);
}

}  // namespace lockstep
