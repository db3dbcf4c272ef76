// Trace events for what nodes say to each other, and for the Raft state of one node. Call these
// only while Trace::enabled().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "sim/machine/trace.h"

namespace lockstep::node {
class Node;
}

namespace lockstep::sim {

// One message on its way. `id` pairs a send with its receipts and drops; it is 0 for a message that
// a fault or a scenario delivers outside the network.
struct TracedMessage {
  std::string_view frame;
  std::uint64_t id = 0;
};

void trace_send(Trace& trace, std::size_t from, std::size_t to, TracedMessage message);
// In place of a send: a drop at the sender, because no node listens at the address.
void trace_unreachable(Trace& trace, std::size_t from, std::string_view address,
                       TracedMessage message);
void trace_receive(Trace& trace, std::size_t to, TracedMessage message);
// The event belongs to the node that was to receive the message.
void trace_drop(Trace& trace, std::size_t to, TracedMessage message, std::string_view reason);

// Emits `role` and `index` events for what has changed in a node since the previous call.
class RaftStateTracer {
 public:
  void observe(Trace& trace, std::size_t number, const node::Node& node);

 private:
  std::string role_;
  TraceFields election_;
  TraceFields members_;
  TraceFields indexes_;
};

}  // namespace lockstep::sim
