#include "sim/check/txn/list_cycles.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "sim/check/history/printable.h"
#include "sim/check/txn/paths.h"

namespace lockstep::check {

namespace {

// Edges looked at in one search for circles, and to find a shorter one than the first.
constexpr std::uint64_t kStepsMax = 400'000'000;
constexpr std::uint64_t kShortenStepsMax = 300'000;

constexpr unsigned kWrites = bit(Link::ww);
constexpr unsigned kFlow = bit(Link::ww) | bit(Link::wr);
constexpr unsigned kData = kFlow | bit(Link::rw);

// A kind of circle: it has a link `pivot`, and from its end a way back by `back`. It lies within
// one component of `within`.
struct CycleKind {
  Anomaly anomaly;
  Link pivot;
  Walk within;
  Walk back;
};

// The five kinds, worst first, with links of the order allowed or without.
std::vector<CycleKind> kinds(Order order) {
  std::vector<CycleKind> out;
  const auto add_five = [&out](Anomaly first, unsigned more) {
    const auto name = [first](int i) { return static_cast<Anomaly>(static_cast<int>(first) + i); };
    const Walk writes{.links = kWrites | more};
    const Walk flow{.links = kFlow | more};
    const Walk apart{.links = kData | more, .apart = true};
    const Walk all{.links = kData | more};
    out.push_back({name(0), Link::ww, writes, writes});
    out.push_back({name(1), Link::wr, flow, flow});
    out.push_back({name(2), Link::rw, apart, {.links = kFlow | more, .apart = true}});
    out.push_back({name(3), Link::rw, apart, apart});
    out.push_back({name(4), Link::rw, all, all});
  };
  add_five(Anomaly::g0, 0);
  if (order == Order::process) add_five(Anomaly::g0_process, bit(Link::process));
  if (order == Order::realtime) add_five(Anomaly::g0_realtime, bit(Link::realtime));
  return out;
}

// What is no news where these anomalies (bits by position in kinds()) are known already. G0 is a
// G1c, which is not worth a word of its own; and so on, and each is one with order, too.
bool follows(std::size_t kind, unsigned known) {
  const bool of_writes = kind % 5 < 2;
  for (std::size_t i = 0; i <= kind; ++i) {
    if ((known >> i & 1) == 0 || (i % 5 < 2) != of_writes) continue;
    if (i % 5 <= kind % 5) return true;
  }
  return false;
}

struct Pivot {
  std::uint32_t group;
  std::uint32_t from;
  const Edge* edge;
};

struct Circle {
  std::uint32_t start = 0;
  std::vector<Edge> edges;  // each to a transaction; the last one to `start`
};

class CycleSearch {
 public:
  CycleSearch(const ListHistory& history, const Dependencies& graph, Order order)
      : history_(history), graph_(graph), order_(order), ways_(graph) {}

  std::vector<Finding> run() {
    const std::vector<CycleKind> all = kinds(order_);
    const std::vector<std::uint32_t> groups = find_components(graph_, all.back().within);
    std::vector<Finding> out;
    if (!has_circle(groups, all.back().within)) return out;
    for (std::size_t k = 0; k < all.size(); ++k) {
      // A kind that uses up its budget must not hide the cycles of the next kind.
      steps_ = kStepsMax;
      const auto components = find_components(graph_, all[k].within);
      std::optional<Circle> shortest;
      std::uint64_t cases = 0;
      const std::vector<Pivot> pivots = find_pivots(all[k], components, groups);
      for (auto at = pivots.begin(); at != pivots.end();) {
        const auto next = std::ranges::find_if(
            at, pivots.end(), [&](const Pivot& p) { return p.group != at->group; });
        unsigned& known = known_[at->group];
        if (!follows(k, known)) {
          if (auto circle = find_circle(all[k], {at, next}, components)) {
            known |= 1u << k;
            ++cases;
            const bool better = !shortest || circle->edges.size() < shortest->edges.size();
            if (better) shortest = std::move(circle);
          }
        }
        at = next;
      }
      if (cases > 0) out.push_back({all[k].anomaly, cases, tell(*shortest)});
    }
    return out;
  }

 private:
  [[nodiscard]] bool has_circle(const std::vector<std::uint32_t>& groups, const Walk& walk) const {
    for (std::uint32_t i = 0; i < graph_.transactions(); ++i) {
      for (const Edge& edge : graph_.from(i)) {
        const auto to = follow(spot_of(i), edge, walk);
        if (to && groups[*to] == groups[spot_of(i)]) return true;
      }
    }
    return false;
  }

