#include "sim/apptest/app/clients/order_shrinker.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/hash.h"

namespace lockstep::sim {
namespace {

// Where each run of one client's requests begins, followed by the end of the order.
std::vector<std::ptrdiff_t> run_starts(const Order& order) {
  std::vector<std::ptrdiff_t> starts;
  for (std::size_t i = 0; i <= order.size(); ++i)
    if (i == 0 || i == order.size() || order[i].client != order[i - 1].client)
      starts.push_back(static_cast<std::ptrdiff_t>(i));
  return starts;
}

// The later switches then come at earlier requests of these clients.
Order with_range_dropped(Order order, std::ptrdiff_t first, std::ptrdiff_t end) {
  order.erase(order.begin() + first, order.begin() + end);
  return order;
}

// The switches outside the range keep their places in each client's requests.
Order with_range_grouped(Order order, std::ptrdiff_t first, std::ptrdiff_t end) {
  std::map<ClientId, std::size_t> ranks;
  std::multimap<std::size_t, Turn> by_rank;  // It keeps the order of equal keys.
  for (auto each = order.begin() + first; each != order.begin() + end; ++each)
    by_rank.emplace(ranks.emplace(each->client, ranks.size()).first->second, *each);
  for (const auto& [rank, turn] : by_rank) order[static_cast<std::size_t>(first++)] = turn;
  return order;
}

// The holds with the numbers [first, end) become plain requests, and lose their deliveries.
Order with_holds_dropped(const Order& order, std::size_t first, std::size_t end) {
  Order rest;
  std::set<ClientId> dropped;
  std::size_t number = 0;
  for (Turn turn : order) {
    if (dropped.erase(turn.client) > 0 && turn.kind == Turn::Kind::deliver) continue;
    if (turn.kind == Turn::Kind::hold && number++ >= first && number <= end) {
      turn.kind = Turn::Kind::request;
      dropped.insert(turn.client);
    }
    rest.push_back(turn);
  }
  return rest;
}

class OrderShrinker {
 public:
  OrderShrinker(Order order, const OrderTrial& trial) : best_(std::move(order)), trial_(trial) {}

  Order shrink() {
    for (std::size_t before = complexity(best_) + 1; complexity(best_) < before;) {
      before = complexity(best_);
      drop_holds();
      for (std::size_t size = runs(); size > 0; size = size <= 4 ? size - 1 : (size + 1) / 2)
        sweep(size);
    }
    return std::move(best_);
  }

 private:
  [[nodiscard]] std::size_t runs() const { return count_switches(best_) + 1; }

  // Tries all holds, then halves, and so on, from the back.
  void drop_holds() {
    for (std::size_t size = count_holds(best_); size > 0; size = size == 1 ? 0 : (size + 1) / 2) {
      for (std::size_t end = count_holds(best_); end > 0;) {
        const std::size_t first = end - std::min(end, size);
        accept(with_holds_dropped(best_, first, end));
        end = std::min(first, count_holds(best_));
      }
    }
  }

  // Tries ranges of `size` runs, from the back. Short ranges overlap.
  void sweep(std::size_t size) {
    const std::size_t stride = size <= 4 ? 1 : size;
    for (std::size_t end = runs(); end >= size && !best_.empty();) {
      const std::vector<std::ptrdiff_t> starts = run_starts(best_);
      if (!accept(with_range_dropped(best_, starts[end - size], starts[end])))
        accept(with_range_grouped(best_, starts[end - size], starts[end]));
      end = std::min(end - stride, runs());
    }
  }

  bool accept(const Order& order) {
    if (order == best_ || !tried_.insert(hash64(order_text(order))).second) return false;
    std::optional<Order> better = trial_(order);
    if (better) best_ = std::move(*better);
    return better.has_value();
  }

  Order best_;
  const OrderTrial& trial_;
  std::set<std::uint64_t> tried_;
};

}  // namespace

Order shrink_order(Order order, const OrderTrial& trial) {
  return OrderShrinker(std::move(order), trial).shrink();
}

}  // namespace lockstep::sim
