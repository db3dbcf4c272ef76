// Connection carries the requests of one client of the generated programs. It chooses a node, sends
// a request with a key again, and keeps the client's position for session reads.
#pragma once

#include <functional>
#include <string>

#include "sim/features/transactions/client_position.h"
#include "sim/world/world.h"

namespace lockstep::sim::generated {

class Connection {
 public:
  struct Delivery {
    Exchange exchange = {};    // Of the last attempt.
    bool is_repeated = false;  // An earlier attempt may have taken effect, or may still do so.
    LogIndex oldest = {};      // The request's reads must have seen all commits up to this index.
    LogIndex newest = {};      // The response shows nothing later.
    // The client has got its first position, although nothing was committed meanwhile.
    bool claims_linearizable_read = false;
  };
  using Done = std::function<void(const Delivery&)>;

  Connection(World& world, Rng rng) : world_(world), rng_(rng) {}

  // Precondition: the previous request is done.
  void send(api::Request request, bool has_session_reads, Done done);
  // The index of the last commit in the cluster, which no real client knows.
  [[nodiscard]] LogIndex committed() const {
    return LogIndex{world_.raft_oracle().committed().size()};
  }

 private:
  void add_position();
  std::size_t draw_node();
  void attempt(unsigned attempts_left);
  void take_position();

  World& world_;
  Rng rng_;
  hrana::ClientPosition position_;
  // These belong to the request in progress.
  api::Request request_;
  bool has_session_reads_ = false;
  Delivery delivery_;
  Done done_;
};

}  // namespace lockstep::sim::generated
