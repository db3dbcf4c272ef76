// Reduces the switches between clients, and the held responses, in the order of a failing run.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>

#include "sim/apptest/app/clients/order.h"

namespace lockstep::sim {

// What shrinking reduces.
inline std::size_t complexity(const Order& order) {
  return count_switches(order) + count_holds(order);
}

// Runs the application in this order as far as possible. If it fails alike and with less complexity
// than the best run so far, returns the order that it really had.
using OrderTrial = std::function<std::optional<Order>(const Order& order)>;

// Returns the best order. No order is tried twice.
Order shrink_order(Order order, const OrderTrial& trial);

}  // namespace lockstep::sim
