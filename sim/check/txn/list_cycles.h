// Transactions that depend on each other in a circle, by the kind of the circle.
#pragma once

#include <vector>

#include "sim/check/txn/dependencies.h"
#include "sim/check/txn/list_rules.h"

namespace lockstep::check {

// In each group of transactions that are entangled by data and `order`, the worst anomalies,
// without those that follow from them (as Elle reports them). `cases` counts groups; the words show
// one of the shortest circles. Exact but for one thing: in a group of many thousands, a circle with
// a single rw link may go unnoticed among those with several, and be called G-nonadjacent-item.
std::vector<Finding> find_cycles(const ListHistory& history, const Dependencies& graph,
                                 Order order);

}  // namespace lockstep::check
