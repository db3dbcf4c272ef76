// RetryBudget keeps the promise that a client's fourth attempt gets a result. It remembers each
// failure until that client has finished the same work, so other successes do not hide it.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

inline constexpr unsigned kFailuresMax = 3;

class RetryBudget {
 public:
  // Call this for every finished request.
  void count(const RequestRecord& request);

  // Some client may be at its last attempt, so the cluster must be healthy and stay so. The
  // failures of different clients are added, because a retry can be taken for another client's.
  [[nodiscard]] bool is_spent() const;
  // The client's failures since it last made any progress.
  [[nodiscard]] unsigned failures(ClientId client) const;

 private:
  struct Debt {
    unsigned failures = 0;
    std::uint64_t content = 0;  // Of the newest failed request.
    unsigned successes = 0;     // Of this client, since that request.
    unsigned silence = 0;       // Requests of other clients since this client's last one.
  };
  std::map<std::pair<std::uint64_t, ClientId>, Debt> debts_;  // By kind of work, and client.
};

}  // namespace lockstep::sim
