// The order in which the clients of an application were served, and its text for --order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace lockstep::sim {

// Counts an application's concurrent threads of requests, from 1.
using ClientId = std::uint32_t;

struct Turn {
  enum class Kind : std::uint8_t {
    request,  // The client's request is executed, and its response is delivered.
    hold,     // The request is executed, and its response is held.
    deliver,  // The client gets the response that was held.
  };
  ClientId client = 0;
  Kind kind = Kind::request;
  friend bool operator==(const Turn&, const Turn&) = default;
};
using Order = std::vector<Turn>;

// A longer order is not recorded. At this length, its text still fits into one argument.
inline constexpr std::size_t kOrderRequestsMax = 20'000;

// How often the client changes.
std::size_t count_switches(const Order& order);
// How many responses are held.
std::size_t count_holds(const Order& order);
// "1x3,2,1x2" for three requests of client 1, one of client 2, and two more of client 1. In
// "1h,2,1d", the response to client 1 is held, and delivered after that to client 2. The empty
// order is "serial".
std::string order_text(const Order& order);

// What a run's order was.
struct ScheduleSummary {
  std::size_t clients = 1;
  Order order = {};
  bool has_order = false;  // The requests were ordered, and not too many to record.
  std::size_t largest_tie = 1;
  std::string divergence = {};             // Where a replay left its order; empty if it did not.
  std::vector<Duration> real_pauses = {};  // The real time that pause_client faults took.
  bool has_timed_out = false;              // A client gave up on a request that was held.
};

struct OrderChoice {
  enum class Kind : std::uint8_t {
    seed,     // The seed chooses.
    arrival,  // No request is held.
    replay,   // Follows `order`, and waits for a client that is late.
    trial,    // Follows `order`, and passes over a client that has no request.
  };
  Kind kind = Kind::seed;
  // After its end, each client runs until it has no request, and the lowest goes next.
  Order order = {};
  // Clients that begin with identical requests are numbered by arrival, permuted this many times.
  unsigned permutation = 0;
};
// Reads the value of --order: "seed", "arrival", or the text of an order.
Result<OrderChoice> parse_order(std::string_view text);

}  // namespace lockstep::sim
