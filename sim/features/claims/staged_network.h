// StagedNetwork carries the requests of one client of the claim drill. It does to them what the
// round's scene says, and notes in the round which tickets were issued and which claims accepted.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "sim/features/claims/round.h"
#include "sim/features/client/network.h"

namespace lockstep::sim::claims {

class StagedNetwork final : public real_client::Network {
 public:
  StagedNetwork(World& world, Rng rng) : world_(world), rng_(rng) {}

  // The following requests belong to this transaction. Both outlive the world's last event.
  void follow(Round& round, Transaction& transaction);
  // The next request with a statement has this mishap.
  void arm(Mishap mishap) { armed_ = mishap; }

  std::size_t route(const HostPort& address) override;
  [[nodiscard]] bool is_silent(std::size_t machine) const override;
  std::shared_ptr<real_client::Flight> send(std::size_t machine, api::Request request) override;

 private:
  struct Delivery {
    std::size_t machine = 0;
    api::Request request = {};
    Duration delay = {};
    std::shared_ptr<real_client::Flight> flight = nullptr;  // Without one, no client waits.
    Mishap mishap = Mishap::none;
  };

  Mishap choose_mishap(const api::Request& request);
  void expect_early_claim(std::uint64_t earlier_claims);
  void deliver(Delivery delivery);
  ClientLink::Witness witness_for(const Delivery& delivery, TimePoint sent);

  World& world_;
  Rng rng_;
  Round* round_ = nullptr;
  Transaction* transaction_ = nullptr;
  Mishap armed_ = Mishap::none;
  std::uint64_t claims_sent_ = 0;
  bool has_ticket_ = false;  // The client has received one for the transaction.
  bool has_sent_commit_ = false;
  bool has_sent_second_commit_ = false;
};

}  // namespace lockstep::sim::claims