  // The links that lie on such a circle (of those with a single rw: that may), by group.
  std::vector<Pivot> find_pivots(const CycleKind& kind,
                                 const std::vector<std::uint32_t>& components,
                                 const std::vector<std::uint32_t>& groups) const {
    std::vector<Pivot> out;
    for (std::uint32_t i = 0; i < graph_.transactions(); ++i) {
      for (const Edge& edge : graph_.from(i)) {
        if (edge.link != kind.pivot) continue;
        const auto to = follow(spot_of(i), edge, kind.within);
        if (components[*to] != components[spot_of(i)]) continue;
        out.push_back({groups[spot_of(i)], i, &edge});
      }
    }
    // Edges of one transaction lie in one array.
    std::ranges::sort(out, {}, [](const Pivot& pivot) {
      return std::tuple(pivot.group, pivot.from, pivot.edge);
    });
    return out;
  }

  std::optional<Circle> find_circle(const CycleKind& kind, std::span<const Pivot> pivots,
                                    const std::vector<std::uint32_t>& components) {
    std::optional<Circle> best;
    std::uint64_t more = kShortenStepsMax;
    for (const Pivot& pivot : pivots) {
      std::uint64_t& steps = best ? more : steps_;
      const Spot start = spot_of(pivot.from);
      const Spot end = *follow(start, *pivot.edge, kind.within);
      auto way = ways_.find(end, start, kind.back, components, steps);
      if (way) {
        way->insert(way->begin(), *pivot.edge);
        Circle circle = without_helpers(pivot.from, *way);
        if (!best || circle.edges.size() < best->edges.size()) best = std::move(circle);
      }
      if (steps == 0 || (best && best->edges.size() == 2)) break;
    }
    return best;
  }

  // A link into a helper and the `pass` links behind it are one link.
  [[nodiscard]] Circle without_helpers(std::uint32_t start, const std::vector<Edge>& way) const {
    Circle out{.start = start, .edges = {}};
    Link link = Link::pass;
    for (const Edge& edge : way) {
      if (edge.link != Link::pass) link = edge.link;
      if (edge.to >= graph_.transactions()) continue;
      out.edges.push_back({edge.to, link, edge.key, edge.element});
    }
    return out;
  }

  [[nodiscard]] std::string tell(const Circle& circle) const {
    std::map<std::uint32_t, std::size_t> numbers;
    std::string out;
    const auto introduce = [&](std::uint32_t transaction) {
      const auto [at, is_new] = numbers.try_emplace(transaction, numbers.size() + 1);
      if (!is_new) return;
      out += fmt::format("  T{}: {}\n", at->second,
                         describe(history_.transactions[transaction], history_));
    };
    introduce(circle.start);
    for (const Edge& edge : circle.edges) introduce(edge.to);
    std::uint32_t from = circle.start;
    for (const Edge& edge : circle.edges) {
      out += fmt::format("  T{} precedes T{}: {}\n", numbers[from], numbers[edge.to],
                         reason(edge, numbers[from], numbers[edge.to]));
      from = edge.to;
    }
    return out + "  These dependencies form a cycle.\n";
  }

  [[nodiscard]] std::string reason(const Edge& edge, std::size_t from, std::size_t to) const {
    const auto text = [this](Name name) { return printable(history_.names.text(name)); };
    switch (edge.link) {
      case Link::ww:
        return fmt::format("T{} appended {} to {} after an element of T{} (ww)", to,
                           text(edge.element), text(edge.key), from);
      case Link::wr:
        return fmt::format("T{} read {}, which T{} had appended to {} (wr)", to, text(edge.element),
                           from, text(edge.key));
      case Link::rw:
        return fmt::format("T{} read {} without {}, which T{} appended (rw)", from, text(edge.key),
                           text(edge.element), to);
      case Link::process:
        return "one process ran them in this order (process)";
      default:
        return fmt::format("T{} returned before T{} was called (realtime)", from, to);
    }
  }

  const ListHistory& history_;
  const Dependencies& graph_;
  const Order order_;
  Ways ways_;
  std::uint64_t steps_ = kStepsMax;
  std::map<std::uint32_t, unsigned> known_;  // by group
};

}  // namespace

std::vector<Finding> find_cycles(const ListHistory& history, const Dependencies& graph,
                                 Order order) {
  return CycleSearch(history, graph, order).run();
}

}  // namespace lockstep::check
