// Reduces the switches between clients in the order of a failing run.
#pragma once

#include <functional>
#include <optional>

#include "sim/app/clients/order.h"

namespace lockstep::sim {

// Runs the application in this order as far as possible. If it fails alike and with fewer switches
// than the best run so far, returns the order that it really had.
using OrderTrial = std::function<std::optional<Order>(const Order& order)>;

// Returns the best order. No order is tried twice.
Order shrink_order(Order order, const OrderTrial& trial);

}  // namespace lockstep::sim
