// Circles in a graph of dependencies: which nodes lie on common ones (Tarjan's components, without
// recursion), and the shortest way from one to another.
//
// A walk may be confined to some kinds of links, and may have to keep rw links apart: never two in
// a row, also not where it closes. So a spot of a walk is a node and whether an rw link led there.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "sim/check/txn/dependencies.h"

namespace lockstep::check {

struct Walk {
  unsigned links = 0;  // bits by Link; `pass` is always allowed
  bool apart = false;
};
constexpr unsigned bit(Link link) {
  return 1u << static_cast<unsigned>(link);
}

// A node, times two, plus one if an rw link led there and they have to be kept apart.
using Spot = std::uint32_t;
constexpr Spot spot_of(std::uint32_t node, bool behind_rw = false) {
  return 2 * node + (behind_rw ? 1 : 0);
}
// Where the edge leads from there; nothing if the walk may not take it.
std::optional<Spot> follow(Spot from, const Edge& edge, const Walk& walk);

// A number for each spot; two have the same if and only if walks lead from each to the other.
std::vector<std::uint32_t> find_components(const Dependencies& graph, const Walk& walk);

// Finds shortest ways, one after another with the same memory.
class Ways {
 public:
  explicit Ways(const Dependencies& graph);

  // The shortest walk from `from` to `to` that stays in the component of `to`. Nothing: there is
  // none, or `steps` (edges looked at, counted down) did not suffice.
  std::optional<std::vector<Edge>> find(Spot from, Spot to, const Walk& walk,
                                        const std::vector<std::uint32_t>& components,
                                        std::uint64_t& steps);

 private:
  struct Arrival {
    std::uint32_t round = 0;  // of find(); older ones do not count
    std::uint32_t length = 0;
    Spot from = 0;
    const Edge* edge = nullptr;
  };

  const Dependencies& graph_;
  std::vector<Arrival> arrivals_;  // by spot
  std::uint32_t round_ = 0;
};

}  // namespace lockstep::check
