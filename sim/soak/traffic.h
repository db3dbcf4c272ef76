// The writing clients of an aged cluster. While a fault may strike, every write has an
// Idempotency-Key and is retried until it succeeds. At other times every write must succeed at
// once. So the outcome of each write is known.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "base/rng.h"
#include "sim/soak/aged_cluster.h"

namespace lockstep::sim {

class AgedTraffic {
 public:
  explicit AgedTraffic(AgedCluster& cluster)
      : cluster_(cluster), rng_(cluster.world.rng().derive("aged traffic")) {}

  bool create_tables();
  // Runs the burst, adds its commits to the ledger and returns them. `fault`, if set, is called
  // once during the burst.
  std::vector<RowCommit> run(const Burst& burst, const std::function<void()>& fault);
  // Sends a write again, and returns whether the response is the original one.
  bool is_remembered(const RowCommit& commit);
  // Updates one row of another table, through the write queue or with a key.
  bool touch(bool is_queued);
  // Each of those may have taken a place among the remembered keys.
  [[nodiscard]] std::uint64_t touches() const { return touches_; }

 private:
  [[nodiscard]] api::Request request_for(const RowWrite& write) const;
  void start_write();
  void send(const RowCommit& commit);
  void take_response(RowCommit commit, const Exchange& exchange);

  AgedCluster& cluster_;
  Rng rng_;
  Burst burst_;
  bool may_fail_ = false;
  std::size_t started_ = 0;
  std::size_t busy_clients_ = 0;
  std::map<std::int64_t, RowCommit> acknowledged_;  // In this burst, by ID.
  std::uint64_t last_key_ = 0;
  std::uint64_t touches_ = 0;
};

}  // namespace lockstep::sim
