#include "sim/features/client/client_network.h"

#include <algorithm>
#include <string>
#include <utility>

#include "sim/machine/util/draws.h"

namespace lockstep::sim::real_client {
namespace {

constexpr char kBalancerHost[] = "balancer";

}  // namespace

ClientNetwork::ClientNetwork(World& world, Rng rng, Duration node_timeout, Duration timeout,
                             TimePoint until)
    : world_(world),
      rng_(rng),
      copies_(rng.derive("copies of claims")),
      node_timeout_(node_timeout),
      timeout_(timeout),
      until_(until),
      mishaps_per_100_(one_of(rng_, {0U, 4U, 10U, 20U})),
      proxy_timeout_(seconds(one_of(rng_, {2, 5, 20}))),
      are_crashes_silent_(rng_.chance(1, 4)),
      cut_until_(world.size()) {
  world.on_faults.listen([this](bool has_faults) { is_healed_ = !has_faults; });
}

std::vector<HostPort> ClientNetwork::draw_addresses() {
  if (rng_.chance(1, 6)) return {{kBalancerHost, kHttpPort}};
  return draw_node_addresses(rng_.chance(1, 8) ? 1 : world_.size());
}

std::vector<HostPort> ClientNetwork::draw_node_addresses(std::size_t count) {
  const std::size_t first = rng_.below(world_.size());
  std::vector<HostPort> addresses;
  addresses.reserve(count);
  for (std::size_t i = 0; i < count; ++i)
    addresses.push_back({world_.machine((first + i) % world_.size()).name(), kHttpPort});
  return addresses;
}

std::size_t ClientNetwork::route(const HostPort& address) {
  for (std::size_t i = 0; i < world_.size(); ++i)
    if (world_.machine(i).name() == address.host) return i;
  return rng_.below(world_.size());
}

bool ClientNetwork::is_cut(std::size_t machine) const {
  return !is_healed_ && world_.now() < cut_until_[machine];
}

bool ClientNetwork::is_silent(std::size_t machine) const {
  return is_cut(machine) ||
         (are_crashes_silent_ && !is_healed_ && !world_.machine(machine).alive());
}

// Requests with a key get more of them, because their repeats are the hardest.
ClientNetwork::Mishap ClientNetwork::draw_mishap(const api::Request& request) {
  using enum Mishap;
  // The client sends a ROLLBACK several times, so that single mishaps would never lose it.
  if (has_faults() && request.body.contains(R"({"sql":"ROLLBACK"})")) {
    if (rng_.chance(mishaps_per_100_, 50)) loses_rollbacks_until_ = world_.now() + milliseconds(20);
    if (world_.now() < loses_rollbacks_until_) return lost_request;
  }
  // That transaction shows a wrong counter only if it is repeated.
  if (has_faults() && request.body.contains("DROP VIEW gen_last") &&
      rng_.chance(mishaps_per_100_, 30))
    return lost_response;
  const bool has_key =
      std::ranges::count(request.headers, "idempotency-key", &api::Headers::value_type::first) > 0;
  if (!has_faults() || !rng_.chance(mishaps_per_100_, has_key ? 50 : 100)) return none;
  // A key can expire while its commit is in doubt only during an outage.
  if (rng_.chance(1, has_key && world_.swarm().expires_keys ? 2 : 12)) return outage;
  return one_of(rng_, {lost_request, late_request, late_request, lost_response, lost_response});
}

// The copy may reach any node, before the original or long after it. Its response is dropped.
void ClientNetwork::copy_claim(api::Request request) {
  const Duration delay_max = milliseconds(one_of(copies_, {1, 100, 3'000}));
  const std::size_t machine = copies_.below(world_.size());
  world_.queue().after(draw_between(copies_, {}, delay_max),
                       [this, machine, request = std::move(request)]() mutable {
                         if (has_faults())
                           world_.clients().send(machine, std::move(request), proxy_timeout_,
                                                 [](const Exchange&) {});
                       });
}

void ClientNetwork::begin_outage(std::size_t machine) {
  const bool is_total = rng_.chance(1, 2);
  Duration length = draw_between(rng_, {}, 3 * node_timeout_);
  if (rng_.chance(1, 3)) length += timeout_;
  const TimePoint end = std::min(world_.now() + length, until_);
  for (std::size_t i = 0; i < cut_until_.size(); ++i)
    if (is_total || i == machine) cut_until_[i] = std::max(cut_until_[i], end);
  world_.trace().emit_fault_until(end, "client_outage", is_total ? Trace::kCluster : machine);
}

std::shared_ptr<Flight> ClientNetwork::send(std::size_t machine, api::Request request) {
  auto flight = std::make_shared<Flight>(ClientThread::current());
  if (request.body.starts_with(R"({"claim":)") && mishaps_per_100_ > 0 && copies_.chance(1, 4))
    copy_claim(request);
  request.demand = flight->demand;
  if (is_cut(machine)) {
    reset_after(std::min(cut_until_[machine] - world_.now(), proxy_timeout_), flight);
    return flight;
  }
  const Mishap mishap = draw_mishap(request);
  if (mishap == Mishap::lost_request || mishap == Mishap::late_request) {
    flight->sees_close = rng_.chance(1, 4);
    reset_after(microseconds(rng_.below(3'000)), flight);
    if (mishap == Mishap::lost_request) return flight;
    const Duration delay_max = milliseconds(one_of(rng_, {3, 30, 300}));
    world_.queue().after(draw_between(rng_, {}, delay_max),
                         [this, machine, flight, request = std::move(request)]() mutable {
                           if (has_faults()) forward(machine, std::move(request), flight, true);
                         });
    return flight;
  }
  if (mishap == Mishap::outage) {
    flight->sees_close = false;
    begin_outage(machine);
  }
  forward(machine, std::move(request), flight, mishap == Mishap::lost_response);
  return flight;
}

void ClientNetwork::forward(std::size_t machine, api::Request request,
                            const std::shared_ptr<Flight>& flight, bool loses_response) {
  auto done = [this, machine, flight, loses_response](Exchange exchange) {
    if (flight->end != Flight::End::none) return;
    if (is_cut(machine))
      return reset_after(std::min(cut_until_[machine] - world_.now(), proxy_timeout_), flight);
    if (exchange.fate != Fate::answered) return break_connection(*flight);
    flight->response = std::move(exchange.response);
    if (!loses_response) return flight->finish(Flight::End::response);
    if (rng_.chance(1, 3)) return flight->finish(Flight::End::half_response);
    break_connection(*flight);
  };
  world_.clients().send(machine, std::move(request), proxy_timeout_, std::move(done));
}

void ClientNetwork::reset_after(Duration delay, const std::shared_ptr<Flight>& flight) {
  world_.queue().after(delay, [this, flight] { break_connection(*flight); });
}

// A proxy reports a broken connection with a page of its own.
void ClientNetwork::break_connection(Flight& flight) {
  if (flight.end != Flight::End::none) return;
  if (!rng_.chance(1, 5)) return flight.finish(Flight::End::reset);
  flight.response = {.status = one_of(rng_, {502U, 503U, 504U}),
                     .headers = {},
                     .body = "<h1>The proxy has no response</h1>"};
  flight.finish(Flight::End::response);
}

}  // namespace lockstep::sim::real_client
