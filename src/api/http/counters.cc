#include "api/http/counters.h"

#include <algorithm>

namespace lockstep::api {

void Histogram::observe(Duration took) {
  ++count_;
  sum_ += took;
  const auto bound = std::ranges::lower_bound(kBounds, took);
  if (bound != kBounds.end()) ++within_[static_cast<std::size_t>(bound - kBounds.begin())];
}

Counters::Endpoint& Counters::slot(std::size_t route) {
  if (route >= endpoints_.size()) endpoints_.resize(route + 1);
  return endpoints_[route];
}

void Counters::answered(std::size_t route, unsigned status, Duration took) {
  Endpoint& endpoint = slot(route);
  endpoint.took.observe(took);
  for (auto& [known, count] : endpoint.by_status) {
    if (known == status) {
      ++count;
      return;
    }
  }
  endpoint.by_status.emplace_back(status, 1);
}

void Counters::passed_on(std::size_t route) {
  ++slot(route).passed_on;
}

const Counters::Endpoint& Counters::at(std::size_t route) const {
  static const Endpoint nothing;
  return route < endpoints_.size() ? endpoints_[route] : nothing;
}

}  // namespace lockstep::api
