#include "sim/cli/record/seed_set.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <iterator>

namespace lockstep::sim {
namespace {

constexpr std::size_t kRangesInText = 20;

std::optional<std::uint64_t> parse_seed(std::string_view text) {
  std::uint64_t value = 0;
  const auto [stop, problem] = std::from_chars(text.begin(), text.end(), value);
  if (problem != std::errc{} || stop != text.end()) return std::nullopt;
  return value;
}

}  // namespace

std::optional<SeedRange> parse_seed_range(std::string_view text) {
  const auto dots = text.find("..");
  const auto first = parse_seed(text.substr(0, dots));
  const auto last = dots == std::string_view::npos ? first : parse_seed(text.substr(dots + 2));
  if (!first || !last || *last < *first) return std::nullopt;
  return SeedRange{.first = *first, .last = *last};
}

void SeedSet::add(SeedRange range) {
  remove(range);
  const auto added = ranges_.emplace(range.first, range.last).first;
  const auto join_next = [this](auto lower) {
    const auto upper = std::next(lower);
    if (upper == ranges_.end() || upper->first - 1 != lower->second) return;
    lower->second = upper->second;
    ranges_.erase(upper);
  };
  join_next(added);
  if (added != ranges_.begin()) join_next(std::prev(added));
}

void SeedSet::add(const SeedSet& other) {
  for (const auto& [first, last] : other.ranges_) add(SeedRange{.first = first, .last = last});
}

void SeedSet::remove(SeedRange range) {
  auto at = ranges_.upper_bound(range.first);
  if (at != ranges_.begin() && std::prev(at)->second >= range.first) --at;
  while (at != ranges_.end() && at->first <= range.last) {
    const auto [first, last] = *at;
    at = ranges_.erase(at);
    if (first < range.first) ranges_.emplace(first, range.first - 1);
    if (last > range.last) ranges_.emplace(range.last + 1, last);
  }
}

SeedSet SeedSet::without(const SeedSet& other) const {
  SeedSet rest = *this;
  for (const auto& [first, last] : other.ranges_) rest.remove({.first = first, .last = last});
  return rest;
}

std::uint64_t SeedSet::count() const {
  std::uint64_t sum = 0;
  for (const auto& [first, last] : ranges_) sum += std::min(last - first, UINT64_MAX - 1) + 1;
  return sum;
}

std::vector<std::uint64_t> SeedSet::seeds() const {
  std::vector<std::uint64_t> all;
  for (const auto& [first, last] : ranges_) {
    for (std::uint64_t seed = first; seed < last; ++seed) all.push_back(seed);
    all.push_back(last);
  }
  return all;
}

std::vector<std::string> SeedSet::words() const {
  std::vector<std::string> all;
  all.reserve(ranges_.size());
  for (const auto& [first, last] : ranges_)
    all.push_back(first == last ? std::to_string(first) : fmt::format("{}..{}", first, last));
  return all;
}

std::string SeedSet::text() const {
  std::vector<std::string> shown = words();
  if (shown.size() > kRangesInText) {
    shown.resize(kRangesInText);
    shown.push_back(fmt::format("and {} more", ranges_.size() - kRangesInText));
  }
  return fmt::format("{}", fmt::join(shown, ", "));
}

}  // namespace lockstep::sim
