// The network between nodes: datagrams that may be lost, doubled and reordered. Production: TCP
// links with reconnect, so loss happens only around a broken link or a full queue. Simulation:
// whatever the seed draws. Frames arrive at Node::receive().
#pragma once

#include <string>
#include <utility>

namespace lockstep::env {

class Peers {
 public:
  virtual ~Peers() = default;
  // Turns only. Never blocks; the queue to each address is bounded in bytes, and what does not fit
  // is dropped. `address` is "host:port" of the other node's Raft listener.
  virtual void send(const std::string& address, std::string frame) = 0;
  // Likewise, to an address that is not known for a member's. Anybody may have a node answer to any
  // number of those, which must cost members nothing.
  virtual void send_to_stranger(const std::string& address, std::string frame) {
    send(address, std::move(frame));
  }
  // Why the connection to `address` last failed, for error messages. Empty if the connection works
  // or the transport does not know. Event-loop thread only.
  [[nodiscard]] virtual std::string connection_error(const std::string& /*address*/) const {
    return {};
  }
};

}  // namespace lockstep::env
