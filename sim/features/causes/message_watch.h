// MessageWatch records the harm that the order or the age of a message does, where its delay alone
// is no cause or has long ended:
//
//   - A node drops a forwarded request that newer ones have overtaken, and gives up a request or a
//     reply that the question about its outcome has overtaken.
//   - A late copy of an order, such as TimeoutNow, takes effect when it arrives.
//   - A late report of free space replaces a newer one.
//
// Get the object with World::part(), before anything else intercepts the network's deliveries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/time.h"
#include "sim/machine/cause_ledger.h"
#include "wire/frames.h"

namespace lockstep::sim {

class World;

class MessageWatch {
 public:
  explicit MessageWatch(World& world);

 private:
  // A message about a forwarded request, which is on its way.
  struct InFlight {
    enum class Kind : std::uint8_t { request, reply, settlement };

    Kind kind;
    std::uint64_t request;
    std::size_t from;
    std::uint64_t number;  // See SimNetwork::frames_sent().
    TimePoint sent;
  };
  struct HarmfulIfLate {
    CauseKind cause;
    std::uint64_t number;
    TimePoint sent;
  };

  void sent(std::size_t from, const wire::Frame& frame);
  void delivered(std::size_t from, std::size_t to, std::uint64_t number);
  [[nodiscard]] bool defeats(const InFlight& later, const InFlight& earlier) const;

  World& world_;
  CauseLedger& ledger_;
  const Duration late_after_;
  const std::uint64_t ids_kept_;
  std::deque<InFlight> in_flight_;     // Without those that are lost or late.
  std::deque<HarmfulIfLate> harmful_;  // In the order of their numbers.
};

}  // namespace lockstep::sim
