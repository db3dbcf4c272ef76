#include "sim/features/service/balancer.h"

#include <utility>

#include "sim/world/availability.h"

namespace lockstep::sim {

void Balancer::start(std::function<bool()> is_needed) {
  is_needed_ = std::move(is_needed);
  failures_.assign(world_.size(), 0);
  check();
}

void Balancer::check() {
  if (!is_needed_()) return;
  for (std::size_t i = 0; i < world_.size(); ++i)
    world_.clients().send(i, {.method = "GET", .target = "/readyz", .headers = {}, .body = {}},
                          kBalancerInterval, [this, i](const Exchange& exchange) {
                            const bool is_ready =
                                exchange.fate == Fate::answered && exchange.response.status == 200;
                            failures_[i] = is_ready ? 0 : failures_[i] + 1;
                          });
  world_.queue().after(kBalancerInterval, [this] { check(); });
}

std::size_t Balancer::next() {
  for (std::size_t tried = 0; tried < failures_.size(); ++tried) {
    last_ = (last_ + 1) % failures_.size();
    if (failures_[last_] < kBalancerFailures) return last_;
  }
  world_.violations().report(world_.now(), "planned stop failed a request",
                             "no node passes the balancer's checks of /readyz");
  return last_;
}

}  // namespace lockstep::sim
