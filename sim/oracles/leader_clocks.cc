#include "sim/oracles/leader_clocks.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "sim/machine/trace.h"

namespace lockstep::sim {

void LeaderClocks::read(TimePoint now, Term term, WallTime wall) {
  const auto [found, is_new] = newest_.try_emplace(term, Reading{now, wall, wall});
  Reading& newest = found->second;
  if (!is_new && newest.wall == wall && now - newest.at < kResolution) return;
  newest = {now, wall, std::max(newest.latest, wall)};
  readings_.push_back(newest);
}

bool LeaderClocks::has_led_since(Term term, TimePoint time) const {
  const auto found = newest_.find(term);
  return found != newest_.end() && found->second.at + kResolution >= time;
}

std::string LeaderClocks::objection(WallTime stamp, TimePoint from, TimePoint to) const {
  const auto first = std::ranges::upper_bound(readings_, from - kResolution, {}, &Reading::at);
  const auto end = std::ranges::upper_bound(readings_, to, {}, &Reading::at);
  const auto explains = [stamp](const Reading& each) {
    return each.wall <= stamp && stamp <= each.latest;
  };
  if (std::any_of(first, end, explains)) return "";
  const std::string shown = first == end
                                ? "no leader ran"
                                : fmt::format("the leaders' clocks went from {} to {}",
                                              first->wall.unix_ms, std::prev(end)->wall.unix_ms);
  return fmt::format("has the time {}, but it ran from {} s to {} s, when {}", stamp.unix_ms,
                     seconds_text(from), seconds_text(to), shown);
}

}  // namespace lockstep::sim
