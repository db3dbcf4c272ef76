#include "sim/check/txn/paths.h"

#include <algorithm>
#include <deque>

namespace lockstep::check {

std::optional<Spot> follow(Spot from, const Edge& edge, const Walk& walk) {
  const bool behind_rw = from % 2 == 1;
  if (edge.link == Link::pass) return spot_of(edge.to, behind_rw);
  if ((walk.links & bit(edge.link)) == 0) return std::nullopt;
  const bool is_rw = edge.link == Link::rw;
  if (walk.apart && is_rw && behind_rw) return std::nullopt;
  return spot_of(edge.to, walk.apart && is_rw);
}

// Tarjan 1972, with a stack of our own: a history may be one path of a hundred thousand.
std::vector<std::uint32_t> find_components(const Dependencies& graph, const Walk& walk) {
  constexpr std::uint32_t kUnseen = 0xffffffff;
  const std::size_t spots = 2 * std::size_t{graph.nodes()};
  std::vector<std::uint32_t> component(spots, kUnseen);
  std::vector<std::uint32_t> number(spots, kUnseen);  // in order of discovery
  std::vector<std::uint32_t> low(spots, 0);
  std::vector<Spot> open;  // discovered, and in no component yet
  struct Frame {
    Spot spot;
    std::uint32_t next;  // edge
  };
  std::vector<Frame> frames;
  std::uint32_t discovered = 0;
  std::uint32_t components = 0;
  const auto discover = [&](Spot spot) {
    number[spot] = low[spot] = discovered++;
    open.push_back(spot);
    frames.push_back({spot, 0});
  };
  for (Spot root = 0; root < spots; root += walk.apart ? 1 : 2) {
    if (number[root] == kUnseen) discover(root);
    while (!frames.empty()) {
      const Spot spot = frames.back().spot;
      const auto edges = graph.from(spot / 2);
      if (frames.back().next < edges.size()) {
        const auto to = follow(spot, edges[frames.back().next++], walk);
        if (!to) continue;
        if (number[*to] == kUnseen) {
          discover(*to);
        } else if (component[*to] == kUnseen) {
          low[spot] = std::min(low[spot], number[*to]);
        }
        continue;
      }
      frames.pop_back();
      if (!frames.empty()) {
        const Spot parent = frames.back().spot;
        low[parent] = std::min(low[parent], low[spot]);
      }
      if (low[spot] != number[spot]) continue;
      while (component[spot] == kUnseen) {
        component[open.back()] = components;
        open.pop_back();
      }
      ++components;
    }
  }
  return component;
}

Ways::Ways(const Dependencies& graph) : graph_(graph), arrivals_(2 * std::size_t{graph.nodes()}) {}

// Breadth first; what a `pass` link reaches is as near as where it begins, and comes next.
std::optional<std::vector<Edge>> Ways::find(Spot from, Spot to, const Walk& walk,
                                            const std::vector<std::uint32_t>& components,
                                            std::uint64_t& steps) {
  ++round_;
  std::deque<Spot> queue{from};
  arrivals_[from] = {.round = round_, .length = 0, .from = from, .edge = nullptr};
  while (!queue.empty()) {
    const Spot spot = queue.front();
    queue.pop_front();
    if (spot == to) break;
    const std::uint32_t length = arrivals_[spot].length;
    for (const Edge& edge : graph_.from(spot / 2)) {
      if (steps == 0) return std::nullopt;
      --steps;
      const auto next = follow(spot, edge, walk);
      if (!next || components[*next] != components[to]) continue;
      const bool free = edge.link == Link::pass;
      const std::uint32_t reached = length + (free ? 0 : 1);
      Arrival& arrival = arrivals_[*next];
      if (arrival.round == round_ && arrival.length <= reached) continue;
      arrival = {.round = round_, .length = reached, .from = spot, .edge = &edge};
      if (free) {
        queue.push_front(*next);
      } else {
        queue.push_back(*next);
      }
    }
  }
  if (arrivals_[to].round != round_) return std::nullopt;
  std::vector<Edge> way;
  for (Spot at = to; at != from; at = arrivals_[at].from) way.push_back(*arrivals_[at].edge);
  std::ranges::reverse(way);
  return way;
}

}  // namespace lockstep::check
