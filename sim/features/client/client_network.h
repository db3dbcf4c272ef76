// ClientNetwork lies between one application process and the nodes. It carries requests through
// ClientLink, and adds the faults that only a connection can have: resets, a proxy that loses
// responses, delivers requests late or claims twice, and outages that may outlast the client's
// timeout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/host_port.h"
#include "base/rng.h"
#include "sim/features/client/network.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

class ClientNetwork final : public Network {
 public:
  // The two durations are the client's. Its own faults end at `until`, or when the world heals.
  ClientNetwork(World& world, Rng rng, Duration node_timeout, Duration timeout, TimePoint until);
  ClientNetwork(const ClientNetwork&) = delete;
  ClientNetwork& operator=(const ClientNetwork&) = delete;

  // Returns those of all nodes, of one node, or of a load balancer.
  std::vector<HostPort> draw_addresses();
  std::vector<HostPort> draw_node_addresses(std::size_t count);
  std::size_t route(const HostPort& address) override;
  [[nodiscard]] bool is_silent(std::size_t machine) const override;
  std::shared_ptr<Flight> send(std::size_t machine, api::Request request) override;

 private:
  enum class Mishap : std::uint8_t { none, lost_request, late_request, lost_response, outage };

  [[nodiscard]] bool has_faults() const { return !is_healed_ && world_.now() < until_; }
  [[nodiscard]] bool is_cut(std::size_t machine) const;
  Mishap draw_mishap(const api::Request& request);
  void copy_claim(api::Request request);
  void begin_outage(std::size_t machine);
  void forward(std::size_t machine, api::Request request, const std::shared_ptr<Flight>& flight,
               bool loses_response);
  void reset_after(Duration delay, const std::shared_ptr<Flight>& flight);
  void break_connection(Flight& flight);

  World& world_;
  Rng rng_;
  Rng copies_;
  const Duration node_timeout_;
  const Duration timeout_;
  const TimePoint until_;
  const unsigned mishaps_per_100_;
  const Duration proxy_timeout_;  // A request without a response is reset after this time.
  const bool are_crashes_silent_;
  bool is_healed_ = false;
  TimePoint loses_rollbacks_until_ = {};
  std::vector<TimePoint> cut_until_;  // By machine.
};

}  // namespace lockstep::sim::real_client
