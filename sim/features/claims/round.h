// What has happened in one round of the claim drill, and the oracles that judge a round by its
// faults. They know the faults, the requests and the responses, and ask no node for its reasons.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/features/claims/scene.h"

namespace lockstep::sim::claims {

struct Round {
  struct Kill {
    std::size_t node = 0;
    TimePoint time = {};
    TimePoint restart = {};
    std::optional<Term> term = {};  // Of its leadership.
  };
  struct AcceptedClaim {
    std::size_t transaction = 0;
    TimePoint issued = {};  // When a node sent its ticket.
    TimePoint sent = {};
    std::optional<Term> term = {};  // Of the leader, when it was accepted.
  };

  Scene scene;
  std::size_t first_transaction = 0;
  TimePoint cue = kNever;
  TimePoint quiet = {};  // By then every fault has ended, and every late request has been sent.
  bool has_node_fault = false;
  std::optional<Kill> kill = {};           // The first one.
  TimePoint election = kNever;             // The first one.
  std::int64_t next_clock_ms = INT64_MAX;  // The lowest wall clock of a leader at its election.
  std::map<std::string, TimePoint> tickets = {};
  std::vector<AcceptedClaim> claims = {};
};

std::optional<Term> leading_term(const World& world);

// Checks which claims were accepted, and that no ended transaction has committed.
void judge_claims(World& world, const Round& round, const Ledger& ledger);
// Checks the promise of docs/guide/transactions.md#failover, and counts its exceptions. A
// transaction that cannot be repeated must fail with its node.
// Precondition: Scene::is_promised.
void judge_losses(World& world, const Round& round, const Ledger& ledger);

}  // namespace lockstep::sim::claims
