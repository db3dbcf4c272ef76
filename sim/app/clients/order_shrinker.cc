#include "sim/app/clients/order_shrinker.h"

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
    if (i == 0 || i == order.size() || order[i] != order[i - 1])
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
  for (auto each = order.begin() + first; each != order.begin() + end; ++each)
    ranks.emplace(*each, ranks.size());
  std::ranges::sort(order.begin() + first, order.begin() + end, {},
                    [&ranks](ClientId client) { return ranks.at(client); });
  return order;
}

class OrderShrinker {
 public:
  OrderShrinker(Order order, const OrderTrial& trial) : best_(std::move(order)), trial_(trial) {}

  Order shrink() {
    for (std::size_t before = runs() + 1; runs() < before;) {
      before = runs();
      for (std::size_t size = before; size > 0; size = size <= 4 ? size - 1 : (size + 1) / 2)
        sweep(size);
    }
    return std::move(best_);
  }

 private:
  [[nodiscard]] std::size_t runs() const { return count_switches(best_) + 1; }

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
