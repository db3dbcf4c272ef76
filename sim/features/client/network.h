// Network is what a SimulatedPlatform needs of the way between its process and the nodes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "api/http/message.h"
#include "base/host_port.h"
#include "sim/features/client/client_thread.h"
#include "sim/world/world.h"

namespace lockstep::sim::real_client {

inline constexpr std::uint16_t kHttpPort = 4001;

// A request that waits for its response.
struct Flight {
  enum class End : std::uint8_t { none, response, half_response, reset };

  // Only the first call has an effect.
  void finish(End how) {
    if (end != End::none) return;
    end = how;
    if (thread != nullptr) thread->wake();
  }

  ClientThread* thread = nullptr;  // It is woken at the end, unless this is null.
  std::shared_ptr<sql::Demand> demand = std::make_shared<sql::Demand>();
  bool sees_close = true;  // The node notices when the client closes the connection.
  End end = End::none;
  api::Response response = {};
};

class Network {
 public:
  virtual ~Network() = default;
  // Returns the machine that a new connection to the address leads to.
  virtual std::size_t route(const HostPort& address) = 0;
  // Not even a reset arrives from the machine.
  [[nodiscard]] virtual bool is_silent(std::size_t machine) const = 0;
  virtual std::shared_ptr<Flight> send(std::size_t machine, api::Request request) = 0;
};

}  // namespace lockstep::sim::real_client
