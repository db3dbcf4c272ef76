// ClientNames decides which client a request belongs to. HTTP does not say: a thread may open a
// connection for each request, or share a pool. But responses are released one at a time, so the
// request that follows a response usually comes from the same client. Transactions, retries and
// connections are further evidence. A client has at most one request at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "sim/apptest/app/clients/journal.h"

namespace lockstep::sim {

struct Arrival {
  RequestRecord* request = nullptr;
  std::uint64_t connection = 0;
  ClientId of_transaction = 0;  // The client whose open transaction it continues, if any.
  std::string text = {};        // What orders new clients: see request_text().
};

class ClientNames {
 public:
  // See OrderChoice::permutation.
  explicit ClientNames(unsigned permutation = 0) : permutation_(permutation) {}

  // Sets `client` in requests that arrived together. The result does not depend on their order,
  // unless they are identical.
  void assign(std::vector<Arrival> arrivals);
  // The client has got its response, or lost its connection.
  void release(ClientId client, bool has_failed);
  // The client's request has failed, but it will not know that before its timeout.
  void begin_timeout(ClientId client);
  void end_timeout(ClientId client);
  // No request is expected any more as the effect of the last release.
  void stop_expecting() { is_expecting_ = false; }
  // Likewise, but the expected client may still send one, probably on its last connection.
  void leave_asleep();
  // The next request is expected from this client, if it is idle.
  void expect(ClientId client);
  // The application has been started again, so every client is idle.
  void reset();

  // The client that was released last and has not sent a request since, or 0.
  [[nodiscard]] ClientId expected() const { return is_expecting_ ? released_ : 0; }
  [[nodiscard]] std::size_t count() const { return clients_.size(); }
  [[nodiscard]] bool is_busy(ClientId client) const;
  [[nodiscard]] bool is_timing_out(ClientId client) const;
  // Its last request failed, and it has sent none since.
  [[nodiscard]] bool may_retry(ClientId client) const;
  // The size of the largest group of new clients that began with identical requests.
  [[nodiscard]] std::size_t largest_tie() const { return largest_tie_; }

 private:
  enum class State : std::uint8_t { idle, busy, timing_out };
  struct Client {
    State state = State::idle;
    bool has_failed = false;
    // Of its newest request.
    std::uint64_t connection = 0;
    std::uint64_t content = 0;
    std::string key = {};
    bool is_asleep = false;
  };
  [[nodiscard]] ClientId by_evidence(const Arrival& arrival, bool is_alone) const;
  std::vector<ClientId> free_clients(std::size_t wanted);
  void permute_ties(std::span<Arrival> sorted);
  void give(const Arrival& arrival, ClientId client);

  unsigned permutation_;
  std::vector<Client> clients_;  // Client 1 is first.
  ClientId released_ = 0;
  bool is_expecting_ = false;
  std::size_t largest_tie_ = 1;
};

}  // namespace lockstep::sim
